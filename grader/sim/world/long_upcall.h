/*
 * long_upcall.h - what happens when a node has run for half a CPU second without
 * waiting, long before report.h ends it. Nothing here changes the simulated run.
 *
 * CONCLAVE_LOOP_FD names a non-blocking pipe to `make learn`, which all
 * simulators of a check share (learn/endless_loops.py). Each notice is one line:
 *
 *     PID NODE OFFSET,OFFSET,... NODE.so   a call stack, innermost first
 *     PID                                  the upcall has returned after all
 *
 * With CONCLAVE_LOOP_TURNS, the simulators of one NODE.so take turns at long
 * upcalls. One endless loop decides a step's check, so it should not have to
 * share the CPUs with the same loop in other tests.
 */
#ifndef CONCLAVE_SIM_LONG_UPCALL_H
#define CONCLAVE_SIM_LONG_UPCALL_H

struct host;

/* Reads the variables. */
void long_upcall_init(void);
bool long_upcall_wants_notices(void);

/* A signal handler may call these two. `frames` are return addresses. */
void long_upcall_notify(const struct host *host, void *const *frames,
                        int count);
void long_upcall_take_turn(const struct host *host);

/* Called after every upcall. It withdraws the notices and ends the turn. */
void long_upcall_end(void);

#endif
