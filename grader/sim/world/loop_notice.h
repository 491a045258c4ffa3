/*
 * loop_notice.h - tells `make learn` that a node may be in an endless loop,
 * long before report.h ends the node.
 *
 * The variable CONCLAVE_LOOP_FD names a non-blocking pipe, which all simulators
 * of a check share. Each notice is one line:
 *
 *     PID NODE OFFSET,OFFSET,... NODE.so   a call stack, innermost first
 *     PID                                  the upcall has returned after all
 *
 * A notice changes nothing in the run. learn/_loops.py reads the lines.
 */
#ifndef CONCLAVE_SIM_LOOP_NOTICE_H
#define CONCLAVE_SIM_LOOP_NOTICE_H

#include <stdbool.h>

struct host;

/* Reads the variable. Without it, no notice is wanted. */
void loop_notice_init(void);
bool loop_notice_is_wanted(void);

/* `frames` are return addresses. A signal handler may call this. */
void loop_notice_send(const struct host *host, void *const *frames, int count);

/* Withdraws the notices about the upcall that has just ended, if there are any. */
void loop_notice_withdraw(void);

#endif
