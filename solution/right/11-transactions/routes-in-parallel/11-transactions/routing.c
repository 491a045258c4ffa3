/*
 * routing.c - asks all groups that may serve a shard at once, and never gives up
 * on one of them.
 */
#include "routing.h"

#include <stdlib.h>

#include "co.h"
#include "controller.h"
#include "event.h"
#include "node.h"

#define PATIENCE_MS 1100 /* until a silent group gets company */
#define PAUSE_MS    40

/* Shared by a call and its coroutines. The last user frees it. */
struct search {
    int users;
    int shard;
    struct buf request;
    struct buf answer;
    struct event answered;
    struct event refused;         /* a group has said ROUTE_ELSEWHERE */
    bool is_asked[MAX_NODES + 1]; /* by group: an attempt is in flight */
};

struct attempt {
    struct search *search;
    int group;
};

static void release(struct search *search)
{
    if (--search->users > 0)
        return;
    buf_free(&search->request);
    buf_free(&search->answer);
    free(search);
}

static void ask(void *arg)
{
    struct attempt *attempt = arg;
    struct search *search = attempt->search;
    struct buf answer = {0};
    int outcome = await_txn_group(attempt->group, buf_span(&search->request),
                                  &answer);

    if (outcome == OK && !search->answered.is_set) {
        put_bytes(&search->answer, buf_span(&answer));
        event_set(&search->answered, 0);
    } else if (outcome == ROUTE_ELSEWHERE) {
        event_set(&search->refused, 0);
    }
    search->is_asked[attempt->group] = false;
    buf_free(&answer);
    free(attempt);
    release(search);
}

static void start_asking(struct search *search, int group)
{
    if (search->is_asked[group])
        return;
    struct attempt *attempt = malloc(sizeof *attempt);
    if (!attempt)
        node_fatal("out of memory for a request");
    *attempt = (struct attempt){search, group};
    search->is_asked[group] = true;
    search->users++;
    co_spawn_under(co_token(), "ask a group", ask, attempt);
}

static void follow_map(void *arg)
{
    struct search *search = arg;
    struct shard_map map;
    uint64_t version;

    await_event_for(&search->refused, PATIENCE_MS);
    while (await_map(&map, &version) == OK && !search->answered.is_set) {
        start_asking(search, map.from[search->shard]);
        start_asking(search, map.to[search->shard]);
        await_sleep(PAUSE_MS);
    }
    release(search);
}

int await_txn_route(int shard, struct bytes request, struct buf *answer)
{
    struct search *search = calloc(1, sizeof *search);
    struct cancel scope;

    if (!search)
        node_fatal("out of memory for a request");
    search->users = 2; /* this call, and follow_map */
    search->shard = shard;
    put_bytes(&search->request, request);
    event_init(&search->answered, "a shard's answer");
    event_init(&search->refused, "a group that does not serve a shard");
    cancel_open(&scope);
    start_asking(search, known_map()->to[shard]);
    co_spawn_under(&scope, "follow the map", follow_map, search);
    int outcome = await_event(&search->answered);
    cancel_close(&scope);
    if (outcome == OK)
        put_bytes(answer, buf_span(&search->answer));
    release(search);
    return outcome == OK ? OK : CANCELLED;
}
