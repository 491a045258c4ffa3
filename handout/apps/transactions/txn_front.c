/*
 * txn_front.c - between the words of clients and the stages: commands wait for
 * locks, and what several shards must do together is a transaction.
 *
 *     GET a | SET b 1             await_unlocked: once nobody has locked them
 *     MSET a 1 b 2, MULTI ... EXEC    await_together: await_transaction
 */
#include <stdlib.h>

#include "app.h"
#include "kv_ask.h"
#include "node.h"
#include "raft.h"
#include "shard.h"
#include "sharding_app.h"
#include "txn_app.h"
#include "txn_claims.h"
#include "txn_queue.h"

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

/* Waits until a command that met a lock has its turn, or the leadership ends. */
static int await_command_turn(const struct kv_command *command,
                              struct place *place, struct waiting *waiting)
{
    int outcome = OK;

    while (outcome == OK && raft.role == LEADER) {
        bool is_first = txn_queue_renew(place);
        const struct lock *lock = lock_of(command);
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

    while (done < count && proposed == PROPOSED_OK) {
        struct buf told = {0};
        uint32_t before = done;
        proposed = await_own_shards(commands + done, count - done, &told);
        if (proposed == PROPOSED_OK)
            done += take(commands + done, count - done, buf_span(&told),
                         answers);
        buf_free(&told);
        if (done > before) {
            txn_queue_leave(place);
            place = NULL;
        }
        if (done == count || proposed != PROPOSED_OK ||
            shards_of(&commands[done]) == 0)
            continue;
        if (!place)
            place = txn_queue_join(&commands[done]);
        if (await_command_turn(&commands[done], place, &waiting) != OK)
            proposed = PROPOSED_CANCELLED;
    }
    txn_queue_leave(place);
    /* What was done before may not be called undone. */
    bool is_partly_done = done > 0 && !kv_is_read(commands, count);
    return proposed != PROPOSED_OK && is_partly_done ? PROPOSED_LOST : proposed;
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

/* kv_ask.h */
static enum proposed await_together(const struct kv_command commands[],
                                    uint32_t count, struct buf *answers,
                                    bool *is_refused)
{
    struct kv_command *all = calloc(count, sizeof *all);

    if (!all)
        node_fatal("out of memory for %u commands", (unsigned)count);
    for (uint32_t i = 0; i < count; i++) {
        all[i] = commands[i];
        if (all[i].op == KV_CHECK) /* all others hang on it here */
            all[i].amount = 0;
    }
    await_app_begun();
    enum transacted transacted = await_claimed_transaction(all, count, answers);
    free(all);
    if (transacted == TRANSACTED_OK)
        check_answers(buf_span(answers), count);
    *is_refused = transacted == TRANSACTED_REFUSED;
    return transacted == TRANSACTED_LOST ? PROPOSED_LOST : PROPOSED_OK;
}

void txn_front_start(void)
{
    kv_below.await = await_unlocked;
    kv_below.await_together = await_together;
    kv_below.count_together = count_together;
}
