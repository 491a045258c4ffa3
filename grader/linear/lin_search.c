/*
 * lin_search.c - depth first, with memory: the loop is search_run. See
 * lin_search.h.
 */
#include "lin_search.h"

#include <stdlib.h>

#include "../net/alloc.h"
#include "lin_ahead.h"
#include "lin_choices.h"
#include "lin_needs.h"
#include "lin_visits.h"

#define REMEMBERED_MAX (1u << 22) /* configurations: 128 MB of table */

/* A configuration to come back to. */
struct point {
    uint32_t trail;   /* operations taken before it was entered */
    uint32_t first;   /* its choices, on the stack of them: the first, */
    uint32_t next;    /* and the next to be tried */
    struct last last; /* how it was reached */
};

struct search {
    struct config config;        /* what was taken, and the store after it */
    struct choices choices;      /* of all points */
    struct visits visits;        /* configurations that were entered */
    struct point *points;        /* from the first configuration to this one */
    uint32_t depth;              /* points that are entered */
    uint32_t room;               /* points that `points` has room for */
    struct search_result result; /* what was found so far */
    uint32_t left_least;         /* operations left on the longest order */
    bool is_longest;             /* this order is it, and not noted yet */
};

static void begin(struct search *search, const struct search_task *task);
static void enter(struct search *search, uint32_t trail, struct last last);
static void go_back(struct search *search);
static void end(struct search *search, struct search_result *result);

void search_run(const struct search_task *task, struct search_result *result)
{
    struct search search;

    begin(&search, task);
    while (search.config.left > 0 && search.depth > 0 &&
           search.result.steps < task->steps_max &&
           search.visits.count < REMEMBERED_MAX) {
        struct point *point = &search.points[search.depth - 1];
        uint32_t trail = search.config.trail_count;
        struct last last = point->last;

        search.result.steps++;
        if (point->next == search.choices.count)
            go_back(&search);
        else if (choices_take(&search.config, search.choices.ops[point->next++],
                              &last))
            enter(&search, trail, last);
    }
    if (search.config.left == 0)
        search.result.verdict = LIN_GOOD; /* all of them are in order */
    else if (search.depth == 0)
        search.result.verdict = LIN_BAD; /* all orders were tried */
    end(&search, result);
}

/* An operation was taken, behind so many others: goes on from here, unless the
 * search has been here before. */
static void enter(struct search *search, uint32_t trail, struct last last)
{
    struct config *config = &search->config;

    if (!choices_take_idle(config, &last, &search->result.steps) ||
        !visits_add(&search->visits, choices_hash(config, &last))) {
        config_undo(config, trail);
        return;
    }
    ALLOC_GROW(search->points, search->depth + 1, search->room);
    search->points[search->depth++] = (struct point){
        .trail = trail,
        .first = search->choices.count,
        .next = search->choices.count,
        .last = last};
    choices_add(&search->choices, config);
    if (config->left < search->left_least) {
        search->left_least = config->left;
        search->is_longest = true;
    }
}

/* Keeps the longest order, for the explanation. */
static void note_order(struct search *search)
{
    const struct config *config = &search->config;

    if (!search->is_longest)
        return;
    search->is_longest = false;
    search->result.order_count = config->trail_count;
    for (uint32_t i = 0; i < config->trail_count; i++)
        search->result.order[i] = config->trail[i].op;
}

/* All choices were tried: back to the point before. */
static void go_back(struct search *search)
{
    const struct point *point = &search->points[--search->depth];

    note_order(search);
    config_undo(&search->config, point->trail);
    search->choices.count = point->first;
}

static int by_call(const void *a, const void *b)
{
    const struct search_item *x = a;
    const struct search_item *y = b;

    if (x->call_us != y->call_us)
        return x->call_us < y->call_us ? -1 : 1;
    return x->op->number < y->op->number ? -1 : x->op->number > y->op->number;
}

static void begin(struct search *search, const struct search_task *task)
{
    qsort(task->items, task->count, sizeof(*task->items), by_call);
    *search = (struct search){.room = 64, .left_least = UINT32_MAX};
    search->result.verdict = LIN_UNKNOWN;
    search->result.order = alloc_new(task->count * sizeof(uint32_t) + 1);
    search->points = alloc_new(search->room * sizeof(*search->points));
    config_init(&search->config, task);
    ahead_init(&search->config);
    needs_init(&search->config);
    choices_init(&search->choices, task->count);
    visits_init(&search->visits);
    enter(search, 0, (struct last){.optional = NOBODY});
}

static void end(struct search *search, struct search_result *result)
{
    search->result.remembered = search->visits.count;
    note_order(search);
    *result = search->result;
    config_free(&search->config);
    choices_free(&search->choices);
    visits_free(&search->visits);
    free(search->points);
}
