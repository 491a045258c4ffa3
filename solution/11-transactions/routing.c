/*
 * routing.c - the optional step: see routing.h.
 */
// BEGIN SOLUTION
/*
 * Only a group knows whether it serves a shard; the map is a hint. A silent group
 * may be switched off, or only slow. Each attempt therefore has a time limit,
 * which grows until it is long enough for any group that works.
 */
// END SOLUTION
#include "routing.h"

#include "co.h"
#include "controller.h"

// BEGIN SOLUTION
#define PAUSE_MS       5
#define FIRST_LIMIT_MS 2000
#define MAX_LIMIT_MS   16000

/* One attempt at one group. Doubles *limit_ms if the group was silent. */
static bool await_attempt(int group, struct bytes request, uint32_t *limit_ms,
                          struct buf *answer)
{
    struct cancel scope;

    cancel_open(&scope);
    cancel_after(&scope, *limit_ms);
    int outcome = await_txn_group(group, request, answer);
    cancel_close(&scope);
    if (outcome == CANCELLED && *limit_ms < MAX_LIMIT_MS)
        *limit_ms *= 2;
    return outcome == OK;
}
// END SOLUTION

int await_txn_route(int shard, struct bytes request, struct buf *answer)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    // | return ROUTE_UNWRITTEN;
    int group = known_map()->to[shard];
    uint32_t limit_ms = FIRST_LIMIT_MS;
    struct shard_map map;
    uint64_t version;

    while (!await_attempt(group, request, &limit_ms, answer)) {
        if (await_sleep(PAUSE_MS) != OK || await_map(&map, &version) != OK)
            return CANCELLED;
        /* During a move, either group may serve the shard. */
        group = group == map.to[shard] ? map.from[shard] : map.to[shard];
    }
    return OK;
    // END SOLUTION
}
