/*
 * lin.c - takes a history apart and has each part searched. See lin.h.
 *
 * Operations on different keys do not disturb each other, so a history is
 * linearizable if and only if its part for each key is (Herlihy and Wing, 1990:
 * linearizability is local). Keys that one operation touches together, by an
 * MGET or a MULTI, are one object; so keys are put into groups, and each group
 * is searched alone.
 */
#include "lin.h"

#include <stdlib.h>
#include <string.h>

#include "../net/alloc.h"
#include "lin_history.h"

/* ---- the history ----------------------------------------------------------*/

struct lin *lin_new(void)
{
    struct lin *lin = alloc_new(sizeof(*lin));

    values_init(&lin->values);
    values_init(&lin->keys);
    return lin;
}

void lin_free(struct lin *lin)
{
    if (lin == NULL)
        return;
    for (uint32_t i = 0; i < lin->op_count; i++) {
        free(lin->ops[i].steps);
        free(lin->ops[i].request);
        free(lin->ops[i].reply);
    }
    values_free(&lin->values);
    values_free(&lin->keys);
    free(lin->groups);
    free(lin->slots);
    free(lin->ops);
    free(lin->violation.state);
    free(lin);
}

void lin_hide_padding(struct lin *lin, char padding)
{
    lin->padding = padding;
}

uint32_t lin_key(struct lin *lin, const struct lin_word *word)
{
    uint32_t key = values_text(&lin->keys, word->bytes, word->len_bytes);

    if (key >= lin->key_room) {
        uint32_t room = key * 2 + 16;

        lin->groups = alloc_resize(lin->groups, room * sizeof(*lin->groups));
        lin->slots = alloc_resize(lin->slots, room * sizeof(*lin->slots));
        for (uint32_t i = lin->key_room; i < room; i++)
            lin->groups[i] = i;
        lin->key_room = room;
    }
    return key;
}

static uint32_t group_of(struct lin *lin, uint32_t key)
{
    while (lin->groups[key] != key) {
        lin->groups[key] = lin->groups[lin->groups[key]];
        key = lin->groups[key];
    }
    return key;
}

void lin_join(struct lin *lin, uint32_t a, uint32_t b)
{
    lin->groups[group_of(lin, a)] = group_of(lin, b);
}

int lin_add(struct lin *lin, const struct lin_call *call)
{
    struct lin_op op = {.client = call->client,
                        .call_us = call->call_us,
                        .return_us = call->return_us,
                        .number = lin->added};
    int status;

    for (size_t i = 0; i < call->request_count; i++)
        lin->bytes += call->request[i].len_bytes;
    for (size_t i = 0; i < call->answer_count; i++)
        lin->bytes += call->answer[i].len_bytes;
    if (lin->added >= LIN_MAX_OPS || lin->bytes > LIN_MAX_BYTES)
        return LIN_E_SIZE;
    if (call->call_us > call->return_us || call->call_us == LIN_NEVER)
        return LIN_E_TIME;
    status = words_read(lin, call, &op);
    if (status != 0) {
        free(op.steps);
        lin->added += status == WORDS_NOTHING ? 1 : 0;
        return status == WORDS_NOTHING ? 0 : status;
    }
    ALLOC_GROW(lin->ops, lin->op_count + 1, lin->op_room);
    op.request = text_of_words(lin, call->request, call->request_count);
    if (op.return_us != LIN_NEVER)
        op.reply = text_of_words(lin, call->answer, call->answer_count);
    lin->ops[lin->op_count++] = op;
    lin->added++;
    return 0;
}

/* ---- checking -------------------------------------------------------------*/

void lin_search(struct lin *lin, const struct search_task *task,
                struct search_result *result)
{
    search_run(task, result);
    lin->steps += result->steps;
    lin->remembered += result->remembered;
}

/* An operation and the group that it belongs to. */
struct member {
    uint32_t group; /* of its keys */
    uint32_t op;    /* its place in lin->ops */
};

static int by_group(const void *a, const void *b)
{
    const struct member *x = a;
    const struct member *y = b;

    if (x->group != y->group)
        return x->group < y->group ? -1 : 1;
    return x->op < y->op ? -1 : x->op > y->op;
}

/* Numbers the keys of a group; returns how many it has. */
static uint32_t number_slots(struct lin *lin, const struct member *members,
                             uint32_t count)
{
    uint32_t slots = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct lin_op *op = &lin->ops[members[i].op];

        for (uint32_t s = 0; s < op->step_count; s++) {
            if (lin->slots[op->steps[s].key] == UINT32_MAX)
                lin->slots[op->steps[s].key] = slots++;
        }
    }
    return slots;
}

static enum lin_verdict check_group(struct lin *lin,
                                    const struct member *members,
                                    uint32_t count, uint64_t steps_max)
{
    struct search_item *items = alloc_new(count * sizeof(*items));
    struct search_task task = {
        .values = &lin->values,
        .slots = lin->slots,
        .slot_count = number_slots(lin, members, count),
        .items = items,
        .count = count,
        .steps_max = steps_max,
    };
    struct search_result result;

    for (uint32_t i = 0; i < count; i++) {
        const struct lin_op *op = &lin->ops[members[i].op];
        items[i] = (struct search_item){op, op->call_us, op->return_us};
    }
    lin_search(lin, &task, &result);
    if (result.verdict == LIN_BAD)
        blame_find(lin, &task, &result);
    free(result.order);
    free(items);
    return result.verdict;
}

enum lin_verdict lin_check(struct lin *lin, uint64_t steps_max)
{
    struct member *members = alloc_new(lin->op_count * sizeof(*members) + 1);
    enum lin_verdict verdict = LIN_GOOD;
    uint32_t end;

    for (uint32_t i = 0; i < lin->key_room; i++)
        lin->slots[i] = UINT32_MAX;
    for (uint32_t i = 0; i < lin->op_count; i++)
        members[i] = (struct member){group_of(lin, lin->ops[i].steps[0].key),
                                     i};
    qsort(members, lin->op_count, sizeof(*members), by_group);
    for (uint32_t at = 0; at < lin->op_count && verdict != LIN_BAD; at = end) {
        enum lin_verdict found;

        for (end = at;
             end < lin->op_count && members[end].group == members[at].group;)
            end++;
        found = check_group(lin, &members[at], end - at, steps_max);
        if (found != LIN_GOOD)
            verdict = found;
    }
    free(members);
    return verdict;
}

struct lin_wrong lin_wrong(const struct lin *lin)
{
    const struct lin_violation *violation = &lin->violation;
    const struct lin_op *op = violation->culprits[violation->count - 1].op;

    return (struct lin_wrong){op->client, op->return_us, op->request,
                              op->reply};
}

uint32_t lin_count(const struct lin *lin)
{
    return lin->added;
}

void lin_effort(const struct lin *lin, uint64_t *steps, uint64_t *remembered)
{
    *steps = lin->steps;
    *remembered = lin->remembered;
}
