/*
 * shim.h - what a loaded copy of a node calls instead of libc.
 *
 * A node's shared object is linked with shim.o, which defines malloc, rand,
 * time, exit and their kin for it alone (hidden, so nobody else is affected)
 * and passes them on to the functions below. The simulator's program offers
 * these to all copies; it knows which node is running.
 *
 *     lab code --malloc()--> shim.o in the copy --sim_alloc()--> simulator
 */
#ifndef CONCLAVE_SIM_SHIM_H
#define CONCLAVE_SIM_SHIM_H

#include <stddef.h>
#include <stdint.h>

/* Heap memory that goes when the node does. Fresh bytes hold a pattern. */
void *sim_alloc(size_t size_bytes);
void *sim_alloc_zeroed(size_t count, size_t size_bytes);
void *sim_resize(void *block, size_t size_bytes);
void sim_free(void *block);

/* The number of blocks that the node holds. Nodes use the second name. */
size_t sim_heap_blocks(void);
size_t app_heap_blocks(void);

/* The most that the node's heap has held. Nodes use the second name. */
size_t sim_heap_peak_bytes(void);
size_t app_heap_peak_bytes(void);

/* Whole pages, for stacks; they go when the node does, too. */
void *sim_map(size_t size_bytes);
int sim_guard(void *base, size_t size_bytes);
int sim_unmap(void *base, size_t size_bytes);

/* Chance and time of the world, in place of the machine's. */
uint64_t sim_random(const char *called);
int64_t sim_wall_us(const char *called);
uint64_t sim_monotonic_us(const char *called);

/* The node ends itself. `how` says it: "called exit(0)". report.h explains
 * `defect`, which may be NULL. */
[[noreturn]]
void sim_end(const char *defect, const char *how);

/* The same for abort() and failed assertions, which count as crashes. */
[[noreturn]]
void sim_abort(const char *defect, const char *how);

#endif
