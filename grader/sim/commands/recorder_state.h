/*
 * recorder_state.h - what the two halves of the recorder share. recorder.c
 * records steps and the nodes' state, and recorder_probes.c records lab code.
 */
#ifndef CONCLAVE_SIM_RECORDER_STATE_H
#define CONCLAVE_SIM_RECORDER_STATE_H

#include "../world/inside.h"
#include "recorder.h"
#include "writers.h"

#define MAX_WAIT_FRAMES 16  /* of lab code, innermost first */
#define MAX_WAITERS     256 /* of one node; others are not followed */
#define MAX_NAME_BYTES  24
#define CALL_COUNTERS   (2 * MAX_NODES) /* of one function; see recorder.h */

struct local {
    int32_t offset; /* from the frame pointer */
    uint32_t size;
    bool is_parameter;
};

struct function {
    uint32_t from, to;
    const struct local *locals;
    size_t local_count;
    size_t counter; /* the function that its calls are counted for */
};

/* A coroutine that has run lab code. */
struct waiter {
    const void *coroutine; /* NULL: this slot is free */
    uint64_t number;       /* unique in the run */
    char name[MAX_NAME_BYTES];
    uint32_t step;                 /* in which it last ran lab code */
    uint32_t pcs[MAX_WAIT_FRAMES]; /* where it waits */
    size_t depth;                  /* 0: it does not wait in lab code */
    bool is_changed;               /* since it was last recorded */
};

extern struct recorder {
    struct host *host;      /* whose step is being recorded; NULL: none */
    struct record *step;    /* that step's record */
    uint32_t number;        /* of that step, from 1 */
    uint32_t started;       /* the step that started this incarnation */
    bool is_detailed;       /* the step is recorded in detail */
    uint64_t skip;          /* probes at its start that are not */
    uintptr_t base;         /* of the node's image */
    struct waiter *waiters; /* of the node: MAX_WAITERS */
    uint32_t *calls;        /* the node's counter of the first function */

    const struct code *submission;  /* nodes with other code are left out */
    uint32_t code_from, code_bytes; /* the functions lie in this range */
    const struct function **code;   /* by address, minus code_from */
    struct line_steps *lines;       /* the same */
    uint32_t mark;                  /* see struct line_steps */
} recorder;

struct record *recorder_put(struct record record);
void recorder_put_with_writer(struct record record, struct writer writer);
void recorder_put_text(const void *text, size_t len);

/* Ends the run, because it would take too much time or memory. */
[[noreturn]]
void recorder_give_up(void);

/* The writer of some bytes, if it belongs to this incarnation. */
struct writer recorder_writer(const void *at, size_t len, uint32_t started);

/* Call when the step's code has run, before the state is read. */
void recorder_probes_end(void);

#endif
