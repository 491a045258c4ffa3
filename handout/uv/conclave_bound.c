/*
 * conclave_bound.c - see conclave_bound.h.
 */
#define _GNU_SOURCE

#include "conclave_bound.h"

#include <string.h>

#include "address.h"
#include "trace.h"
#include "uv_host.h"

void conclave_log_bound(const char *key, const char *text,
                        const struct sockaddr_storage *address)
{
    char numeric[MAX_HOST_BYTES];

    if (conclave_address_is_name(text))
        trace_say("host", "%s=%s is bound to %s%s", key, text,
                  conclave_address_host(address, numeric),
                  conclave_address_is_loopback(address)
                      ? ", which only this machine can reach"
                      : "");
}

/* A proxy may forward another address to this one, but then the operator has asked for
 * loopback by number or as "localhost". */
static void warn(const struct peer *peer, const char *key, const char *text,
                 const struct sockaddr_storage *address, bool may_have_proxy,
                 const char *advice)
{
    bool is_intended = !conclave_address_is_name(text) ||
                       conclave_address_is_localhost(text);
    char numeric[MAX_HOST_BYTES];

    if (!text[0] || !conclave_address_is_loopback(address) ||
        (is_intended && may_have_proxy))
        return;
    trace_say("host",
              "warning: node %d is on another machine, but %s=%s is the "
              "loopback address %s; write this machine's network address, or "
              "0.0.0.0%s",
              peer->node->id, key, text,
              conclave_address_host(address, numeric), advice);
}

void conclave_warn_if_unreachable(const struct peer *peer)
{
    struct host *host = peer->host;
    const struct config_node *self = host->self;

    if (host->peers.has_remote_peer ||
        !conclave_address_is_remote(&peer->address))
        return;
    host->peers.has_remote_peer = true;
    warn(peer, "listen", self->listen, &host->peers.address,
         strcmp(self->dial, self->listen) != 0, " with dial=HOST:PORT");
    warn(peer, "client", self->client, &host->clients.address, true, "");
    warn(peer, "text", self->text, &host->clients.text_address, true, "");
}
