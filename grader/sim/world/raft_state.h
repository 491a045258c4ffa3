/*
 * raft_state.h - asks a node for its Raft variables.
 */
#ifndef CONCLAVE_SIM_RAFT_STATE_H
#define CONCLAVE_SIM_RAFT_STATE_H

#include "world.h"

#define RAFT_STATE_BYTES 512 /* of a line, with its NUL */

/*
 * Calls fn for each Raft node whose store is open, with the line that
 * conclave_raft_state (handout/node/raft_status.c) writes.
 *
 * The log is read through the student's store, which may crash or change its
 * state. So the nodes are asked in a forked copy of the simulator, and fn runs
 * there too: it must flush what it writes. Nodes in separate processes cannot be
 * copied, and are not asked.
 */
void raft_state_each(struct world *world,
                     void (*fn)(void *arg, int id, const char *line),
                     void *arg);

/* One node's line, or "". This asks the node itself, so a crash in its store is
 * a crash of the node. The line is valid until the next call. */
const char *raft_state_of(struct world *world, int id);

#endif
