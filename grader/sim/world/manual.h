/*
 * manual.h - manual mode, in which a scenario controls the clocks and the network.
 *
 * Every node's clock is stopped, and every request and reply is held until it is
 * delivered or dropped. Connections, pings, clients and disks proceed by
 * themselves. The world's time advances whenever any clock does, so no clock is
 * ever fast, and the rules about timing stay valid.
 */
#ifndef CONCLAVE_SIM_MANUAL_H
#define CONCLAVE_SIM_MANUAL_H

#include "inside.h"

/* Whether the mode takes an event out of the queue instead of letting it happen. */
bool manual_hold(struct host *host, struct event *event);

/* Enters the mode, and lets everything happen that needs no clock or delivery. */
void manual_settle(struct world *world);

/*
 * Advances the clock of one node, or of all (WORLD_ANYONE), to the next alarm,
 * but by at most limit_us. Returns the time that passed on those clocks. Timers
 * that are due a few microseconds later ring too.
 */
uint64_t manual_tick(struct world *world, int id, uint64_t limit_us);

/* Runs all clocks and delivers all frames for a while. Disks stay stalled. */
void manual_run(struct world *world, uint64_t duration_us);

/* These take a frame's number, and do nothing if that frame is not held. */
void manual_deliver(struct world *world, uint64_t frame);
void manual_drop(struct world *world, uint64_t frame);
void manual_duplicate(struct world *world, uint64_t frame);

/* The number of held PreVote requests. */
int manual_prevotes(const struct world *world);

/* Lets the oldest held sync of a stalled node finish. */
void manual_sync(struct host *host);

#endif
