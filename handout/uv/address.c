/*
 * address.c - "host:port", as the configuration has it.
 */
#define _GNU_SOURCE

#include "address.h"

#include <errno.h>
#include <netdb.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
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
