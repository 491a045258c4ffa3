/*
 * conclave_moves.c - see conclave_moves.h.
 *
 * An address changes during an upcall, and upcalls never nest. A timer therefore closes
 * the streams to the old address, and lab code then opens new ones as usual.
 */
#define _GNU_SOURCE

#include "conclave_moves.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "stream.h"
#include "trace.h"
#include "uv_host.h"

static const char *config_path;
static uv_timer_t closing_timer;
static uint64_t outdated[MAX_STREAMS]; /* by slot: a stream to close, or 0 */

static char *read_config(struct host *host, char *error, size_t error_bytes)
{
    struct stat facts;

    /* Reading a pipe or a terminal could block the node forever. */
    if (stat(config_path, &facts) == 0 && !S_ISREG(facts.st_mode)) {
        snprintf(
            error, error_bytes,
            "cannot read the configuration %s again: it is not a regular file",
            config_path);
        return NULL;
    }
    return host_read_config(config_path, error, error_bytes);
}

static bool leads_to(const struct stream *stream, const struct peer *peer)
{
    return stream && stream->is_dialled && stream->peer == peer &&
           stream->state == UP;
}

static void close_outdated(uv_timer_t *timer)
{
    struct host *host = timer->data;

    for (int i = 0; i < MAX_STREAMS && !host->stopped; i++) {
        struct stream *stream = host->peers.slots[i].thing;

        if (stream && stream->id == outdated[i]) {
            stream->is_proven =
                true; /* This is no failure of the new address. */
            conn_close(stream->conn);
            stream_on_down(stream->conn);
        }
    }
}

static void set_address(struct host *host, int id, const char *address,
                        bool keeps_working)
{
    struct peer *peer = peers_find(host, id);
    char *dial = host->config.nodes[peer->node - host->config.nodes].dial;

    if (strcmp(dial, address) != 0) {
        trace_say("host", "node %d is now %s%s", id,
                  address[0] ? "at " : "vacant", address);
        host->peers.lookup_file_count += conclave_lookup_files(address) -
                                         conclave_lookup_files(dial);
        snprintf(dial, MAX_ADDRESS_BYTES, "%s", address);
        for (int i = 0; i < MAX_STREAMS; i++) {
            const struct stream *stream = host->peers.slots[i].thing;

            if (leads_to(stream, peer) && !(keeps_working && stream->is_proven))
                outdated[i] = stream->id;
        }
        uv_timer_start(&closing_timer, close_outdated, 0, 0);
    }
    conclave_dial_again(peer);
}

static const char *connection_problem(struct host *host, int id)
{
    const struct peer *peer = peers_find(host, id);

    if (!peer)
        return NULL;
    if (!peer->node->dial[0])
        return "its id is vacant";
    for (int i = 0; i < MAX_STREAMS; i++) {
        const struct stream *stream = host->peers.slots[i].thing;

        if (leads_to(stream, peer) && stream->is_proven)
            return NULL;
    }
    return conclave_dial_problem(peer);
}

void conclave_allow_moves(struct host *host, const char *path,
                          struct host_ops *ops)
{
    config_path = path;
    uv_timer_init(host->loop, &closing_timer);
    closing_timer.data = host;
    ops->read_config = read_config;
    ops->set_address = set_address;
    ops->connection_problem = connection_problem;
}
