/*
 * lin_blame.c - the few operations that show why a history is not linearizable.
 *
 * lin_cut.h gives the first wrong reply, and an order of the operations before
 * it. From the end of that order, replies are left out in ever smaller portions,
 * as long as no order is found for the rest: a read goes altogether, and a write
 * becomes optional. The replies that remain are blamed, and so are the writes of
 * the values that they read and of the value that the wrong one should have seen.
 */
#include <stdlib.h>
#include <string.h>

#include "../net/alloc.h"
#include "lin_cut.h"

#define TRIAL_STEPS 20000  /* of a search that leaves out replies */
#define ALL_STEPS   400000 /* of all of them together */
#define NOWHERE     UINT32_MAX

struct blame {
    struct cut cut;
    const struct lin_op *wrong;
    bool *is_blamed;           /* by place in lin->ops */
    struct search_item *items; /* those that are not fixed */
    uint32_t count;            /* of them */
    uint64_t steps;            /* made so far */
};

static bool *blamed(const struct blame *blame, const struct lin_op *op)
{
    return &blame->is_blamed[op - blame->cut.lin->ops];
}

/* ---- The replies that are needed --------------------------------------- */

/* Whether a short search explains the blamed replies. With many optional writes,
 * an order is soon found if there is one, but to rule it out takes long. */
static bool finds_order(struct blame *blame)
{
    struct search_task task = blame->cut.whole;
    struct search_result result;

    task.items = blame->cut.tried;
    task.count = 0;
    task.states = blame->cut.states;
    if (task.steps_max > TRIAL_STEPS)
        task.steps_max = TRIAL_STEPS;
    for (uint32_t i = 0; i < blame->count; i++) {
        struct search_item item = blame->items[i];

        if (!*blamed(blame, item.op)) {
            if (op_only_looks(item.op))
                continue;
            item.return_us = LIN_NEVER;
        }
        task.items[task.count++] = item;
    }
    lin_search(blame->cut.lin, &task, &result);
    blame->steps += result.steps + task.count;
    free(result.order);
    return result.verdict == LIN_GOOD;
}

/* Leaves out the replies of reads or of writes, `size` at a time. */
static void leave_out(struct blame *blame, bool **kept, bool of_reads,
                      uint32_t size)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < blame->count; i++) {
        const struct lin_op *op = blame->items[i].op;

        if (*blamed(blame, op) && op != blame->wrong &&
            op_only_looks(op) == of_reads)
            kept[count++] = blamed(blame, op);
    }
    for (uint32_t at = 0; at < count && blame->steps < ALL_STEPS; at += size) {
        uint32_t end = at + size < count ? at + size : count;

        for (uint32_t i = at; i < end; i++)
            *kept[i] = false;
        if (!finds_order(blame))
            continue;
        for (uint32_t i = at; i < end; i++)
            *kept[i] = true;
    }
}

static void blame_replies(struct blame *blame)
{
    bool **kept = alloc_new(blame->count * sizeof(*kept));

    for (uint32_t i = 0; i < blame->count; i++)
        *blamed(blame, blame->items[i].op) = blame->items[i].return_us !=
                                             LIN_NEVER;
    /* Reads go first, while no write is optional and searches are short. */
    for (uint32_t size = (blame->count + 1) / 2; size > 0; size /= 2)
        leave_out(blame, kept, true, size);
    for (uint32_t size = (blame->count + 1) / 2; size > 0; size /= 2)
        leave_out(blame, kept, false, size);
    free(kept);
}

/* ---- The value that the wrong reply should have seen -------------------- */

static bool touches(const struct lin_op *op, uint32_t key)
{
    for (uint32_t i = 0; i < op->step_count; i++)
        if (op->steps[i].key == key)
            return true;
    return false;
}

/* Whether a write of this key overlaps the wrong operation. */
static bool is_contested(const struct blame *blame, uint32_t key)
{
    for (uint32_t i = 0; i < blame->count; i++) {
        const struct lin_op *op = blame->items[i].op;

        if (op != blame->wrong && op->return_us >= blame->wrong->call_us &&
            !op_only_looks(op) && touches(op, key))
            return true;
    }
    return false;
}

/* The first step whose reply does not fit these states, or NULL. One that an
 * overlapping write may explain yields to one that none can. `found` gets the
 * state of its key. */
static const struct step *first_misfit(const struct blame *blame,
                                       const struct key_state *states,
                                       struct key_state *found)
{
    const struct search_task *task = &blame->cut.whole;
    const struct lin_op *op = blame->wrong;
    struct key_state *after = alloc_new(op->step_count * sizeof(*after));
    const struct step *misfit = NULL;
    bool is_certain = false;

    for (uint32_t i = 0; i < op->step_count && !is_certain; i++) {
        const struct step *step = &op->steps[i];
        struct key_state state = states[task->slots[step->key]];

        for (uint32_t earlier = 0; earlier < i; earlier++)
            if (op->steps[earlier].key == step->key)
                state = after[earlier];
        if (step_apply(task->values, step, false, true, &state, &after[i]))
            continue;
        is_certain = !is_contested(blame, step->key);
        if (misfit == NULL || is_certain) {
            misfit = step;
            *found = state;
        }
    }
    free(after);
    return misfit;
}

/* Whether a read has seen a value that this operation sets. */
static bool has_seen(const struct lin_op *read, const struct lin_op *write)
{
    for (uint32_t a = 0; a < read->step_count; a++) {
        for (uint32_t b = 0; b < write->step_count; b++) {
            const struct step *got = &read->steps[a];
            const struct step *put = &write->steps[b];

            if ((got->kind == STEP_GET || got->kind == STEP_GETM) &&
                put->kind == STEP_SET && got->key == put->key &&
                got->seen_value == put->value)
                return true;
        }
    }
    return false;
}

/* The first place in the order that is after the blamed and the seen writes,
 * and at which the wrong one can take effect. */
static uint32_t first_place(const struct blame *blame)
{
    const struct cut *cut = &blame->cut;
    uint32_t place = cut->order_count;

    while (place > 0 && !*blamed(blame, cut->order[place - 1].op) &&
           !has_seen(blame->wrong, cut->order[place - 1].op) &&
           cut->order[place - 1].return_us >= blame->wrong->call_us)
        place--;
    return place;
}

/* Finds the first place at which the wrong reply does not fit the order, and
 * returns it. A reply that fits only spoils the replies after it in the order. */
static uint32_t find_misfit(const struct blame *blame, const struct step **step,
                            struct key_state *found)
{
    const struct cut *cut = &blame->cut;
    struct key_state *states = alloc_new(cut->whole.slot_count *
                                         sizeof(*states));
    uint32_t first = first_place(blame);
    uint32_t place = 0;

    *step = NULL;
    for (; cut->is_explained; place++) {
        bool is_last = place == cut->order_count ||
                       cut->order[place].op == blame->wrong;

        if (place >= first || is_last)
            *step = first_misfit(blame, states, found);
        if (*step != NULL || is_last)
            break;
        cut_apply(cut, &cut->order[place], states);
    }
    free(states);
    return *step != NULL ? place : cut->order_count;
}

/* ---- The writes behind the values -------------------------------------- */

/* The place of the last write before `end` that gave a key this value, or
 * NOWHERE. */
static uint32_t writer_of(const struct cut *cut, uint32_t key, uint32_t value,
                          uint32_t end)
{
    struct key_state *states = alloc_new(cut->whole.slot_count *
                                         sizeof(*states));
    const struct key_state *state = &states[cut->whole.slots[key]];
    uint32_t writer = NOWHERE;

    for (uint32_t place = 0; place < end; place++) {
        struct key_state before = *state;

        if (op_only_looks(cut->order[place].op))
            continue;
        cut_apply(cut, &cut->order[place], states);
        if (state->value == value && state->version != before.version)
            writer = place;
    }
    free(states);
    return writer;
}

/* The order of two writes that overlap shows only in an operation after both. */
static void blame_witness(struct blame *blame, uint32_t key, uint32_t older,
                          uint32_t newer, uint32_t end)
{
    const struct search_item *order = blame->cut.order;

    if (older == NOWHERE || newer == NOWHERE || older >= newer ||
        older >= blame->cut.fixed ||
        order[older].return_us < order[newer].call_us)
        return;
    for (uint32_t place = end - 1; place > newer; place--) {
        if (touches(order[place].op, key)) {
            *blamed(blame, order[place].op) = true;
            return;
        }
    }
}

static uint32_t blame_writer(struct blame *blame, uint32_t key, uint32_t value,
                             uint32_t end)
{
    uint32_t writer = writer_of(&blame->cut, key, value, end);

    if (writer != NOWHERE)
        *blamed(blame, blame->cut.order[writer].op) = true;
    return writer;
}

/* Blames the write that a read of the key has seen, and returns its place. */
static uint32_t blame_source(struct blame *blame, const struct lin_op *op,
                             uint32_t key, uint32_t end)
{
    for (uint32_t i = 0; i < op->step_count; i++) {
        const struct step *step = &op->steps[i];

        if (step->key == key &&
            (step->kind == STEP_GET || step->kind == STEP_GETM))
            return blame_writer(blame, key, step->seen_value, end);
    }
    return NOWHERE;
}

/* A read of several keys may have seen a part of a write of several. */
static void blame_torn_write(struct blame *blame, uint32_t key)
{
    for (uint32_t i = blame->count; i-- > 0;) {
        const struct lin_op *op = blame->items[i].op;

        if (op->step_count > 1 && touches(op, key) &&
            has_seen(blame->wrong, op)) {
            *blamed(blame, op) = true;
            return;
        }
    }
}

static void blame_writes(struct blame *blame, uint32_t key, uint32_t value,
                         uint32_t end)
{
    const struct cut *cut = &blame->cut;

    for (uint32_t place = cut->fixed; place < cut->order_count; place++)
        if (*blamed(blame, cut->order[place].op))
            blame_source(blame, cut->order[place].op, key, place);
    uint32_t seen = blame_source(blame, blame->wrong, key, cut->order_count);

    blame_witness(blame, key, seen, blame_writer(blame, key, value, end), end);
    blame_torn_write(blame, key);
}

/* ---- The result --------------------------------------------------------- */

/* Overlapping appends or increments can hide a lost one for many replies. The
 * first culprit shows where that began, and the last ones show how it ended. */
static void add_culprit(struct lin_violation *violation,
                        const struct search_item *item)
{
    struct search_item *second = &violation->culprits[1];

    if (violation->count == MAX_BLAMED)
        memmove(second, second + 1, (--violation->count - 1) * sizeof(*second));
    violation->culprits[violation->count++] = *item;
}

static void list_culprits(struct blame *blame, struct lin_violation *violation)
{
    const struct cut *cut = &blame->cut;
    uint64_t end_us = blame->wrong->return_us;

    *blamed(blame, blame->wrong) = false;
    for (uint32_t place = 0; place < cut->order_count; place++) {
        struct search_item item = cut->order[place];

        if (item.return_us > end_us)
            item.return_us = LIN_NEVER;
        if (*blamed(blame, item.op))
            add_culprit(violation, &item);
        *blamed(blame, item.op) = false;
    }
    /* Those that are not in the order. */
    for (uint32_t i = 0; i < blame->count; i++)
        if (*blamed(blame, blame->items[i].op))
            add_culprit(violation, &blame->items[i]);
    add_culprit(violation, &cut->replies[cut->good]);
}

void blame_find(struct lin *lin, const struct search_task *task,
                const struct search_result *verdict)
{
    struct lin_violation *violation = &lin->violation;
    struct blame blame = {
        .is_blamed = alloc_new(lin->op_count * sizeof(*blame.is_blamed)),
        .items = alloc_new(task->count * sizeof(*blame.items))};
    const struct step *misfit;
    struct key_state state;

    cut_find(&blame.cut, lin, task, verdict);
    blame.wrong = blame.cut.replies[blame.cut.good].op;
    blame.count = cut_collect(&blame.cut, blame.cut.good, blame.items);
    blame_replies(&blame);
    uint32_t end = find_misfit(&blame, &misfit, &state);
    const struct value *key =
        &lin->keys.all[(misfit != NULL ? misfit : blame.wrong->steps)->key];

    violation->key = (struct lin_word){key->bytes, key->len_bytes, LIN_TEXT};
    violation->total = task->count;
    violation->key_count = task->slot_count;
    if (misfit != NULL) {
        blame_writes(&blame, misfit->key, state.value, end);
        violation->state = text_of_state(lin, misfit, &state);
    }
    list_culprits(&blame, violation);
    if (lin->padding != '\0')
        text_add_lengths(lin);
    cut_free(&blame.cut);
    free(blame.items);
    free(blame.is_blamed);
}
