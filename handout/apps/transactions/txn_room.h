/*
 * txn_room.h - decides whether a shard has space for a Prepare.
 *
 * A shard must fit in one frame when it moves, with its prepared transactions. These
 * keep copies of the values that they touch, so even a read or a delete needs space.
 * If there is none, the leader proposes the Prepare as an overdraft. An overdraft
 * needs space only for its growth. In exchange it locks the whole shard until
 * its End: other Prepares, writes that need space, and a Freeze wait for it.
 *
 * Safety: a shard exceeds its limit only while it cannot move, and nothing else
 * grows meanwhile. The entry itself says that it is an overdraft, so a stored
 * log without such entries is applied as before.
 *
 * Progress: the lock is taken with the shard's other locks, in the same order of
 * shards, and is resolved like them if the coordinator dies.
 */
#ifndef CONCLAVE_TXN_ROOM_H
#define CONCLAVE_TXN_ROOM_H

#include "txn_app.h"

/* The lock that a command must wait for, or NULL. Like lock_of, with overdrafts. */
const struct lock *txn_command_blocker(const struct kv_command *command);

/* The first lock on a Prepare's keys or shard, which may be its own; or NULL. */
const struct lock *txn_first_lock(const struct txn_entry *prepare);

/* Whether the shard has voted Yes on this Prepare, and the transaction has not ended. */
bool txn_is_prepared(const struct txn_entry *prepare);

/* Applies a Prepare: calls txn_prepare if there is space, and refuses it otherwise. */
void txn_room_prepare(const struct txn_request *request, struct buf *answer);

/* Must be called after an End has been applied. */
void txn_room_end(const struct txn_entry *end);

/* If an entry is a Freeze that must wait, answers it and returns true. */
bool txn_room_defers(struct bytes entry, struct buf *answer);

/* await_shard_entry at a leader that grants overdrafts. PROPOSED_BUSY: the sender
 * must try again. */
enum proposed await_txn_room_entry(struct bytes entry, struct buf *answer);

/* The lock of a shard's overdraft, or NULL; and its replacement, for snapshots. */
const struct lock *txn_overdraft(int shard);
void txn_overdraft_set(int shard, const struct lock *lock);

#endif
