/*
 * waits.h - what each coroutine of a node waits for, and at which line.
 */
#ifndef CONCLAVE_SIM_WAITS_H
#define CONCLAVE_SIM_WAITS_H

#include <stddef.h>

struct host;

/*
 * Writes one line per coroutine, with a marker (places.h) for its calls in
 * lab code. Call it as the node, inside guest_run.
 */
void waits_describe(struct host *host, char *text, size_t size_bytes);

#endif
