/*
 * txn_queue.c - see txn_queue.h.
 *
 * A call cannot wait as long as a lock may last. The leader holds a Prepare for
 * HOLD_MS, and then replies without an entry: VOTE_LOCKED to the first request in
 * line, which checks on the lock's holder, and VOTE_QUEUED to the others. The
 * Prepare keeps its place until it is sent again.
 */
#include "txn_queue.h"

#include <stdlib.h>

#include "co.h"
#include "event.h"
#include "raft.h"
#include "shard.h"
#include "sharding_app.h"
#include "txn_room.h"

#define HOLD_MS  200 /* leaves most of a call's timeout for the proposal */
#define POLL_MS  5   /* places expire and shards leave without a wake-up */
#define PLACE_MS 500 /* how long a place lasts without being renewed */

struct place {
    struct list link;    /* in its shard's queue; unlinked after the vote */
    int shard;           /* of its keys */
    bool is_prepare;     /* otherwise a command, which takes no lock */
    struct stamp stamp;  /* of a Prepare */
    int64_t started_us;  /* when its request started; this orders the queue */
    uint64_t expires_us; /* from then on it blocks no other request */
    unsigned users;      /* coroutines that point to it */
    size_t key_count;    /* of hashes */
    uint64_t hashes[]; /* of its keys, ascending; a collision only costs time */
};

static struct {
    struct list places;  /* oldest first */
    struct cond changed; /* a lock or a place has gone */
} queues[SHARDS];

static unsigned held_calls; /* Prepares that wait here now */

/* ---- Places -------------------------------------------------------------- */

static int compare_hashes(const void *a, const void *b)
{
    uint64_t one = *(const uint64_t *)a;
    uint64_t other = *(const uint64_t *)b;

    return (one > other) - (one < other);
}

static void put_hashes(struct buf *out, const struct kv_command *command)
{
    for (uint32_t i = 0; i < command->key_count; i++)
        put_u64(out, bytes_hash(0, command->keys[i]));
}

static void insert(struct place *place)
{
    struct list *head = &queues[place->shard].places;
    struct list *next = head;

    while (next->prev != head &&
           list_entry(next->prev, struct place, link)->started_us >
               place->started_us)
        next = next->prev;
    list_add(next, &place->link);
}

/* Adds a place for the keys with these hashes, and frees the buffer. */
static struct place *add_place(int shard, struct buf *hashes, uint64_t age_us)
{
    struct place *place = malloc(sizeof *place + hashes->len);
    struct wire_in in = wire_in(buf_span(hashes));

    if (!place)
        node_fatal("out of memory for a request that waits for a lock");
    *place = (struct place){.shard = shard,
                            .started_us = (int64_t)(node_now_us() - age_us),
                            .users = 1};
    while (in.left > 0)
        place->hashes[place->key_count++] = get_u64(&in);
    qsort(place->hashes, place->key_count, sizeof place->hashes[0],
          compare_hashes);
    buf_free(hashes);
    insert(place);
    return place;
}

static bool conflicts(const struct place *one, const struct place *other)
{
    size_t i = 0;
    size_t j = 0;

    if (!one->is_prepare && !other->is_prepare)
        return false;
    while (i < one->key_count && j < other->key_count) {
        if (one->hashes[i] == other->hashes[j])
            return true;
        if (one->hashes[i] < other->hashes[j])
            i++;
        else
            j++;
    }
    return false;
}

/* Counts the requests ahead of a place that need one of its keys, up to limit. */
static unsigned count_ahead(const struct place *place, unsigned limit)
{
    uint64_t now_us = node_now_us();
    unsigned count = 0;

    if (list_empty(&place->link))
        return 0;
    list_each(at, &queues[place->shard].places) {
        const struct place *other = list_entry(at, struct place, link);
        if (other == place || count == limit)
            break;
        count += other->expires_us > now_us && conflicts(place, other);
    }
    return count;
}

static void extend(struct place *place)
{
    place->expires_us = node_now_us() + PLACE_MS * 1000;
}

void txn_queue_wake(int shard)
{
    cond_broadcast(&queues[shard].changed);
}

int await_txn_queue_wake(int shard)
{
    await_cond_for(&queues[shard].changed, POLL_MS);
    return cancel_reason(co_token()) == 0 ? OK : CANCELLED;
}

/* ---- Commands ------------------------------------------------------------ */

struct place *txn_queue_join(const struct kv_command *command)
{
    struct buf hashes = {0};

    put_hashes(&hashes, command);
    return add_place(__builtin_ctz(shards_of(command)), &hashes, 0);
}

bool txn_queue_renew(struct place *place)
{
    extend(place);
    return count_ahead(place, 1) == 0;
}

void txn_queue_leave(struct place *place)
{
    if (!place)
        return;
    list_remove(&place->link);
    txn_queue_wake(place->shard);
    if (--place->users == 0)
        free(place);
}

/* ---- Prepares ------------------------------------------------------------ */

/* Finds or adds the place of a Prepare, and frees abandoned places on the way. */
static struct place *place_of(const struct txn_request *request)
{
    const struct txn_entry *step = &request->step;
    struct wire_in in = wire_in(step->commands);
    uint64_t now_us = node_now_us();
    struct buf hashes = {0};

    list_each(at, &queues[step->shard].places) {
        struct place *place = list_entry(at, struct place, link);
        if (place->is_prepare &&
            stamp_compare(place->stamp, step->stamp) == 0) {
            place->users++;
            return place;
        }
        if (place->users == 0 && place->expires_us <= now_us) {
            list_remove(at);
            free(place);
        }
    }
    while (in.left > 0 && !in.bad) {
        struct kv_command command = get_kv_command(&in);
        if (!in.bad)
            put_hashes(&hashes, &command);
    }
    struct place *place = add_place(step->shard, &hashes, request->age_us);
    place->is_prepare = true;
    place->stamp = step->stamp;
    return place;
}

static bool serves(int shard)
{
    return raft.role == LEADER && shards[shard].phase == SHARD_SERVING;
}

static bool must_wait(const struct place *place, const struct txn_entry *step)
{
    return serves(step->shard) &&
           (count_ahead(place, 1) > 0 ||
            (txn_first_lock(step) && !txn_is_prepared(step)));
}

/* A held call counts against serve_max, and the holder's End must still be
 * admitted. Requests far back in the queue therefore wait at their coordinators. */
static bool may_hold(const struct place *place)
{
    unsigned share = node_config()->serve_max / 4;
    unsigned ahead = count_ahead(place, share);

    return held_calls < (ahead == 0 ? 3 : 2) * share && ahead < share;
}

/* Waits for the Prepare's turn, but not longer than one call may be held. */
static enum proposed await_turn(const struct place *place,
                                const struct txn_entry *step)
{
    uint64_t commit_index = raft.commit_index;
    uint32_t lock_ms = node_config()->lock_ms;
    struct cancel hold;

    if (!must_wait(place, step))
        return PROPOSED_OK;
    if (may_hold(place)) {
        bool checks_soon = lock_ms < HOLD_MS && count_ahead(place, 1) == 0;
        cancel_open(&hold);
        cancel_after(&hold, checks_soon ? lock_ms : HOLD_MS);
        held_calls++;
        while (must_wait(place, step) &&
               await_cond(&queues[step->shard].changed) == OK)
            ;
        held_calls--;
        cancel_close(&hold);
    }
    if (cancel_reason(co_token()) != 0)
        return PROPOSED_CANCELLED;
    /* A leader that was replaced without noticing would report its locks forever. */
    if (must_wait(place, step) && raft.commit_index == commit_index)
        return await_leadership();
    return PROPOSED_OK;
}

static void put_wait(const struct place *place, const struct txn_entry *step,
                     struct buf *answer)
{
    const struct lock *lock = count_ahead(place, 1) == 0 ? txn_first_lock(step)
                                                         : NULL;

    put_u8(answer, true); /* the shard is here */
    put_u8(answer, lock ? VOTE_LOCKED : VOTE_QUEUED);
    if (lock)
        put_lock(answer, lock);
}

/* Serves an entry of another node: see await_serve_shard_entry in sharding_app.h. */
static enum proposed await_queued_entry(struct bytes entry, struct buf *answer)
{
    struct txn_request request;
    const struct txn_entry *step = &request.step;

    if (!get_txn_request(entry, &request) || !request.may_wait ||
        !serves(step->shard))
        return await_txn_room_entry(entry, answer);
    struct place *place = place_of(&request);
    place->expires_us = UINT64_MAX;
    bool is_repeated = txn_is_prepared(step);
    enum proposed proposed = is_repeated ? PROPOSED_OK
                                         : await_turn(place, step);
    if (proposed == PROPOSED_OK && !is_repeated && must_wait(place, step)) {
        put_wait(place, step, answer);
    } else if (proposed == PROPOSED_OK) {
        /* Until the entry is applied, only this place shows the coming lock. */
        if (!list_empty(&place->link)) {
            list_remove(&place->link);
            place->started_us = INT64_MIN;
            list_add(queues[step->shard].places.next, &place->link);
        }
        proposed = await_txn_room_entry(entry, answer);
    }
    bool has_voted = proposed == PROPOSED_OK && answer->len >= 2 &&
                     answer->data[1] != VOTE_LOCKED &&
                     answer->data[1] != VOTE_QUEUED;
    if (has_voted || list_empty(&place->link))
        txn_queue_leave(place);
    else if (--place->users == 0)
        extend(place);
    return proposed;
}

void txn_queue_start(void)
{
    for (int shard = 0; shard < SHARDS; shard++) {
        list_init(&queues[shard].places);
        cond_init(&queues[shard].changed, "a lock or a place in its queue");
    }
    await_serve_shard_entry = await_queued_entry;
}
