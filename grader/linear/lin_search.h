/*
 * lin_search.h - looks for an order of operations that explains their answers.
 *
 * The search takes operations one after the other, each at a moment that its
 * call and return allow, and goes back where it cannot go on (Wing and Gong,
 * 1993), never twice into the same configuration, which is the set of
 * operations taken and the state they lead to (Lowe, 2017). Choices that need
 * not be tried are left out: lin_choices.h.
 */
#ifndef CONCLAVE_LIN_SEARCH_H
#define CONCLAVE_LIN_SEARCH_H

#include <stdint.h>

#include "lin.h"
#include "lin_model.h"

/* An operation: steps that happen at one moment. */
struct lin_op {
    int client;          /* who asked */
    uint64_t call_us;    /* when */
    uint64_t return_us;  /* LIN_NEVER: it may happen later, or never */
    struct step *steps;  /* in order */
    uint32_t step_count; /* at least 1 */
    uint32_t number;     /* its place in the history, as added */
    char *request;       /* for people: SET x 4 */
    char *reply;         /* the same: OK; NULL if there is none */
};

/* Whether it is known to have written nothing. */
static inline bool op_only_looks(const struct lin_op *op)
{
    for (uint32_t i = 0; i < op->step_count; i++) {
        if (op->return_us == LIN_NEVER || !step_only_looks(&op->steps[i]))
            return false;
    }
    return true;
}

/* An operation as the search is to see it. */
struct search_item {
    const struct lin_op *op; /* what was done */
    uint64_t call_us;        /* when it was asked */
    uint64_t return_us;      /* LIN_NEVER: optional, its answer unknown */
};

/* What to search, and how. */
struct search_task {
    struct values *values;          /* of the history */
    const uint32_t *slots;          /* by key: its place in the state */
    uint32_t slot_count;            /* places, all used by the items */
    const struct key_state *states; /* by slot, at first; NULL: absent */
    struct search_item *items;      /* to put in order */
    uint32_t count;                 /* of them */
    uint64_t steps_max;             /* when to give up */
};

/* What the search found. */
struct search_result {
    enum lin_verdict verdict; /* whether there is an order */
    uint64_t steps;           /* made */
    uint64_t remembered;      /* configurations */
    uint32_t *order;          /* the longest order found: items; owned */
    uint32_t order_count;     /* operations in `order` */
};

/* Searches. The items are put in order of their calls. */
void search_run(const struct search_task *task, struct search_result *result);

#endif
