/*
 * powercut.h - what would be left if the power went out now, everywhere?
 *
 * Each node's disk as it would be after a crash is put under a node of its own,
 * in a second world, whose network is perfect. There all that was ever seen
 * committed in the first must come back: applied at its index, with its term.
 * The first world does not notice.
 *
 *     if (!powercut(&(struct powercut){.world = world, ...}, &wrong))
 *         ... wrong.observed
 */
#ifndef CONCLAVE_SIM_POWERCUT_H
#define CONCLAVE_SIM_POWERCUT_H

#include "../world/world.h"
#include "witness.h"

#define POWERCUT_LIMIT_US 20000000 /* for everything to come back */

#define POWERCUT_RESTARTS                                                 \
    "a node can restart from the data that it had synced before a power " \
    "failure"

/* Where the power is cut. */
struct powercut {
    struct world *world;           /* whose disks are taken */
    const char *config;            /* that they were given */
    const struct witness *witness; /* of what was committed */
    uint64_t seed;                 /* of the second world */
    bool checks_restarts;          /* see explore.h */
};

/* True: all came back. Else what did not. */
bool powercut(const struct powercut *cut, struct wrong *wrong);

/* Puts the synced data of one disk on another, whose node is down. */
void powercut_copy_disk(struct disk *to, const struct disk *from);

#endif
