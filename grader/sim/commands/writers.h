/*
 * writers.h - remembers the last write of each byte of the nodes' memory, for
 * recorder.c.
 */
#ifndef CONCLAVE_SIM_WRITERS_H
#define CONCLAVE_SIM_WRITERS_H

#include <stddef.h>
#include <stdint.h>

#define WRITER_HIDDEN UINT32_MAX /* the order of a write that no probe saw */

struct writer {
    uint32_t step;   /* 0: not known */
    uint32_t pc;     /* 0: code without probes */
    uint32_t caller; /* of that function; 0: code without probes */
    uint32_t order;  /* the number of its probe within the step */
};

/* The bytes now hold what `writer` wrote. False: the table is full. */
bool writers_note(const void *at, size_t len, struct writer writer);

void writers_forget(const void *at, size_t len);

/* realloc has copied a block. False: the table is full. */
bool writers_move(const void *to, uintptr_t from, size_t len);

/* The latest writer of some bytes. It is not known if code without probes has
 * changed one of the bytes since. */
struct writer writers_find(const void *at, size_t len);

#endif
