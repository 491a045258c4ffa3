/*
 * failover_words.c - what lab 8's node tells of itself, for people and tests.
 *
 *     VIEW      its newest view: [number, [id, life], ...], the primary first
 *     TRUSTS    of each other node: [id, 1 or 0, life, how often suspected]
 *     TRUSTS id 1 or 0: whether it trusts that node, which may be itself
 *
 * Only the demo sends CONCLAVE.REPLICA [key]. Its reply is [view, peers], and
 * then the key and this node's own value. A peer is [id, is trusted, was heard
 * since its last suspicion, timeout_ms ...].
 */
#include <string.h>

#include "app.h"
#include "client.h"
#include "co.h"
#include "detector.h"
#include "failover_app.h"
#include "node.h"
#include "retry.h"
#include "view.h"

#define MAX_TIMEOUTS 4 /* that are listed of each node */

/* How often each node was suspected since this one started. */
static uint64_t suspected[MAX_NODES];
static uint64_t known[MAX_NODES]; /* the life of each, when that was told */

static void await_view_command(struct client_request *request)
{
    await_app_begun();
    const struct view *view = view_now();

    resp_array(request->reply, 1 + view->count);
    resp_int(request->reply, (int64_t)view->number);
    for (int i = 0; i < view->count; i++) {
        resp_array(request->reply, 2);
        resp_int(request->reply, view->members[i].id);
        resp_int(request->reply, (int64_t)view->members[i].life);
    }
}

static void put_trust(struct buf *reply, struct bytes word)
{
    uint64_t id;

    if (word_to_uint(word, &id) == OK && id < MAX_NODES &&
        config_find(node_config(), (int)id))
        resp_int(reply, detector_trusts((int)id));
    else
        resp_error(reply, "ERR TRUSTS takes the id of a node of this cluster");
}

static void await_trusts_command(struct client_request *request)
{
    const struct config *config = node_config();

    await_app_begun();
    if (request->argc == 2) {
        put_trust(request->reply, request->argv[1]);
        return;
    }
    resp_array(request->reply, config->node_count - 1);
    for (int i = 0; i < config->node_count; i++) {
        int id = config->nodes[i].id;

        if (id == node_id())
            continue;
        resp_array(request->reply, 4);
        resp_int(request->reply, id);
        resp_int(request->reply, detector_trusts(id));
        resp_int(request->reply, (int64_t)known[i]);
        resp_int(request->reply, (int64_t)suspected[i]);
    }
}

/* A detector's timeout is private, so the demo gets a measurement: the time from
 * a node's last heartbeat to its suspicion. */
static struct silence {
    uint64_t heard_us; /* 0: no heartbeat since the last suspicion */
    uint64_t timeouts_ms[MAX_TIMEOUTS]; /* the oldest first */
    int count;
} silences[MAX_NODES]; /* by id */

static int await_note_heartbeat(void *arg, struct rpc_chain rest,
                                const struct rpc_request *request,
                                struct buf *reply)
{
    if (request->method == METHOD_HEARTBEAT &&
        config_find(node_config(), request->from))
        silences[request->from].heard_us = node_now_us();
    return await_next_server(rest, request, reply);
}

static void note_timeout(struct silence *silence)
{
    if (silence->heard_us == 0)
        return;
    if (silence->count == MAX_TIMEOUTS) {
        silence->count--;
        memmove(silence->timeouts_ms, silence->timeouts_ms + 1,
                (size_t)silence->count * sizeof silence->timeouts_ms[0]);
    }
    uint64_t silent_us = node_now_us() - silence->heard_us;
    silence->timeouts_ms[silence->count++] = silent_us / 1000;
    silence->heard_us = 0;
}

static void put_peers(struct buf *reply)
{
    const struct config *config = node_config();

    resp_array(reply, config->node_count - 1);
    for (int i = 0; i < config->node_count; i++) {
        int id = config->nodes[i].id;

        if (id == node_id())
            continue;
        resp_array(reply, 3 + silences[id].count);
        resp_int(reply, id);
        resp_int(reply, detector_trusts(id));
        resp_int(reply, silences[id].heard_us != 0);
        for (int at = 0; at < silences[id].count; at++)
            resp_int(reply, (int64_t)silences[id].timeouts_ms[at]);
    }
}

static void put_own_value(struct buf *reply, struct bytes key)
{
    struct buf command = {0};

    put_span(&command, bytes_text("GET"));
    put_span(&command, key);
    resp_bulk(reply, key);
    counters_execute(buf_span(&command), reply);
    buf_free(&command);
}

/* Measuring starts with the first request, so tests run without it. */
static void await_replica_command(struct client_request *request)
{
    static bool is_measuring;
    bool has_key = request->argc == 2;

    if (app_is_recovering()) {
        resp_array(request->reply, 0);
        return;
    }
    if (!is_measuring)
        rpc_intercept_server(await_note_heartbeat, NULL);
    is_measuring = true;
    resp_array(request->reply, has_key ? 4 : 2);
    await_view_command(request);
    put_peers(request->reply);
    if (has_key)
        put_own_value(request->reply, request->argv[1]);
}

static void count_suspicions(void *arg)
{
    const struct config *config = node_config();
    bool trusted[MAX_NODES];

    for (int i = 0; i < config->node_count; i++)
        trusted[i] = true;
    while (await_cond(&detector_changed) == OK) {
        for (int i = 0; i < config->node_count; i++) {
            bool is_now = detector_trusts(config->nodes[i].id);

            known[i] = detector_life(config->nodes[i].id);
            if (trusted[i] && !is_now) {
                suspected[i]++;
                note_timeout(&silences[config->nodes[i].id]);
            }
            trusted[i] = is_now;
        }
    }
}

void failover_words_start(void)
{
    client_command("VIEW", 1, 1, await_view_command);
    client_command("TRUSTS", 1, 2, await_trusts_command);
    client_command("CONCLAVE.REPLICA", 1, 2, await_replica_command);
}

void failover_suspicions_start(void)
{
    co_spawn("suspicions", count_suspicions, NULL);
}
