/*
 * drive_manual.h - the commands of manual mode (world/manual.h), for drive.c.
 *
 *     manual settle         enters the mode, or follows up on another command
 *     manual tick US ID     one clock (ID -1: all) runs until a node sends a frame
 *                           or changes its Raft state, but for at most US. With an
 *                           unused ID, only the world's time passes.
 *     manual run US         everything runs
 *     manual deliver|drop|duplicate FRAME
 *     manual stall 0|1 ID   whether the node's syncs are held
 *     manual sync ID        one of them finishes
 *
 * The answer lists the held frames and the running nodes:
 *
 *     ok NOW_US FRAME... | ID CLOCK_US HELD_SYNCS STATE | ID ...
 *
 * STATE is described in world/raft_state.h. It is empty until the store is open.
 *
 *     manual timers US      changes nothing, and answers "ok [ID US]...": after how
 *                           long each node would ask for votes, if within US
 */
#ifndef CONCLAVE_SIM_DRIVE_MANUAL_H
#define CONCLAVE_SIM_DRIVE_MANUAL_H

#include <stdio.h>

#include "../world/world.h"

/* Executes the text that follows "manual", and answers. */
void drive_manual(struct world *world, FILE *out, const char *command);

#endif
