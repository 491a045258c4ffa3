/*
 * kv_clerk.h - a clerk, which is a client of lab 5's store, and a lock.
 *
 *     application --> await_clerk --> await_kv_at --RPC--> any node's await_kv
 *      (provided)       (yours)        (provided)               (lab 5)
 *
 * Clerks run on the store's nodes, several on each. A clerk is lost when its node
 * crashes. It must reach the store only through await_kv_at, and must not read
 * the node's Raft state, because a real client runs on another machine.
 */
#ifndef CONCLAVE_KV_CLERK_H
#define CONCLAVE_KV_CLERK_H

#include "kv.h"

#define CLERK_LIMIT_MS  5000 /* for one call of an await_ function of yours */
#define CLERK_MAX_BATCH 4    /* commands in one attempt */

/* What a clerk tells the application about a command. */
enum clerk_outcome {
    CLERK_DONE,     /* the store executed it exactly once, and answered */
    CLERK_NOT_DONE, /* it has no effect, now or later */
    CLERK_UNKNOWN,  /* it takes effect once or never, perhaps later */
    CLERK_FENCED,   /* like CLERK_NOT_DONE, because the token lost its lock */
};

/* ---- Provided ------------------------------------------------------------ */

/*
 * Makes one attempt: passes 1 to CLERK_MAX_BATCH commands, each with one key or
 * none, to await_kv on a node. That may be this node. Waits for timeout_ms, or
 * until the current cancel token fires. Returns one of these:
 *
 *     PROPOSED_OK          One answer per command is appended to answers.
 *     PROPOSED_NOT_LEADER  The node refused this attempt, and executed nothing.
 *     PROPOSED_BUSY        The same, at a leader that has too many proposals.
 *     PROPOSED_LOST        The wait timed out or was cancelled, the node was
 *                          unreachable, or it lost its leadership. This attempt
 *                          may have been executed, or may be at any later time.
 *
 * Sets *leader to the id of the node that the reply names as the leader, or to
 * NO_NODE. That information can be stale. Even if the network duplicates frames,
 * one attempt reaches await_kv only once. A clerk may make attempts concurrently.
 */
enum proposed await_kv_at(int node, const struct kv_command commands[],
                          uint32_t count, uint32_t timeout_ms, int *leader,
                          struct buf *answers);

/* ---- What you write ------------------------------------------------------ */

/* One client. The application makes one call at a time on each clerk, but
 * different clerks run concurrently. You choose the fields. */
struct clerk;

/* Returns a new clerk, which lives until its node stops. Does not suspend. */
struct clerk *clerk_new(void);

/*
 * Has the store execute a read or a write of one key. The command's spans are
 * borrowed until the call returns, and its session and sequence are 0.
 *
 * With CLERK_DONE, appends the command's answer, as put_kv_answer does, to the
 * empty buffer answer. That answer can be a refusal, such as KV_NOT_A_NUMBER. With
 * any other outcome, the caller ignores the buffer.
 */
enum clerk_outcome await_clerk(struct clerk *clerk, struct kv_command command,
                               struct buf *answer);

/* Takes the lock with this name for ttl_ms, which is positive, and returns its
 * fencing token. Returns 0 if the lock is held, without waiting for its release,
 * or if the clerk cannot tell whether it has taken the lock. */
uint64_t await_lock_try(struct clerk *clerk, struct bytes name,
                        uint32_t ttl_ms);

/* Like await_clerk, but the command takes effect only while the token holds the
 * lock. The token is a nonzero one that await_lock_try returned to this clerk. */
enum clerk_outcome await_lock_use(struct clerk *clerk, struct bytes name,
                                  uint64_t token, struct kv_command command,
                                  struct buf *answer);

/* Releases the lock if the token still holds it. */
void await_lock_release(struct clerk *clerk, struct bytes name, uint64_t token);

#endif
