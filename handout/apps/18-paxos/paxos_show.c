/*
 * paxos_show.c - the commands that only the demo uses.
 *
 *     SLOTS    the promise; a slot for which `learn` got two values, or 0; and
 *              for each recent slot that is not empty its number, the vote's
 *              ballot, whether it is learned, and the value's start and hash
 *     DUEL     holds back each proposer's next Accept, until this node has
 *              promised another proposer's ballot
 */
#include "app.h"
#include "client.h"
#include "co.h"
#include "conclave_paxos.h"
#include "paxos.h"
#include "retry.h"
#include "slots.h"

#define RECENT_SLOTS 32
#define SHOWN_BYTES  16
#define DUEL_US      5000000 /* after which no Accept is held back */
#define POLL_MS      2

static uint64_t held_until_us[MAX_NODES]; /* by proposer */

/* Returns false, and appends nothing, if the slot is empty. */
static bool put_slot(struct buf *items, uint64_t slot)
{
    struct vote vote = vote_get(slot);
    struct bytes value;
    bool is_learned = learned_get(slot, &value);

    if (!is_learned && vote.ballot == 0)
        return false;
    if (!is_learned)
        value = vote.value;
    size_t shown = value.len < SHOWN_BYTES ? value.len : SHOWN_BYTES;

    resp_array(items, 5);
    resp_int(items, (int64_t)slot);
    resp_int(items, (int64_t)vote.ballot);
    resp_int(items, is_learned);
    resp_bulk(items, bytes_of(value.data, shown));
    resp_int(items, (uint32_t)bytes_hash(0, value));
    return true;
}

static void await_show_slots(struct client_request *request)
{
    await_app_begun();
    uint64_t last = vote_last_slot() > learned_length() ? vote_last_slot()
                                                        : learned_length();
    uint64_t recent = last < RECENT_SLOTS ? last : RECENT_SLOTS;
    struct buf items = {0};
    size_t count = 0;

    for (; recent > 0; recent--)
        count += put_slot(&items, last - recent + 1);
    resp_array(request->reply, 2 + count);
    resp_int(request->reply, (int64_t)promise_get());
    resp_int(request->reply, (int64_t)conclave_slots_conflict());
    put_bytes(request->reply, buf_span(&items));
    buf_free(&items);
}

/* Returns OK when the proposer's Accept may pass, unless the token fires. */
static int await_rival(int proposer)
{
    while (node_now_us() < held_until_us[proposer] &&
           promise_get() % MAX_NODES == (uint64_t)proposer) {
        int outcome = await_sleep(POLL_MS);

        if (outcome != OK)
            return outcome;
    }
    held_until_us[proposer] = 0;
    return OK;
}

static int await_hold_call(void *arg, struct rpc_chain rest,
                           const struct rpc_call *call, struct buf *reply)
{
    int outcome = call->method == METHOD_ACCEPT ? await_rival(node_id()) : OK;

    return outcome == OK ? await_next_client(rest, call, reply) : outcome;
}

/* A call with await_rpc_call passes no interceptor of its sender. */
static int await_hold_request(void *arg, struct rpc_chain rest,
                              const struct rpc_request *request,
                              struct buf *reply)
{
    int outcome = request->method == METHOD_ACCEPT ? await_rival(request->from)
                                                   : OK;

    return outcome == OK ? await_next_server(rest, request, reply) : outcome;
}

static void await_start_duel(struct client_request *request)
{
    static bool is_intercepting;

    await_app_begun();
    if (!is_intercepting) {
        rpc_intercept_client(await_hold_call, NULL);
        rpc_intercept_server(await_hold_request, NULL);
        is_intercepting = true;
    }
    for (int proposer = 0; proposer < MAX_NODES; proposer++)
        held_until_us[proposer] = node_now_us() + DUEL_US;
    resp_simple(request->reply, "OK");
}

void conclave_paxos_offer_views(void)
{
    client_command("SLOTS", 1, 1, await_show_slots);
    client_command("DUEL", 1, 1, await_start_duel);
}
