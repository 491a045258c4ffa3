/*
 * txn_claims.h - tells a slow coordinator from a dead one.
 *
 * A node claims each transaction that it coordinates. Every reply from a shard
 * renews the claim. A waiter aborts a lock's holder only if no node claims it.
 *
 * Safety does not depend on claims: the home shard decides every outcome.
 *
 * Progress: a claimed transaction prepares its shards in ascending order, so it
 * waits only for transactions that already hold a lock in a higher shard than
 * any of its own. The last transaction of such a chain waits for nothing. It is
 * either claimed and finishes, or unclaimed and is resolved. If a claim expires
 * because replies are slow, the transaction's next attempt gets twice the time.
 */
#ifndef CONCLAVE_TXN_CLAIMS_H
#define CONCLAVE_TXN_CLAIMS_H

#include "txn_app.h"

/* Serves the inquiries of other nodes. */
void txn_claims_start(void);

/* Calls await_transaction, and claims its attempts until it returns. */
enum transacted await_claimed_transaction(const struct kv_command commands[],
                                          uint32_t count, struct buf *answers);

/* The same. *may_commit is false if no shard was asked to commit the last attempt. */
enum transacted await_tracked_transaction(const struct kv_command commands[],
                                          uint32_t count, struct buf *answers,
                                          bool *may_commit);

/* Returns the request that carries a step. A Prepare of the calling coroutine's
 * transaction gets that transaction's age and lane, and is claimed from now on. */
struct txn_request txn_claim_request(const struct txn_entry *step);

/* Renews the claim of the calling coroutine's transaction, if it has one. */
void txn_claim_renew(void);

/* Notes that the home shard refused to commit the calling coroutine's attempt. */
void txn_claim_note_abort(void);

/* Asks all nodes whether one claims the holder of a lock. Returns false if none
 * says so within a second, or if the current token fires. */
bool await_txn_is_claimed(const struct lock *lock);

#endif
