/*
 * routing.c - every attempt gets enough time for the slowest group that works.
 */
#include "routing.h"

#include "co.h"
#include "controller.h"

#define LIMIT_MS 12000
#define PAUSE_MS 200

static bool await_attempt(int group, struct bytes request, struct buf *answer)
{
    struct cancel scope;

    cancel_open(&scope);
    cancel_after(&scope, LIMIT_MS);
    int outcome = await_txn_group(group, request, answer);
    cancel_close(&scope);
    return outcome == OK;
}

int await_txn_route(int shard, struct bytes request, struct buf *answer)
{
    struct shard_map map = *known_map();
    uint64_t version;

    for (;;) {
        if (await_attempt(map.from[shard], request, answer))
            return OK;
        if (map.to[shard] != map.from[shard] &&
            await_attempt(map.to[shard], request, answer))
            return OK;
        if (await_sleep(PAUSE_MS) != OK || await_map(&map, &version) != OK)
            return CANCELLED;
    }
}
