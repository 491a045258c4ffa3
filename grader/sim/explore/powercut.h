/*
 * powercut.h - what would be left if the power went out now, everywhere?
 *
 * Each node's disk as it would be after a crash is put under a node of its own,
 * in a second world, whose network is perfect. There all that was ever seen
 * committed in the first must come back: applied at its index, with its term.
 * The first world does not notice.
 */
#ifndef CONCLAVE_SIM_POWERCUT_H
#define CONCLAVE_SIM_POWERCUT_H

#include "trial_run.h"

#define POWERCUT_LIMIT_US 20000000 /* for everything to come back */

#define POWERCUT_RESTARTS                                                 \
    "a node can restart from the data that it had synced before a power " \
    "failure"

/* Cuts the power in a copy of the trial's world, and fails the trial unless all
 * entries come back. */
void powercut(struct run *run);

/* A world with the trial's configuration and code, whose nodes are down and have
 * empty disks. */
struct world *powercut_world(const struct run *run, uint64_t seed,
                             const struct world_watch *watch);

/* Puts the synced data of one disk on another, whose node is down. */
void powercut_copy_disk(struct disk *to, const struct disk *from);

#endif
