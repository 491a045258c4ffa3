/*
 * transactions.h - Elective: commands on several keys at one moment, whichever
 * groups serve them.
 *
 *     MULTI ... EXEC, MSET, MGET, DEL over any keys                     given
 *                          | await_transaction
 *                          v
 *     coordinator.c: Prepare each shard in order; home decides; End the others
 *                          | await_shard: an entry of the group that serves it
 *                          v
 *     participant.c: locks, what the keys were, the first End counts
 *
 * A transaction is prepared in each of its shards: its commands are executed
 * there, and its keys are locked. The lowest of its shards is its home. Whether
 * it has committed is decided there, by the first End that home executes. So
 * nobody needs the coordinator any more once it is dead.
 *
 * All that participant.c keeps is part of its shard: it is the same on all
 * nodes of the group, it moves with the shard, and it is in every snapshot.
 */
#ifndef CONCLAVE_TRANSACTIONS_H
#define CONCLAVE_TRANSACTIONS_H

#include "shard_locks.h"
#include "txn_entry.h"

/* ---- participant.c: what you write in part A ----------------------------- */

/*
 * A Prepare takes effect in a shard that is served here. Appends one of the
 * votes of txn_entry.h:
 *   - prepared already, and not ended: the same vote and answers as before;
 *   - not above the highest stamp that has ended in this shard, unless
 *     txn_is_first_prepare: VOTE_OLD;
 *   - another transaction has locked one of its keys: VOTE_LOCKED;
 *   - a command is refused: VOTE_REFUSED, and the shard is as it was before;
 *   - else VOTE_YES. Its commands are executed, and all its keys are locked,
 *     those that it only reads, too.
 * Instead of VOTE_OLD, a shard may vote VOTE_LOCKED if that applies too, and a
 * home shard that remembers the commit may repeat its VOTE_YES and answers.
 */
void txn_prepare(const struct txn_entry *entry, struct buf *answer);

/*
 * An End takes effect. Returns what has become of the transaction: whether it
 * has committed. The first End counts, and a transaction that is not known here
 * was aborted. Abort puts back what the keys were; both unlock them. Home
 * remembers that a transaction has committed.
 */
bool txn_end(int shard, struct stamp stamp, bool commits);

/* A Forget takes effect: nobody will ask home about this transaction again. */
void txn_forget(int shard, struct stamp stamp);

/* The lock in the way of a command, which a transaction holds on one of its
 * keys; NULL: there is none. Valid until the next entry is applied. */
const struct lock *lock_of(const struct kv_command *command);

/* Provided in participant.c. It tells the kit that txn_prepare calls
 * txn_is_first_prepare. */
bool txn_uses_lanes(void);

/* ---- coordinator.c: what you write in parts B and C ---------------------- */

enum transacted {
    TRANSACTED_OK = 0,  /* done: the answers, in the order of the commands */
    TRANSACTED_REFUSED, /* nothing was done: one answer, of the command that was
                           refused */
    TRANSACTED_LOST,    /* the current token fired: it may be done, or not */
};

/*
 * Executes all commands at one moment, or none. The keys of each command lie in
 * one shard, and it has one at least. Returns as soon as home has decided: the
 * other shards are told afterwards. If the current token fires before, the locks
 * may stay: whoever meets them ends the transaction.
 */
enum transacted await_transaction(const struct kv_command commands[],
                                  uint32_t count, struct buf *answers);

/*
 * Ends the transaction that holds a lock: asks its home to abort it, and tells
 * the lock's shard what home has answered. OK or CANCELLED.
 */
int await_resolve(const struct lock *lock);

/* ---- Given --------------------------------------------------------------- */

/*
 * For txn_prepare: true if this shard has certainly never executed the
 * transaction, so the Prepare is not a late duplicate. False if it may be one.
 * All nodes of the group get the same result.
 */
bool txn_is_first_prepare(const struct txn_entry *entry);

/*
 * Has a shard take a step, whichever group serves it by now, and appends what
 * it answers. The step is sent until there is an answer: so it may be taken
 * several times, and late. OK or CANCELLED. The answer to a Prepare is a vote,
 * to an End one u8 (1 if the transaction has committed, else 0), and to a Forget
 * nothing.
 *
 * Send Prepares from the coroutine that called await_transaction. The kit then
 * claims the transaction, and queues the Prepare behind older ones.
 */
int await_shard(const struct txn_entry *step, struct buf *answer);

/* Who is waited for, and since when; {0} at first. */
struct waiting {
    struct stamp stamp; /* of the transaction in the way */
    uint64_t since_us;  /* when it was met first */
};

/*
 * Waits a few milliseconds for a lock. If its transaction has been in the way
 * for lock_ms (config.h) and no coordinator claims it, calls await_resolve. Then
 * ask again. OK or CANCELLED.
 */
int await_lock(struct waiting *waiting, const struct lock *lock);

#endif
