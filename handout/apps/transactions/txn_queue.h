/*
 * txn_queue.h - requests wait for locks at the leader, not in the log.
 *
 * Each shard has a queue of requests, oldest first. It is a request's turn when
 * its keys are unlocked and no request ahead of it needs one of them. The leader
 * proposes a Prepare only in its turn, so waiting writes no entry.
 *
 * Safety does not depend on the queue: lab code still votes on every Prepare.
 * The queue is not replicated; a new leader rebuilds it from resent requests.
 *
 * Progress: a request waits only for the current holders and for older requests,
 * of which there are finitely many. A transaction keeps its age across attempts.
 * A place that is not renewed expires, so a dead waiter blocks the others briefly.
 */
#ifndef CONCLAVE_TXN_QUEUE_H
#define CONCLAVE_TXN_QUEUE_H

#include "txn_app.h"

/* A request's place in a queue. */
struct place;

/* Makes the Prepares of coordinators wait for their turn. */
void txn_queue_start(void);

/* Gives a command that met a lock a place, which txn_queue_leave frees. The command
 * must have a key. txn_queue_leave accepts NULL. */
struct place *txn_queue_join(const struct kv_command *command);
void txn_queue_leave(struct place *place);

/* Renews a command's place. Returns whether no request ahead needs its keys. */
bool txn_queue_renew(struct place *place);

/* Wakes the waiters of a shard, because a lock may have been released. */
void txn_queue_wake(int shard);

/* Waits for txn_queue_wake, or for a few milliseconds. Returns OK or CANCELLED. */
int await_txn_queue_wake(int shard);

#endif
