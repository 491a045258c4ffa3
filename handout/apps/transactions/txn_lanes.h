/*
 * txn_lanes.h - recognizes the first Prepare of a transaction in a shard.
 *
 * A shard's highest ended ID rejects late duplicates, but it also rejects a slow
 * transaction that faster ones have overtaken. Lanes tell the two apart, as
 * client sessions do for commands. Each running transaction holds one of its
 * node's lanes, and all Prepares of an attempt carry that lane. For each lane, a
 * shard remembers the highest ID on which it gave a vote other than VOTE_LOCKED.
 * A Prepare with a higher ID is a first one (txn_is_first_prepare).
 *
 * Safety: a shard must execute a transaction at most once. After it has done so,
 * the lane's ID is at least the transaction's ID forever, because the table is
 * replicated, moves with the shard and drops nothing. Every later copy is thus
 * checked against the highest ended ID, as a Prepare without a lane is.
 *
 * Progress: a lane's IDs increase, so no other traffic makes its Prepares late.
 * The exceptions are a restart, which may reset the IDs, and more than
 * LANES_PER_NODE concurrent transactions at one node, which then share lanes.
 *
 * Prepares carry lanes if txn_uses_lanes() is true, which must be the same on all nodes.
 * During a rolling upgrade, a node of the previous release first calls the method
 * Lanes (98), with an empty request. The reply is one byte, 1.
 */
#ifndef CONCLAVE_TXN_LANES_H
#define CONCLAVE_TXN_LANES_H

#include "txn_app.h"

/* Called once, when the node starts. */
void txn_lanes_start(void);

/* Takes this node's least used lane, and gives it back. */
int txn_lane_acquire(void);
void txn_lane_release(int lane);

/* Bracket the vote on a Prepare, whose lane may be NO_LANE. */
void txn_lane_begin_vote(const struct txn_request *prepare);
void txn_lane_end_vote(const struct txn_request *prepare, enum vote vote);

#endif
