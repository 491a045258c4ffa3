/*
 * boot_recall.h - a node that starts asks the others what it has promised them. With
 * `pre_vote 1` in the configuration, else nothing.
 *
 * What a node has acknowledged, and for whom it has voted, is on its disk: all of
 * Raft rests on that. A data folder that was brought back from an old copy has
 * forgotten some of it, and then a majority can elect a leader that lacks what was
 * committed. Each leader remembers, as long as its process lives, how much each peer
 * has acknowledged; the peer asks for that before it votes or acknowledges anything.
 *
 *     the folder has all of it         the node goes on
 *     it has less: an old copy         the node ends with a sentence
 *     it is empty: a new disk          the node learns, and votes for nobody before
 *                                      it has as much again; its leader begins the
 *                                      next term, and sends it everything
 *
 * A restart of the leader erases that memory, so a deployed node with a new disk or on a
 * copy also keeps the rules of conclave_refill.h.
 */
#ifndef CONCLAVE_RECALL_H
#define CONCLAVE_RECALL_H

/* No body. Reply: term, index, that entry's term: u64. */
#define METHOD_RECALL 6

/* Called once, after prevote_start and before election_start. */
void recall_start(void);

/* Has a function called whenever a peer returns: when it asks, which it does after
 * each start, and when it answers this leader after a long silence or lacks entries. */
void recall_watch(void (*on_peer_return)(void));

#endif
