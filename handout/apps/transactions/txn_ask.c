/*
 * txn_ask.c - how transactions reach shards, and wait for locks; see
 * transactions.h.
 */
#include "co.h"
#include "event.h"
#include "node.h"
#include "txn_app.h"
#include "txn_claims.h"
#include "txn_queue.h"

#define RESEND_MS 100 /* the least time between two Prepares that are queued */

int await_shard(const struct txn_entry *step, struct buf *answer)
{
    size_t start = answer->len;

    for (;;) {
        struct txn_request request = txn_claim_request(step);
        uint64_t resend_us = node_now_us() + RESEND_MS * 1000;
        if (await_txn_request(&request, answer) != OK)
            return CANCELLED;
        txn_claim_renew();
        struct wire_in in = wire_in(bytes_after(buf_span(answer), start));
        int first_byte = get_u8(&in);
        if (step->act == TXN_END && step->commits && first_byte == 0)
            txn_claim_note_abort();
        if (!request.may_wait || first_byte != VOTE_QUEUED)
            return OK;
        answer->len = start;
        uint64_t now_us = node_now_us();
        if (now_us < resend_us && await_sleep_us(resend_us - now_us) != OK)
            return CANCELLED;
    }
}

/* ---- Waiting for locks --------------------------------------------------- */

/* A lock whose holder a coroutine of this node is checking or resolving. */
struct check {
    struct list link; /* in checks */
    struct lock lock; /* a copy */
};

static struct list checks;
static struct cond check_ended;

/* The transaction that this node resolved last. It is decided, so there is no
 * point in waiting for its coordinator again at its other locks. */
static struct stamp resolved;

static bool is_being_checked(const struct lock *lock)
{
    list_each(at, &checks) {
        const struct lock *other = &list_entry(at, struct check, link)->lock;
        if (other->shard == lock->shard &&
            stamp_compare(other->stamp, lock->stamp) == 0)
            return true;
    }
    return false;
}

/* Resolves a lock unless its holder is claimed, in which case the wait starts
 * over. */
static int await_check(struct waiting *waiting, struct lock lock,
                       bool is_decided)
{
    struct check check = {.lock = lock};

    list_add(&checks, &check.link);
    bool is_claimed = !is_decided && await_txn_is_claimed(&lock);
    int outcome = cancel_reason(co_token()) == 0 ? OK : CANCELLED;
    txn_claim_renew();
    if (is_claimed)
        waiting->since_us = node_now_us();
    else if (outcome == OK && (outcome = await_resolve(&lock)) == OK)
        resolved = lock.stamp;
    list_remove(&check.link);
    cond_broadcast(&check_ended);
    return outcome;
}

int await_lock(struct waiting *waiting, const struct lock *lock)
{
    const struct lock held = *lock; /* it may go while we wait */
    uint64_t patience_us = (uint64_t)node_config()->lock_ms * 1000;

    if (stamp_compare(waiting->stamp, held.stamp) != 0)
        *waiting = (struct waiting){held.stamp, node_now_us()};
    if (await_txn_queue_wake(held.shard) != OK)
        return CANCELLED;
    bool is_decided = stamp_compare(resolved, held.stamp) == 0;
    if (!is_decided && node_now_us() - waiting->since_us < patience_us)
        return OK;
    if (!is_being_checked(&held))
        return await_check(waiting, held, is_decided);
    /* If that check is stuck, the caller's claim and place must expire too. */
    while (is_being_checked(&held))
        if (await_cond(&check_ended) != OK)
            return CANCELLED;
    waiting->since_us = node_now_us();
    return OK;
}

void txn_ask_start(void)
{
    list_init(&checks);
    cond_init(&check_ended, "another request's check of a lock");
}
