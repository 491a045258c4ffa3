/*
 * coordinator.c - Elective, parts B and C: see transactions.h.
 */
// BEGIN SOLUTION
/*
 *     Prepare  shard 3 (home), then 7, then 12: all lock in the same order, so
 *              nobody waits in a circle
 *     End      at home: this is the decision, and nobody knows better
 *     End      at 7 and 12, then Forget at home; the client has its answer by now
 *
 * A coordinator may die after any of these. Whoever then meets a lock asks home
 * to abort, and learns whether it is too late for that.
 */
// END SOLUTION
#include <stdlib.h>

#include "co.h"
#include "node.h"
#include "transactions.h"

// BEGIN SOLUTION:
// | /* Your code here: stamps, and the three steps. */
/* One attempt: a transaction under one stamp. */
struct attempt {
    struct stamp stamp;      /* its own */
    uint32_t shards;         /* of all its commands, a bit for each */
    int home;                /* the lowest of them */
    uint32_t prepared;       /* those that have said yes */
    bool has_committed;      /* home said so */
    struct buf told[SHARDS]; /* what each has said behind its vote */
};

/* A stamp that nobody has had: above all that this node has given away since it
 * started, and above floor. The writer says who, and in which of its lives. */
static struct stamp next_stamp(struct stamp floor)
{
    static uint64_t counter;

    counter = (floor.counter > counter ? floor.counter : counter) + 1;
    return (struct stamp){
        .counter = counter,
        .writer = node_incarnation() * MAX_NODES + (uint64_t)node_id(),
    };
}

static int shard_of_command(const struct kv_command *command)
{
    return __builtin_ctz(shards_of(command));
}

/* End: *has_committed is what has become of the transaction. */
static int await_end(int shard, struct stamp stamp, bool commits,
                     bool *has_committed)
{
    struct txn_entry step = {
        .act = TXN_END, .shard = shard, .stamp = stamp, .commits = commits};
    struct buf answer = {0};
    int outcome = await_shard(&step, &answer);
    struct wire_in in = wire_in(buf_span(&answer));

    *has_committed = get_u8(&in) == 1;
    buf_free(&answer);
    return outcome;
}

/* Prepares one shard, and waits for locks that are in the way. */
static int await_vote(struct attempt *it, int shard,
                      const struct kv_command commands[], uint32_t count,
                      enum vote *vote)
{
    struct waiting waiting = {0};
    struct buf part = {0};
    int outcome;

    for (uint32_t i = 0; i < count; i++)
        if (shard_of_command(&commands[i]) == shard)
            put_kv_command(&part, &commands[i]);
    do {
        struct txn_entry step = {TXN_PREPARE, shard, it->stamp,
                                 it->home,    false, buf_span(&part)};
        buf_clear(&it->told[shard]);
        outcome = await_shard(&step, &it->told[shard]);
        struct wire_in in = wire_in(buf_span(&it->told[shard]));
        *vote = get_vote(&in);
        if (outcome == OK && *vote == VOTE_LOCKED) {
            struct lock lock = get_lock(&in);
            outcome = await_lock(&waiting, &lock);
        }
    } while (outcome == OK && *vote == VOTE_LOCKED);
    buf_free(&part);
    return outcome;
}

/* Prepares the shards in their order, up to one that does not say yes. told is
 * what stands behind the last vote. */
static int await_votes(struct attempt *it, const struct kv_command commands[],
                       uint32_t count, enum vote *vote, struct bytes *told)
{
    int outcome = OK;

    *vote = VOTE_YES;
    for (int i = it->home; i < SHARDS && outcome == OK && *vote == VOTE_YES;
         i++) {
        if ((it->shards >> i & 1) == 0)
            continue;
        outcome = await_vote(it, i, commands, count, vote);
        it->prepared |= *vote == VOTE_YES ? 1u << i : 0;
        *told = bytes_after(buf_span(&it->told[i]), outcome == OK);
    }
    return outcome;
}

static void free_attempt(struct attempt *it)
{
    for (int i = 0; i < SHARDS; i++)
        buf_free(&it->told[i]);
    free(it);
}

/* Tells the other shards what home has decided. Nobody waits for this; and home
 * remembers a commit until all have been told, since whoever meets a lock there
 * asks it. */
static void finish(void *arg)
{
    struct attempt *it = arg;
    struct txn_entry last = {
        .act = TXN_FORGET, .shard = it->home, .stamp = it->stamp};
    struct buf answer = {0};
    int outcome = OK;
    bool ignored;

    for (int i = it->home + 1; i < SHARDS && outcome == OK; i++)
        if ((it->prepared >> i & 1) != 0)
            outcome = await_end(i, it->stamp, it->has_committed, &ignored);
    if (outcome == OK && it->has_committed)
        await_shard(&last, &answer);
    buf_free(&answer);
    free_attempt(it);
}

/* The answers of all shards, in the order of the commands. */
static void put_answers(const struct attempt *it,
                        const struct kv_command commands[], uint32_t count,
                        struct buf *answers)
{
    struct wire_in told[SHARDS];

    for (int i = 0; i < SHARDS; i++) {
        told[i] = wire_in(buf_span(&it->told[i]));
        get_vote(&told[i]);
    }
    for (uint32_t i = 0; i < count; i++)
        put_bytes(answers,
                  get_command_answer(&told[shard_of_command(&commands[i])]));
}

static struct attempt *begin(const struct kv_command commands[], uint32_t count,
                             struct stamp floor)
{
    struct attempt *it = calloc(1, sizeof *it);

    if (!it)
        node_fatal("out of memory for a transaction");
    for (uint32_t i = 0; i < count; i++)
        it->shards |= shards_of(&commands[i]);
    it->home = __builtin_ctz(it->shards);
    it->stamp = next_stamp(floor);
    return it;
}
// END SOLUTION

enum transacted await_transaction(const struct kv_command commands[],
                                  uint32_t count, struct buf *answers)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    // | return TRANSACTED_LOST;
    struct stamp floor = {0};

    for (;;) {
        struct attempt *it = begin(commands, count, floor);
        enum vote vote;
        struct bytes told; /* behind the last vote */
        int outcome = await_votes(it, commands, count, &vote, &told);
        if (outcome == OK)
            outcome = await_end(it->home, it->stamp, vote == VOTE_YES,
                                &it->has_committed);
        if (outcome !=
            OK) { /* home alone knows: whoever meets a lock asks it */
            free_attempt(it);
            return TRANSACTED_LOST;
        }
        bool has_committed = it->has_committed;
        struct wire_in in = wire_in(told);
        if (has_committed)
            put_answers(it, commands, count, answers);
        else if (vote == VOTE_REFUSED)
            put_bytes(answers, told);
        else if (vote == VOTE_OLD)
            floor = get_stamp(&in);
        co_spawn("end a transaction", finish, it);
        if (has_committed || vote == VOTE_REFUSED)
            return has_committed ? TRANSACTED_OK : TRANSACTED_REFUSED;
    }
    // END SOLUTION
}

int await_resolve(const struct lock *lock)
{
    // BEGIN SOLUTION:
    // | /* Your code here (part C). */
    // | return OK;
    bool has_committed;
    bool ignored;
    int outcome = await_end(lock->home, lock->stamp, false, &has_committed);

    if (outcome == OK && lock->shard != lock->home)
        outcome = await_end(lock->shard, lock->stamp, has_committed, &ignored);
    return outcome;
    // END SOLUTION
}
