/*
 * replica.h - Lab 3: how the files of the stage fit together.
 *
 *     await_propose       leader.c     the leadership: its own log, the commit
 *          |                 |  ^      rule, rounds of confirmation
 *          v                 v  |
 *     applier.c <-------- peer.c       one coroutine a peer: what to send when
 *          ^   set_commit    |  |
 *          |                 |  +----> progress.c  matchIndex, nextIndex
 *          |            AppendEntries
 *          |                 v
 *          +------------ follower.c    what another leader says
 *
 *     replication.c   what all of them share
 *
 * Nobody outside of the stage includes this header.
 */
#ifndef CONCLAVE_REPLICA_H
#define CONCLAVE_REPLICA_H

#include "replication.h"

/* ---- replication.c ---- */

/*
 * Waits until everything in the store is durable, whatever becomes of the
 * request that asked for it. It never returns after a failed sync: it ends the
 * node, or retries until a sync succeeds. A handler that replies with an error
 * instead calls await_store_sync itself.
 */
void await_durable(void);

/* Raises raft.commit_index to an index and wakes the applier; never lowers. */
void set_commit(uint64_t index);

/* ---- leader.c ---- */

void leader_start(void);

/* Whether this node (still) leads in a term. */
bool leads(uint64_t term);

/* Takes a command into the log of this leader; its index. */
uint64_t leader_append(struct bytes command);

/* The newest round of confirmation that somebody has asked for. */
uint64_t leader_round(void);

/* Returns whether a new round of confirmation needs an extra request to this
 * peer. If not, the peer gets the round with its next regular request. */
bool leader_asks(int id);

/* What some peer is known to hold, or has answered, has risen: count again. */
void leader_recount(void);

/* ---- peer.c ---- */

void peer_start(void);

/* A leadership of raft.current_term begins: nothing is known of any peer. */
void peer_lead_all(void);

/* The leadership, its log or its round has changed: whoever may send, will. */
void peer_wake_all(void);

/* The newest round that a peer has answered. */
uint64_t peer_round(int id);

/* ---- follower.c ---- */

/* Registers the AppendEntries handler. */
void follower_start(void);

/* ---- applier.c ---- */

void applier_start(void);

/* raft.commit_index or raft.last_applied has risen: tells all who wait for
 * raft.progress, the applier among them. */
void applier_wake(void);

/* The leadership has ended: whoever waits for an entry that is not committed
 * waits in vain. */
void applier_lose_uncommitted(void);

#endif
