/*
 * txn_room.c - see txn_room.h.
 */
#include "txn_room.h"

#include "co.h"
#include "kv_ask.h"
#include "node.h"
#include "raft.h"
#include "shard.h"
#include "shard_growth.h"
#include "shard_upgrade.h"
#include "sharding_app.h"

#define KEPT_KEY_BYTES 40 /* of a key that is kept, besides it and its value */
#define WRITTEN_KEY_BYTES 44 /* of a new pair, and the digits of a counter */
#define ANSWER_BYTES      25 /* of an answer without its value */
#define MAX_VOTE_BYTES    (RPC_MAX_BODY_BYTES - 16)
#define MAX_KEYS          8192 /* of an overdraft: labs search locks linearly */
#define FREEZE_DEFERRED   0xff /* in place of an enum shard_said */
#define FREEZE_TURN_US 1000000 /* no new overdraft while a Freeze is resent */

static struct {
    bool is_overdrawn; /* replicated */
    struct lock lock;  /* replicated: the overdraft's */
    bool is_releasing; /* release_for_freeze is running */
    uint64_t freeze_until_us;
} rooms[SHARDS];

const struct lock *txn_overdraft(int shard)
{
    return rooms[shard].is_overdrawn ? &rooms[shard].lock : NULL;
}

void txn_overdraft_set(int shard, const struct lock *lock)
{
    rooms[shard].is_overdrawn = lock != NULL;
    if (lock)
        rooms[shard].lock = *lock;
    shard_count_anew(shard);
}

/* ---- Locks --------------------------------------------------------------- */

const struct lock *txn_command_blocker(const struct kv_command *command)
{
    const struct lock *lock = lock_of(command);

    if (lock || KV_IS_READ(command->op) || command->op == KV_DEL ||
        shards_of(command) == 0)
        return lock;
    return txn_overdraft(__builtin_ctz(shards_of(command)));
}

const struct lock *txn_first_lock(const struct txn_entry *prepare)
{
    struct wire_in in = wire_in(prepare->commands);
    const struct lock *lock = NULL;

    while (in.left > 0 && !in.bad && !lock) {
        struct kv_command command = get_kv_command(&in);
        lock = in.bad ? NULL : lock_of(&command);
    }
    return lock ? lock : txn_overdraft(prepare->shard);
}

bool txn_is_prepared(const struct txn_entry *prepare)
{
    const struct lock *lock = txn_first_lock(prepare);

    return lock && stamp_compare(lock->stamp, prepare->stamp) == 0;
}

/* ---- Space --------------------------------------------------------------- */

/* Upper bounds on what a Prepare needs. */
struct needs {
    size_t kept_bytes;   /* until its End, unless it is an overdraft */
    size_t growth_bytes; /* after it has committed */
    size_t vote_bytes;   /* of a Yes */
    size_t keys;
    bool has_too_many_keys; /* for an overdraft */
};

static struct needs needs_of(const struct txn_entry *step)
{
    struct wire_in in = wire_in(step->commands);
    struct needs needs = {0};
    size_t written = 0;

    while (in.left > 0 && !in.bad) {
        struct kv_command command = get_kv_command(&in);
        enum kv_op op = command.op;

        written += command.value.len;
        needs.keys += command.key_count;
        needs.vote_bytes += ANSWER_BYTES;
        for (uint32_t i = 0; i < command.key_count; i++) {
            size_t key_bytes = command.keys[i].len;
            size_t len = kv_stored_length(command.keys[i]);

            needs.kept_bytes += len + key_bytes + KEPT_KEY_BYTES;
            if (KV_IS_READ(op))
                needs.kept_bytes += len + written;
            if (op == KV_GET || op == KV_MGET)
                needs.vote_bytes += ANSWER_BYTES + len + written;
            if (!KV_IS_READ(op) && op != KV_DEL && op != KV_CHECK &&
                op != KV_EXPIRE)
                needs.growth_bytes += WRITTEN_KEY_BYTES + key_bytes +
                                      command.value.len;
        }
    }
    needs.has_too_many_keys = needs.keys > MAX_KEYS;
    if (shard_is_upgraded()) {
        /* The older rules needed no overdraft for less than this. */
        needs.has_too_many_keys &= needs.kept_bytes > SHARD_MAX_BYTES;
        int64_t growth = shard_growth_of(step->commands).bytes[step->shard];
        needs.growth_bytes = growth > 0 ? (size_t)growth : 0;
        needs.kept_bytes += needs.growth_bytes + needs.keys * ANSWER_BYTES;
    }
    return needs;
}

/* The older rules keep one byte free. */
static bool has_space_to_grow(int shard, const struct needs *needs)
{
    return needs->growth_bytes == 0 ||
           shard_would_fit(shard, needs->growth_bytes + !shard_is_upgraded());
}

static void refuse(enum kv_kind kind, struct buf *answer)
{
    put_vote(answer, VOTE_REFUSED);
    put_kv_answer(answer, &(struct kv_answer){.kind = kind});
}

/* With is_charged, the shard is known to have space for all of the commands. */
static void prepare(const struct txn_entry *step, bool is_charged,
                    struct buf *answer)
{
    kv_keeps_answers = true;
    shard_ignores_limit = is_charged;
    txn_prepare(step, answer);
    kv_keeps_answers = shard_ignores_limit = false;
}

static void prepare_overdraft(const struct txn_entry *step, struct buf *answer)
{
    struct needs needs = needs_of(step);
    size_t vote_at = answer->len;

    shard_count_anew(step->shard);
    if (needs.vote_bytes > MAX_VOTE_BYTES || needs.has_too_many_keys) {
        refuse(KV_TOO_MUCH, answer);
    } else if (!has_space_to_grow(step->shard, &needs)) {
        refuse(KV_SHARD_FULL, answer);
    } else {
        prepare(step, true, answer);
    }
    if (answer->len > vote_at && answer->data[vote_at] == VOTE_YES)
        txn_overdraft_set(step->shard,
                          &(struct lock){step->stamp, step->shard, step->home});
}

static void prepare_within_limit(const struct txn_entry *step,
                                 struct buf *answer)
{
    struct needs needs = needs_of(step);

    if (shard_has_room(step->shard, needs.kept_bytes))
        prepare(step, shard_is_upgraded(), answer);
    /* One of the writes will fail, but a lock or a condition may come first. */
    else if (shard_is_upgraded() && !has_space_to_grow(step->shard, &needs) &&
             needs.keys <= KV_MAX_KEYS)
        prepare(step, false, answer);
    else
        refuse(KV_SHARD_FULL, answer);
}

void txn_room_prepare(const struct txn_request *request, struct buf *answer)
{
    const struct txn_entry *step = &request->step;
    const struct lock *overdraft = txn_overdraft(step->shard);

    if (txn_is_prepared(step)) {
        prepare(step, false,
                answer); /* it repeats its vote, which takes no space */
    } else if (overdraft) {
        put_vote(answer, VOTE_LOCKED);
        put_lock(answer, overdraft);
    } else if (request->is_overdraft) {
        prepare_overdraft(step, answer);
    } else {
        prepare_within_limit(step, answer);
    }
}

void txn_room_end(const struct txn_entry *end)
{
    const struct lock *overdraft = txn_overdraft(end->shard);

    if (overdraft && stamp_compare(overdraft->stamp, end->stamp) == 0)
        txn_overdraft_set(end->shard, NULL);
}

bool txn_room_defers(struct bytes entry, struct buf *answer)
{
    struct shard_step step;

    if (!shard_read_step(entry, &step) || step.act != SHARD_FREEZE ||
        !txn_overdraft(step.shard))
        return false;
    put_u8(answer, FREEZE_DEFERRED);
    return true;
}

/* ---- At the leader ------------------------------------------------------- */

/* Resolves an overdraft whose coordinator has died. That can take longer than the
 * controller's call lasts. */
static void release_for_freeze(void *arg)
{
    int shard = (int)(intptr_t)arg;
    struct waiting waiting = {0};

    while (raft.role == LEADER && txn_overdraft(shard) &&
           await_lock(&waiting, txn_overdraft(shard)) == OK)
        continue;
    rooms[shard].is_releasing = false;
}

static enum proposed await_freeze(int shard, struct bytes entry,
                                  struct buf *answer)
{
    if (!txn_overdraft(shard)) {
        enum proposed proposed = await_shard_entry(entry, answer);
        if (answer->len != 1 || answer->data[0] != FREEZE_DEFERRED)
            return proposed;
        buf_clear(answer);
    }
    rooms[shard].freeze_until_us = node_now_us() + FREEZE_TURN_US;
    if (!rooms[shard].is_releasing)
        co_spawn("release a shard for its move", release_for_freeze,
                 (void *)(intptr_t)shard);
    rooms[shard].is_releasing = true;
    return PROPOSED_BUSY;
}

static bool is_refused_for_space(struct bytes answer)
{
    struct wire_in in = wire_in(answer);

    return get_bool(&in) && get_vote(&in) == VOTE_REFUSED &&
           get_kv_answer(&in).kind == KV_SHARD_FULL;
}

/* An overdraft locks its whole shard, so it is the last resort. */
static enum proposed await_prepare(struct txn_request *request,
                                   struct bytes entry, struct buf *answer)
{
    const struct txn_entry *step = &request->step;
    struct buf overdraft = {0};
    enum proposed proposed;

    if (!shard_is_upgraded())
        await_shard_upgrade(entry.len + needs_of(step).kept_bytes);

    struct needs needs = needs_of(step);
    if (txn_is_prepared(step) ||
        shard_would_fit(step->shard, needs.kept_bytes) ||
        !has_space_to_grow(step->shard, &needs)) {
        proposed = await_shard_entry(entry, answer);
        if (!is_refused_for_space(buf_span(answer)))
            return proposed;
        needs = needs_of(step);
        if (!has_space_to_grow(step->shard, &needs))
            return proposed;
        buf_clear(answer);
    }
    if (node_now_us() < rooms[step->shard].freeze_until_us)
        return PROPOSED_BUSY;
    request->is_overdraft = true;
    put_txn_request(&overdraft, request);
    proposed = await_shard_entry(buf_span(&overdraft), answer);
    buf_free(&overdraft);
    return proposed;
}

enum proposed await_txn_room_entry(struct bytes entry, struct buf *answer)
{
    struct txn_request request;
    struct shard_step step;

    if (raft.role != LEADER)
        return await_shard_entry(entry, answer);
    if (shard_read_step(entry, &step) && step.act == SHARD_FREEZE)
        return await_freeze(step.shard, entry, answer);
    if (get_txn_request(entry, &request) && request.step.act == TXN_PREPARE &&
        shards[request.step.shard].phase == SHARD_SERVING)
        return await_prepare(&request, entry, answer);
    return await_shard_entry(entry, answer);
}
