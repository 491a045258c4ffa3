/*
 * txn_front.c - between the words of clients and the stages: commands wait for
 * locks, and what several shards must do together is a transaction.
 *
 *     GET a | SET b 1             await_unlocked: once nobody has locked them
 *     MSET a 1 b 2, MULTI ... EXEC    await_together: await_transaction
 */
#include <stdlib.h>

#include "app.h"
#include "conclave_write_rate.h"
#include "disk_room.h"
#include "kv_ask.h"
#include "kv_entry.h"
#include "node.h"
#include "raft.h"
#include "shard.h"
#include "shard_deadline.h"
#include "sharding_app.h"
#include "txn_app.h"
#include "txn_claims.h"
#include "txn_lanes.h"
#include "txn_queue.h"
#include "txn_room.h"

/* ---- Waiting for locks --------------------------------------------------- */

/* Takes over the answers up to the first command that has to wait. Returns how
 * many. Reads alone have no entry (txn_machine.c): they were made a moment ago,
 * so now is the time to look whether their keys are locked. */
static uint32_t take(const struct kv_command commands[], uint32_t count,
                     struct bytes told, struct buf *answers)
{
    bool are_reads = kv_is_read(commands, count);
    struct wire_in in = wire_in(told);
    uint32_t taken = 0;

    for (; taken < count; taken++) {
        struct bytes answer = get_command_answer(&in);
        struct wire_in look = wire_in(answer);
        int kind = get_kv_answer(&look).kind;
        /* A lock on a shard that has left is no reason to ask again. */
        if (are_reads ? kind != KV_ELSEWHERE && lock_of(&commands[taken])
                      : kind == KV_LOCKED)
            break;
        put_bytes(answers, answer);
    }
    return taken;
}

/* The command that a lock has stopped: the first one, or, if that is a KV_CHECK,
 * perhaps one that depends on it. */
static const struct kv_command *find_blocked(const struct kv_command commands[])
{
    int64_t last = commands[0].op == KV_CHECK ? commands[0].amount : 0;

    for (int64_t i = 0; i <= last; i++)
        if (txn_command_blocker(&commands[i]))
            return &commands[i];
    return &commands[0];
}

/* Waits until a command that met a lock has its turn, or the leadership ends. */
static int await_command_turn(const struct kv_command *command,
                              struct place *place, struct waiting *waiting)
{
    int outcome = OK;

    while (outcome == OK && raft.role == LEADER) {
        bool is_first = txn_queue_renew(place);
        const struct lock *lock = txn_command_blocker(command);
        if (is_first && !lock)
            break;
        outcome = is_first ? await_lock(waiting, lock)
                           : await_txn_queue_wake(shard_of(command->keys[0]));
    }
    return outcome;
}

/* As await_shard_kv, for commands that may meet locks. */
static enum proposed await_unlocked(const struct kv_command commands[],
                                    uint32_t count, struct buf *answers)
{
    struct waiting waiting = {0};
    enum proposed proposed = PROPOSED_OK;
    struct place *place = NULL; /* of commands[done] */
    uint32_t done = 0;
    bool is_unanswered = false;
    struct shard_deadline deadline;

    shard_deadline_open(&deadline);
    while (done < count && proposed == PROPOSED_OK) {
        struct buf told = {0};
        uint32_t before = done;
        proposed = await_own_shards(commands + done, count - done, &told);
        is_unanswered = proposed != PROPOSED_OK;
        if (proposed == PROPOSED_OK)
            done += take(commands + done, count - done, buf_span(&told),
                         answers);
        buf_free(&told);
        if (done > before) {
            txn_queue_leave(place);
            place = NULL;
        }
        if (done == count || proposed != PROPOSED_OK)
            break;
        const struct kv_command *blocked = find_blocked(commands + done);
        if (shards_of(blocked) == 0)
            continue;
        if (!place)
            place = txn_queue_join(blocked);
        if (await_command_turn(blocked, place, &waiting) != OK)
            proposed = PROPOSED_CANCELLED;
    }
    txn_queue_leave(place);
    /* What was done before may not be called undone. */
    bool writes = !kv_is_read(commands, count);
    if (proposed != PROPOSED_OK && writes && done > 0)
        proposed = PROPOSED_LOST;
    return shard_deadline_close(&deadline, proposed,
                                writes && (done > 0 || is_unanswered));
}

/* ---- Several shards ------------------------------------------------------ */

/* kv_ask.h: keys that one command may name, since one shard has them. */
static int count_together(const struct bytes keys[], int count)
{
    int together = 1;

    while (together < count && together < KV_MAX_KEYS &&
           keys[together].len <= KV_MAX_KEY_BYTES &&
           shard_of(keys[together]) == shard_of(keys[0]))
        together++;
    return together;
}

/* Ends the node if what stands there is no answer to each command. */
static void check_answers(struct bytes answers, uint32_t count)
{
    struct wire_in in = wire_in(answers);

    for (uint32_t i = 0; i < count; i++)
        get_command_answer(&in);
    if (wire_end(&in) != OK)
        node_fatal(
            "await_transaction was given %u commands, but returned a different "
            "number of answers; see get_command_answer (shard_entry.h)",
            (unsigned)count);
}

/* Whether each shard's commands fit in one Prepare. No node would accept a larger
 * one, and the coordinator would resend it forever. */
static bool fits_prepares(const struct kv_command commands[], uint32_t count)
{
    size_t shard_bytes[SHARDS] = {0};
    struct buf encoded = {0};
    bool fits = true;

    for (uint32_t i = 0; i < count && fits; i++) {
        uint32_t named = shards_of(&commands[i]);
        if (named == 0 || !kv_is_encodable(&commands[i])) {
            fits = false;
            break;
        }
        size_t *total = &shard_bytes[__builtin_ctz(named)];
        buf_clear(&encoded);
        put_kv_command(&encoded, &commands[i]);
        *total += encoded.len;
        fits = *total <= MAX_PREPARE_BYTES;
    }
    buf_free(&encoded);
    return fits;
}

static enum kv_kind kind_of(const struct buf *answer)
{
    struct wire_in in = wire_in(buf_span(answer));

    return get_kv_answer(&in).kind;
}

/* A full shard can refuse before a later shard has checked its conditions. If one
 * of those fails, nothing needed space, so that failure replaces the refusal. */
static void await_failed_condition(const struct kv_command commands[],
                                   uint32_t count, struct buf *refusal)
{
    struct buf answers = {0};
    bool may_commit = false;
    uint32_t checks = 0;

    while (checks < count && commands[checks].op == KV_CHECK)
        checks++;
    if (checks > 0 &&
        await_tracked_transaction(commands, checks, &answers, &may_commit) ==
            TRANSACTED_REFUSED &&
        kind_of(&answers) == KV_WRONG_VERSION) {
        buf_free(refusal);
        *refusal = answers;
    } else {
        buf_free(&answers);
    }
}

/* kv_ask.h */
static enum proposed await_together(const struct kv_command commands[],
                                    uint32_t count, struct buf *answers,
                                    bool *is_refused)
{
    struct kv_command *all = calloc(count, sizeof *all);
    struct shard_deadline deadline;
    bool may_commit = false;

    if (!all)
        node_fatal("out of memory for %u commands", (unsigned)count);
    for (uint32_t i = 0; i < count; i++) {
        all[i] = commands[i];
        if (all[i].op == KV_CHECK) /* all others hang on it here */
            all[i].amount = 0;
    }
    if (!fits_prepares(all, count)) {
        free(all);
        return PROPOSED_TOO_LARGE;
    }
    shard_deadline_open(&deadline);
    enum transacted transacted = await_app_begun() == OK
                                     ? await_tracked_transaction(
                                           all, count, answers, &may_commit)
                                     : TRANSACTED_LOST;
    if (transacted == TRANSACTED_REFUSED && kind_of(answers) == KV_SHARD_FULL)
        await_failed_condition(all, count, answers);
    free(all);
    if (transacted == TRANSACTED_OK)
        check_answers(buf_span(answers), count);
    *is_refused = transacted == TRANSACTED_REFUSED;
    return shard_deadline_close(
        &deadline, transacted == TRANSACTED_LOST ? PROPOSED_LOST : PROPOSED_OK,
        may_commit && !kv_is_read(commands, count));
}

/* ---- Full disks ---------------------------------------------------------- */

static enum proposed (*await_serve_with_room)(struct bytes entry,
                                              struct buf *answer);

static bool is_new_write(struct bytes entry)
{
    struct txn_request request;

    if (!get_txn_request(entry, &request) || request.step.act != TXN_PREPARE ||
        shards[request.step.shard].phase != SHARD_SERVING ||
        txn_is_prepared(&request.step))
        return false;
    struct wire_in in = wire_in(request.step.commands);
    while (in.left > 0 && !in.bad) {
        struct kv_command command = get_kv_command(&in);
        if (conclave_rate_counts(&command))
            return true;
    }
    return false;
}

/* The space that is left is for reads, and for transactions that have started. */
static enum proposed await_serve_or_refuse(struct bytes entry,
                                           struct buf *answer)
{
    if (raft.role != LEADER || !disk_is_low() || !is_new_write(entry))
        return await_serve_with_room(entry, answer);
    put_u8(answer, true); /* the shard is here */
    put_vote(answer, VOTE_REFUSED);
    put_kv_answer(answer, &(struct kv_answer){.kind = KV_SHARD_FULL,
                                              .number = CONCLAVE_DISK_IS_FULL});
    return PROPOSED_OK;
}

/* ---- Registering --------------------------------------------------------- */

static bool is_valid_entry(struct bytes entry)
{
    struct txn_request request;

    if (!get_txn_request(entry, &request))
        return shard_entry_is_valid(entry);
    return txn_step_is_valid(&request.step) &&
           (request.lane == NO_LANE || txn_uses_lanes());
}

void txn_front_start(void)
{
    shard_accepts_entry = is_valid_entry;
    await_serve_with_room = await_serve_shard_entry;
    await_serve_shard_entry = await_serve_or_refuse;
    kv_below.add_guard = NULL; /* a transaction is atomic */
    kv_below.await = await_unlocked;
    kv_below.await_together = await_together;
    kv_below.count_together = count_together;
}
