/*
 * node_recovery.c - keeps peers away from lab code while the node reads its disk; see
 * node_recovery.h and app.h.
 *
 * The invariant: between upcalls, streams are held only during recovery, and lab
 * 1 then knows no stream.
 */
#include "node_recovery.h"

#include <stdlib.h>

#include "app.h"
#include "event.h"
#include "node.h"
#include "rpc.h"

/* A stream that a peer opened during recovery. */
struct held {
    struct list link; /* in held_streams */
    uint64_t stream;  /* its id */
    int peer;         /* who opened it */
    struct buf bytes; /* received so far */
};

static struct list held_streams; /* oldest first */
static struct event has_begun;   /* set by app_has_begun */
static bool is_recovering;

void node_recovery_init(void)
{
    list_init(&held_streams);
    event_init(&has_begun, "the start of the lab code");
}

void app_will_recover(void)
{
    is_recovering = true;
}

bool app_is_recovering(void)
{
    return is_recovering;
}

void app_has_begun(void)
{
    is_recovering = false;
    event_set(&has_begun, OK);
}

int await_app_begun(void)
{
    return await_event(&has_begun);
}

static struct held *find_held(uint64_t stream)
{
    list_each(at, &held_streams) {
        struct held *held = list_entry(at, struct held, link);

        if (held->stream == stream)
            return held;
    }
    return NULL;
}

static void free_held(struct held *held)
{
    list_remove(&held->link);
    buf_free(&held->bytes);
    free(held);
}

void node_recovery_stream_up(uint64_t stream, int peer, bool is_dialled)
{
    if (!is_recovering) {
        rpc_stream_up(stream, peer, is_dialled);
        return;
    }
    struct held *held = malloc(sizeof *held);
    if (!held)
        node_fatal("out of memory for a stream from node %d", peer);
    *held = (struct held){.stream = stream, .peer = peer};
    list_add(&held_streams, &held->link);
}

void node_recovery_stream_bytes(uint64_t stream, struct bytes bytes)
{
    struct held *held = find_held(stream);

    if (!held) {
        rpc_stream_bytes(stream, bytes);
    } else if (held->bytes.len + bytes.len <= MAX_HELD_BYTES) {
        put_bytes(&held->bytes, bytes);
    } else {
        stream_close(stream);
        free_held(held);
    }
}

void node_recovery_stream_down(uint64_t stream)
{
    struct held *held = find_held(stream);

    if (held)
        free_held(held);
    else
        rpc_stream_down(stream);
}

bool node_recovery_release(void)
{
    if (is_recovering || list_empty(&held_streams))
        return false;
    list_each(at, &held_streams) {
        struct held *held = list_entry(at, struct held, link);

        rpc_stream_up(held->stream, held->peer, false);
        if (held->bytes.len > 0)
            rpc_stream_bytes(held->stream, buf_span(&held->bytes));
        free_held(held);
    }
    return true;
}
