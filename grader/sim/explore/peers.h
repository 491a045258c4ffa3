/*
 * peers.h - one real node in a conversation with every legal peer.
 *
 * In a cluster test, a node receives only what its author's own code sends. Here
 * the test plays all nodes but node 1, and may do anything that Raft allows.
 *
 *     plan=follower          leaders and candidates send requests (follower.h)
 *     plan=follower-disk     the same with snapshots, for lab 4
 *     plan=follower-members  the same with configuration entries, for lab 9
 *     plan=leader            followers reply to node 1's requests (leader.h)
 *     plan=leader-disk       the same with snapshots, for lab 4
 *
 * Every subsequence of a generated schedule is legal too, so it can be shrunk like
 * any other. Node 1 starts whenever a command needs it. In addition to `kill`,
 * `crash` and `disk` (orders.h), all plans have these commands:
 *
 *     terms N       the peers' terms begin after N
 *     entries N     a client's command has about N bytes
 *     snapshot      node 1 takes a snapshot; lab 3 only compacts its log
 *
 * `sim tell` prints the conversation, one step per line: Z TIME_US TEXT.
 */
#ifndef CONCLAVE_SIM_PEERS_H
#define CONCLAVE_SIM_PEERS_H

#include "trial.h"

#define PEERS_CALM_MS 60000 /* a follower's election timeout: never reached */

struct run;
struct conversation;

/* Generates a seed's schedule. */
void peers_draw(struct schedule *schedule, const struct trial *trial);

/*
 * For shrinking: a schedule like `from`, with smaller terms or shorter logs.
 * Attempts count from 0 to PEERS_SIMPLIFICATIONS - 1. Returns false if this
 * attempt changes nothing.
 */
#define PEERS_SIMPLIFICATIONS 24
bool peers_simplify(const struct schedule *from, int attempt,
                    struct schedule *to);

/* Adds the conversation's callbacks to the watch of a world that is about to be
 * made. The caller frees the result after the world. */
struct conversation *peers_new(struct run *run, struct world_watch *watch);
void peers_free(struct conversation *c);

/* Runs the trial's schedule, and then checks that the node makes progress. */
void peers_play(struct conversation *c);

#endif
