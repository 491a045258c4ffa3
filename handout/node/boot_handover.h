/*
 * boot_handover.h - a leader that is asked to end hands over first (Ongaro's
 * thesis, section 3.10). Without `pre_vote 1` in the configuration, a node only
 * answers TimeoutNow.
 *
 *     leader     starts no more requests, finishes those in flight, and waits
 *                until a voter has its whole log. Then it steps down
 *                Release, to all voters: its lease is over
 *     voters     no longer keep the promise that they made to this leader
 *     leader     TimeoutNow, to one voter after the other
 *     follower   whose log is the leader's: campaigns at once, without PreVote
 *     leader     votes, hears the new one; what clients sent meanwhile is answered
 *                by -MOVED
 *
 * Leases stay safe: a promise protects the reads of one leader, and is dropped only
 * after that leader has stepped down. A promise to any later leader is kept.
 *
 * That takes a few messages and two syncs, where an election takes a timeout.
 */
#ifndef CONCLAVE_HANDOVER_H
#define CONCLAVE_HANDOVER_H

#define METHOD_TIMEOUT_NOW 5 /* body and reply are RequestVote's */
#define METHOD_RELEASE     8 /* body: the term, u64; empty reply */

/* Called once, directly before elective_start. */
void handover_start(void);

/* A coroutine: a leader stands for election again, and leads a later term. Clients
 * wait for that. */
void handover_renew(void *unused);

#endif
