/*
 * overwrite.h - optional: a few cells that clients overwrite at any node. You
 * design how the nodes agree on the write that each cell shows.
 *
 * None of these functions suspends.
 */
#ifndef CONCLAVE_OVERWRITE_H
#define CONCLAVE_OVERWRITE_H

#include <stdint.h>

#define OVERWRITE_CELLS 8

/* May add messages and start coroutines. It is called once, right after
 * gossip_start and before any other function here. */
void overwrite_start(void);

/* A client writes one value to some cells. `chosen` has the bit 1 << cell for
 * each of them, and is not 0. */
void overwrite_put(uint32_t chosen, int64_t value);

/* Returns the value that this node shows in a cell, or 0 if it knows no write
 * to it. The cells are numbered from 0. */
int64_t overwrite_get(int cell);

#endif
