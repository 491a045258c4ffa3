/*
 * txn_route.c - takes a request to its shard, with the lab's await_txn_route if
 * it has one (routing.h).
 *
 * The fallback at the end of this file is one solution of the optional step
 * transactions/15. If you plan to do that step, read it afterwards.
 */
#include "co.h"
#include "node.h"
#include "routing.h"
#include "sharding_app.h"
#include "txn_app.h"

static int await_fallback(int shard, struct bytes request, struct buf *answer);

static int await_answer(int group, struct bytes request, struct buf *answer)
{
    struct buf reply = {0};

    if (!is_group(group) && !conclave_group_is_missing(group))
        node_fatal("await_txn_group was given group %d, which is not in the "
                   "configuration",
                   group);
    int outcome = await_group(group, request, &reply);
    struct wire_in in = wire_in(buf_span(&reply));
    if (outcome == OK && get_bool(&in))
        put_bytes(answer, get_rest(&in));
    else if (outcome == OK)
        outcome = ROUTE_ELSEWHERE;
    buf_free(&reply);
    return outcome;
}

/* A lab that was started without routing.c may have a function of its own with this name. */
[[gnu::weak]]
int await_txn_group(int group, struct bytes request, struct buf *answer)
{
    return await_answer(group, request, answer);
}

/* For a lab that was started without routing.c. */
[[gnu::weak]]
int await_txn_route(int shard, struct bytes request, struct buf *answer)
{
    return ROUTE_UNWRITTEN;
}

int await_txn_request(const struct txn_request *request, struct buf *answer)
{
    int shard = request->step.shard;
    struct buf entry = {0};

    conclave_txn_status_note_sent(&request->step);
    put_txn_request(&entry, request);
    int outcome = await_txn_route(shard, buf_span(&entry), answer);
    if (outcome == ROUTE_UNWRITTEN)
        outcome = await_fallback(shard, buf_span(&entry), answer);
    buf_free(&entry);
    return outcome == OK ? OK : CANCELLED;
}

/* ---- The fallback -------------------------------------------------------- */

#define PAUSE_MS    5     /* between two attempts */
#define LOOK_MS     2000  /* a group that is silent for so long may be off */
#define MAX_LOOK_MS 16000 /* LOOK_MS doubles, in case the group is only slow */

static int await_fallback(int shard, struct bytes request, struct buf *answer)
{
    int group = known_map()->to[shard];
    uint32_t look_ms = LOOK_MS;

    for (;;) {
        struct cancel scope;
        struct shard_map map;
        uint64_t version;

        cancel_open(&scope);
        cancel_after(&scope, look_ms);
        int outcome = await_answer(group, request, answer);
        cancel_close(&scope);
        if (outcome == OK)
            return OK;
        if (outcome == CANCELLED && look_ms < MAX_LOOK_MS)
            look_ms *= 2;
        if (await_sleep(PAUSE_MS) != OK || await_map(&map, &version) != OK)
            return CANCELLED;
        group = group == map.to[shard] ? map.from[shard] : map.to[shard];
    }
}
