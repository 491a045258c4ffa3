/*
 * edges.h - edge cases that a steady load on three or five nodes never reaches.
 *
 *     sizes     a quarter of the clusters have one, two or four nodes
 *               (of the plans with a fixed layout, see edges_shrink)
 *     idling    no client sends anything for a while, and the faults continue
 *     restarts  nodes restart on slow disks, while the clients only read
 *     names     a crash keeps any subset of the unsynced changes of file names
 *     uptimes   clocks pass 2^31 or 2^32 during the faults
 */
#ifndef CONCLAVE_SIM_EDGES_H
#define CONCLAVE_SIM_EDGES_H

#include "trial.h"

/* The nodes of three replica groups, or of a monitor and two servers. */
#define EDGES_LEAST_LAYOUT 3

/* Whether a plan can run on any number of nodes, including one. */
bool edges_allow_any_size(enum trial_kind kind);

/* The size of a seed's cluster if that size is an edge case, or else 0. */
int edges_nodes(uint64_t seed);

/* The size of a seed's cluster in a plan with a fixed layout of that many nodes.
 * Some seeds have replica groups of one node, or a primary with one backup. */
int edges_shrink(enum trial_kind kind, uint64_t seed, int nodes);

/* Adds edge cases to a schedule that swarm_draw has generated. */
void edges_draw(struct schedule *schedule, enum trial_kind kind, uint64_t seed,
                int nodes);

/* In a third of the seeds, each node's clock passes 2^31 or 2^32 microseconds or
 * milliseconds at some time of the faults. Call it before the nodes' starts are
 * added to the schedule. */
void edges_draw_uptimes(struct schedule *schedule, uint64_t seed, int nodes);

#endif
