/*
 * address.c - "host:port", as the configuration has it.
 */
#define _GNU_SOURCE

#include "address.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>
#include <uv.h>

const char *address_split(const char *text, char host[MAX_HOST_BYTES])
{
    const char *colon = strrchr(text, ':');
    if (!colon)
        return NULL;
    bool is_bracketed = text[0] == '[' && colon > text + 1 && colon[-1] == ']';
    snprintf(host, MAX_HOST_BYTES, "%.*s",
             (int)(colon - text) - (is_bracketed ? 2 : 0),
             text + (is_bracketed ? 1 : 0));
    return colon + 1;
}

/* A name may have an IPv6 address where IPv6 is disabled, or addresses of other
 * machines. */
static bool is_local(const struct addrinfo *address)
{
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool is_ours = bind(fd, address->ai_addr, address->ai_addrlen) == 0 ||
                   errno != EADDRNOTAVAIL;
    close(fd);
    return is_ours;
}

int address_resolve(const char *text, struct sockaddr_storage *address)
{
    char name[MAX_HOST_BYTES];
    const char *port = address_split(text, name);
    struct addrinfo wanted = {.ai_socktype = SOCK_STREAM,
                              .ai_flags = AI_NUMERICSERV};
    uv_getaddrinfo_t search;
    if (!port)
        return UV_EINVAL;
    int error = uv_getaddrinfo(uv_default_loop(), &search, NULL, name, port,
                               &wanted);
    if (error)
        return error;
    const struct addrinfo *chosen = search.addrinfo;
    if (chosen->ai_next) {
        while (chosen && !is_local(chosen))
            chosen = chosen->ai_next;
        chosen = chosen ? chosen : search.addrinfo;
    }
    memcpy(address, chosen->ai_addr, chosen->ai_addrlen);
    uv_freeaddrinfo(search.addrinfo);
    return 0;
}

bool conclave_address_is_name(const char *text)
{
    char host[MAX_HOST_BYTES];
    struct in6_addr numeric;

    return address_split(text, host) &&
           uv_inet_pton(AF_INET, host, &numeric) != 0 &&
           uv_inet_pton(AF_INET6, host, &numeric) != 0;
}

bool conclave_address_is_localhost(const char *text)
{
    char host[MAX_HOST_BYTES];

    return address_split(text, host) && strcasecmp(host, "localhost") == 0;
}

bool conclave_address_is_loopback(const struct sockaddr_storage *address)
{
    const struct sockaddr_in *v4 = (const void *)address;
    const struct sockaddr_in6 *v6 = (const void *)address;

    if (address->ss_family == AF_INET)
        return ntohl(v4->sin_addr.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    return IN6_IS_ADDR_LOOPBACK(&v6->sin6_addr);
}

/* Both IP versions keep the port at the same offset. */
static in_port_t *port_of(struct sockaddr_storage *address)
{
    return &((struct sockaddr_in *)address)->sin_port;
}

bool conclave_address_is_remote(const struct sockaddr_storage *address)
{
    struct sockaddr_storage any_port = *address;
    struct addrinfo probe = {.ai_family = address->ss_family,
                             .ai_addr = (struct sockaddr *)&any_port,
                             .ai_addrlen = sizeof any_port};

    *port_of(&any_port) = 0; /* The peer may be about to bind its own. */
    return !conclave_address_is_loopback(address) && !is_local(&probe);
}

struct sockaddr_storage conclave_other_loopback(
    const struct sockaddr_storage *address)
{
    struct sockaddr_storage other = *address;
    int port = ntohs(*port_of(&other));

    if (address->ss_family == AF_INET)
        uv_ip6_addr("::1", port, (struct sockaddr_in6 *)&other);
    else
        uv_ip4_addr("127.0.0.1", port, (struct sockaddr_in *)&other);
    return other;
}

const char *conclave_address_host(const struct sockaddr_storage *address,
                                  char host[MAX_HOST_BYTES])
{
    if (getnameinfo((const struct sockaddr *)address, sizeof *address, host,
                    MAX_HOST_BYTES, NULL, 0, NI_NUMERICHOST) != 0)
        snprintf(host, MAX_HOST_BYTES, "an unknown address");
    return host;
}
