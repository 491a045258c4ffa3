/*
 * process_calls.h - what a simulated node's process may ask of the system: to
 * take turns, memory, and to print. It is the node's libc that asks, which is
 * the simulator's, so this is a list of what is allowed.
 *
 *     process_shut();       // nothing that the world has open, few limits
 *     process_bar(true);    // before the node's code is loaded
 *     ...
 *     process_bar(false);   // once it is: opens no file any more
 *
 * A call that is not on the list never runs. If it is an attempt to leave the
 * simulator (call_names.c), it stops the node, and report.c says which one and
 * where. Any other call fails with ENOSYS, as on an older kernel, so that a newer
 * libc can try calls that this list does not know, and do without them.
 * Where the system cannot filter, or a sanitizer needs more, this does nothing.
 */
#ifndef CONCLAVE_SIM_TENANT_CALLS_H
#define CONCLAVE_SIM_TENANT_CALLS_H

/* Closes what was open but for what nodes print to, and sets limits. */
void process_shut(void);

/* Filters the calls of this process from here on. */
void process_bar(bool may_load);

#endif
