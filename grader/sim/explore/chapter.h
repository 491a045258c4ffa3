/*
 * chapter.h - the plans that close a chapter of labs 3 to 5.
 *
 * Each is one of the plans "log", "disk" and "store", restricted to what has been
 * assigned when its chapter ends:
 *
 *     log-sizes        lab 3
 *     disk-power       lab 4, with power failures that tear no write
 *     disk-damage      adds torn writes, damaged files, and full and failing disks
 *     disk-snapshots   adds snapshots
 *     store-commands   lab 5's commands and expiry, on the disks of disk-power
 *     store-snapshots  adds torn writes and snapshots
 *     store-sessions   adds requests that are repeated in sessions
 *
 * In all of them, each seed has its own sizes (sizes.h), and further faults strike
 * just when commands arrive (timed_faults.h). A store gets the clients of
 * store_clients.h, and a log on a damaged disk gets the check of bit_flips.h.
 */
#ifndef CONCLAVE_SIM_CHAPTER_H
#define CONCLAVE_SIM_CHAPTER_H

#include "trial.h"

struct chapter {
    const char *plan;     /* its name on the command line */
    enum trial_kind kind; /* the plan that it extends */
    bool has_damage;      /* a disk can do worse than lose unsynced data */
    bool has_snapshots;
    bool has_sessions;
};

/* Returns NULL if the plan closes no chapter. */
const struct chapter *chapter_find(const char *plan);

/* Adapts a schedule of swarm_draw to the trial's chapter. */
void chapter_draw(struct schedule *schedule, const struct trial *trial);

#endif
