/*
 * lin_cut.c - see lin_cut.h.
 */
#include "lin_cut.h"

#include <stdlib.h>

#include "../net/alloc.h"

#define FIRST_MARGIN 48 /* items at the end of an order that are not fixed */
#define MARGIN_RISE  16 /* its factor after fixing has ruled out an order */
#define MAX_STRIDE   16 /* replies that a search adds, per item of the margin */

static size_t place_of(const struct cut *cut, const struct search_item *item)
{
    return (size_t)(item->op - cut->lin->ops);
}

uint32_t cut_collect(const struct cut *cut, uint32_t last,
                     struct search_item *items)
{
    uint32_t count = 0;

    for (uint32_t i = cut->first_free; i < cut->whole.count; i++) {
        struct search_item item = cut->whole.items[i];

        if (item.call_us > cut->replies[last].return_us)
            break;
        if (cut->is_fixed[place_of(cut, &item)])
            continue;
        if (cut->ranks[place_of(cut, &item)] > last) {
            if (op_only_looks(item.op))
                continue;
            item.return_us = LIN_NEVER;
        }
        items[count++] = item;
    }
    return count;
}

void cut_apply(const struct cut *cut, const struct search_item *item,
               struct key_state *states)
{
    for (uint32_t i = 0; i < item->op->step_count; i++) {
        const struct step *step = &item->op->steps[i];
        struct key_state *state = &states[cut->whole.slots[step->key]];
        struct key_state before = *state;

        step_apply(cut->whole.values, step, item->return_us == LIN_NEVER, true,
                   &before, state);
    }
}

/* Stops at an item whose reply has yet to be checked. */
static void fix_beginning(struct cut *cut, uint64_t margin)
{
    while (cut->fixed + margin < cut->order_count) {
        const struct search_item *item = &cut->order[cut->fixed];

        if (item->return_us != item->op->return_us)
            break;
        cut_apply(cut, item, cut->states);
        cut->is_fixed[place_of(cut, item)] = true;
        cut->fixed++;
    }
    while (cut->first_free < cut->whole.count &&
           cut->is_fixed[place_of(cut, &cut->whole.items[cut->first_free])])
        cut->first_free++;
}

static void fix_nothing(struct cut *cut)
{
    cut->fixed = cut->first_free = 0;
    memset(cut->is_fixed, 0, cut->lin->op_count * sizeof(*cut->is_fixed));
    memset(cut->states, 0, cut->whole.slot_count * sizeof(*cut->states));
}

/* An order that is found replaces the part of the last one that is not fixed. */
static enum lin_verdict search_up_to(struct cut *cut, uint32_t last)
{
    struct search_task task = cut->whole;
    struct search_result result;

    task.items = cut->tried;
    task.count = cut_collect(cut, last, cut->tried);
    task.states = cut->states;
    lin_search(cut->lin, &task, &result);
    if (result.verdict == LIN_GOOD) {
        cut->order_count = cut->fixed;
        for (uint32_t i = 0; i < result.order_count; i++)
            cut->order[cut->order_count++] = cut->tried[result.order[i]];
        cut->good = last + 1;
        cut->is_explained = true;
    }
    free(result.order);
    return result.verdict;
}

/* Advances `good` to the first reply that the fixed beginning cannot explain. */
static void advance(struct cut *cut, uint64_t margin)
{
    uint64_t max_stride = MAX_STRIDE * margin + cut->whole.slot_count;
    uint32_t bad = cut->reply_count - 1;
    uint64_t stride = 0;

    fix_beginning(cut, margin);
    while (cut->good < bad) {
        uint32_t half = (bad - cut->good) / 2;
        uint32_t last = cut->good + (stride < half ? (uint32_t)stride : half);
        enum lin_verdict verdict = search_up_to(cut, last);

        if (verdict == LIN_UNKNOWN && cut->fixed == 0) {
            cut->good = last + 1;
            cut->is_explained = false;
        } else if (verdict != LIN_GOOD) {
            bad = last;
        }
        if (stride < max_stride)
            stride = 2 * stride + 1;
        fix_beginning(cut, margin);
    }
}

/* Whether the reply after the good ones is wrong whatever the order before it. */
static bool is_confirmed(struct cut *cut, uint64_t margin)
{
    if (cut->fixed == 0 || cut->good == cut->reply_count - 1)
        return true;
    fix_nothing(cut);
    if (search_up_to(cut, cut->good) != LIN_BAD)
        return false;
    fix_beginning(cut, margin);
    return true;
}

static int by_reply(const void *a, const void *b)
{
    const struct search_item *x = a;
    const struct search_item *y = b;

    if (x->return_us != y->return_us)
        return x->return_us < y->return_us ? -1 : 1;
    return x->op->number < y->op->number ? -1 : x->op->number > y->op->number;
}

static void rank_replies(struct cut *cut)
{
    for (uint32_t i = 0; i < cut->whole.count; i++) {
        const struct search_item *item = &cut->whole.items[i];

        cut->ranks[place_of(cut, item)] = UINT32_MAX;
        if (item->return_us != LIN_NEVER)
            cut->replies[cut->reply_count++] = *item;
    }
    qsort(cut->replies, cut->reply_count, sizeof(*cut->replies), by_reply);
    for (uint32_t i = 0; i < cut->reply_count; i++)
        cut->ranks[place_of(cut, &cut->replies[i])] = i;
}

/* The longest order of the failed search explains the first replies. */
static void start_with(struct cut *cut, const struct search_result *verdict)
{
    bool *is_ordered = alloc_new(cut->lin->op_count * sizeof(*is_ordered));

    for (uint32_t i = 0; i < verdict->order_count; i++) {
        cut->order[i] = cut->whole.items[verdict->order[i]];
        is_ordered[place_of(cut, &cut->order[i])] = true;
    }
    cut->order_count = verdict->order_count;
    cut->is_explained = true;
    while (cut->good < cut->reply_count - 1 &&
           is_ordered[place_of(cut, &cut->replies[cut->good])])
        cut->good++;
    free(is_ordered);
}

void cut_find(struct cut *cut, struct lin *lin, const struct search_task *whole,
              const struct search_result *verdict)
{
    size_t items_bytes = whole->count * sizeof(struct search_item);
    uint64_t margin = FIRST_MARGIN;

    *cut = (struct cut){
        .lin = lin,
        .whole = *whole,
        .replies = alloc_new(items_bytes),
        .ranks = alloc_new(lin->op_count * sizeof(*cut->ranks)),
        .order = alloc_new(items_bytes),
        .is_fixed = alloc_new(lin->op_count * sizeof(*cut->is_fixed)),
        .states = alloc_new(whole->slot_count * sizeof(*cut->states)),
        .tried = alloc_new(items_bytes),
    };
    rank_replies(cut);
    start_with(cut, verdict);
    advance(cut, margin);
    while (!is_confirmed(cut, margin)) {
        margin *= MARGIN_RISE;
        advance(cut, margin);
    }
    fix_beginning(cut, FIRST_MARGIN);
}

void cut_free(struct cut *cut)
{
    free(cut->replies);
    free(cut->ranks);
    free(cut->order);
    free(cut->is_fixed);
    free(cut->states);
    free(cut->tried);
}
