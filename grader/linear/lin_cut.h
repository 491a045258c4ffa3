/*
 * lin_cut.h - finds the first reply of a history that no order explains.
 *
 * Replies are numbered in order of time. The history "up to a reply" has the
 * operations that were called by then; a write whose reply comes later is
 * optional, and such a read is left out.
 *
 * A search of the whole history for each guess would take too long. So the
 * beginning of an order that explains the replies so far is fixed, and only the
 * rest is searched, from the state after that beginning. Fixing can rule out an
 * order that exists, so one search of everything confirms the result.
 */
#ifndef CONCLAVE_LIN_CUT_H
#define CONCLAVE_LIN_CUT_H

#include "lin_history.h"

struct cut {
    struct lin *lin;
    struct search_task whole;    /* its items are in order of calls */
    struct search_item *replies; /* the answered items, in order of time */
    uint32_t reply_count;        /* of them */
    uint32_t *ranks;             /* by place in lin->ops: among the replies */
    uint32_t good;               /* replies before the first wrong one */
    struct search_item *order;   /* an order that explains those */
    uint32_t order_count;        /* items in it */
    bool is_explained;           /* false: a search for that order gave up */
    uint32_t fixed;              /* items at the order's beginning */
    bool *is_fixed;              /* by place in lin->ops */
    uint32_t first_free;         /* all items before this one are fixed */
    struct key_state *states;    /* by slot: after the fixed items */
    struct search_item *tried;   /* the items of one search */
};

/* `verdict` is the result of the search that found no order for `whole`. */
void cut_find(struct cut *cut, struct lin *lin, const struct search_task *whole,
              const struct search_result *verdict);
void cut_free(struct cut *cut);

/* Writes the items that are not fixed, up to and including reply number `last`.
 * Returns how many there are. */
uint32_t cut_collect(const struct cut *cut, uint32_t last,
                     struct search_item *items);

/* Executes an item of an order. */
void cut_apply(const struct cut *cut, const struct search_item *item,
               struct key_state *states);

#endif
