/*
 * boot_history.h - a node whose history contradicts the cluster's exits. With
 * `pre_vote 1` in the configuration, else nothing.
 *
 * Raft assumes that no node forgets what it has stored. If a majority is started
 * on old copies of their directories, it can elect a second leader for a term that
 * another node has already seen. Both logs then hold different entries under the
 * same index and term, and AppendEntries cannot tell them apart.
 *
 * So nodes compare their histories (boot_compare.h):
 *
 *     after a start    a node accepts entries only from a leader that it has
 *                      compared itself with, and stands for election only if a
 *                      majority agrees with it
 *     as a follower    it compares itself with the leader twice per
 *                      election_max_ms. The reply also carries the leader's view
 *                      of its peers (boot_health.h)
 *
 * A node exits if it contradicts a leader, or so many voters that the others are
 * not a majority. Nodes with `pre_vote 0` cannot be asked, and count as agreeing.
 *
 * A deployed node compares itself with every connected peer, and ignores those that
 * contradict it; conclave_admission.h says when it exits. If a peer cannot call it, the node
 * sends that peer its history unasked.
 */
#ifndef CONCLAVE_BOOT_HISTORY_H
#define CONCLAVE_BOOT_HISTORY_H

struct history_verdict;

#define METHOD_HISTORY 7 /* boot_compare.h has its bytes */

/* Called once, after prevote_start and before election_start. */
void boot_history_start(void);

/* Compares this node with a peer now, and acts on the result. Returns the call's outcome;
 * with OK, *verdict is set, and its rest is empty. */
int await_conclave_verdict(int peer, struct history_verdict *verdict);

/* Waits for the comparison with a peer that is in flight, or for a new one. Returns OK
 * whatever it finds, unless the wait is cancelled. */
int await_conclave_comparison(int peer);

#endif
