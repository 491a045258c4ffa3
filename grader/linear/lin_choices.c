/*
 * lin_choices.c - the rules that keep the search short. See lin_choices.h.
 *
 * Of the operations that must be taken and are not, let D be the one that was
 * answered first. Whatever was called before D's answer may be taken next; what
 * was called later may not, since D comes before it. So the choices at each
 * point are a few: what was going on at one moment. Among them go, in order of
 * their answers, those that were answered; then the optional ones.
 *
 * Rules leave choices out. Each is sound because of any orders that explain the
 * history one is kept: the best, by what follows first.
 *   (a) fewest optional operations taken;
 *   (b) the later these stand, the better (by the sum of their places);
 *   (c) among optional ones, by key, then earlier calls first.
 * A rule forbids an order only if a change of it gives a better one, or if it
 * can never be completed.
 *
 * 1. A read that fits, or another operation whose answer says that it wrote
 *    nothing, is taken at once, without a choice. In any order that goes on
 *    from here it can be moved to this place: its call allows it, it fits, and
 *    for the others nothing changes. No optional operation comes earlier by
 *    that, and none is added. (If it would tell a version not known until
 *    then, it is a choice like others.)
 *
 * 2. Of optional operations that do the same, the one called first is taken
 *    first. In an order that takes the later one, exchange the two: no worse by
 *    (a) and (b), better by (c). (If the earlier one is taken further on, it is
 *    optional and may stand as late as it likes.)
 *
 * 3. Optional operations are taken only if they are of use to what comes next.
 *    Let a run be those taken since the last one that must be taken, W its
 *    last, s the state before W, and X what is taken next.
 *    - If W and X are on one key, X fits in s and leads to a state that covers
 *      that after W and X, then W can be left out: better by (a). If X fits in
 *      s and X then W leads to a state that covers that after W then X, they
 *      can be exchanged, since W may stand as late as it likes: better by (b)
 *      if X must be taken, by (c) if X is optional and was called before W.
 *    - If both are optional and on different keys, they stand by (c).
 *    - If X must be taken, it touches all keys of the run. What the run did on
 *      another key can be moved behind X: better by (b).
 *    - So the run goes on only if there is such an X among those that may come
 *      next, whose answer the run, with more APPENDs and compare-and-sets on
 *      W's key, can still lead to. (SET and DEL are not of use to a run that
 *      has been on their key: by the first point.)
 *    Of operations with several steps the points about one key say nothing, and
 *    a run that holds an optional one is judged from there on only.
 *
 * 4. An optional operation that changes nothing is not taken, nor one that is
 *    the last: (a).
 *
 * 5. Appends that reads to come will not find: see lin_ahead.h.
 *
 * 6. What takes away for good what an answer to come needs: see lin_needs.h.
 *
 * Rule 3 makes what may follow depend on how a configuration was reached. So a
 * configuration reached by an optional W is remembered together with W, s and
 * the keys of the run.
 *
 * States that stand for several stores (lin_model.h) change none of this: "a
 * covers b" means that whatever explains the rest from b does so from a.
 */
#include "lin_choices.h"

#include <stdlib.h>

#include "../net/alloc.h"
#include "lin_ahead.h"
#include "lin_needs.h"
#include "lin_run.h"

void choices_init(struct choices *choices, uint32_t operations)
{
    *choices = (struct choices){.room = 256};
    choices->ops = alloc_new(choices->room * sizeof(*choices->ops));
    choices->stamps = alloc_new(operations * sizeof(*choices->stamps) + 1);
}

void choices_free(struct choices *choices)
{
    free(choices->ops);
    free(choices->stamps);
}

static void add(struct choices *choices, uint32_t op)
{
    ALLOC_GROW(choices->ops, choices->count + 1, choices->room);
    choices->ops[choices->count++] = op;
}

void choices_add(struct choices *choices, const struct config *config)
{
    const struct config_op *ops = config->ops;
    uint64_t until_us = run_deadline(config);
    uint32_t first = choices->count;
    uint32_t at;

    for (at = config->first; at != NOBODY; at = ops[at].next) {
        uint32_t place = choices->count;

        if (ops[at].item->call_us > until_us)
            break;
        add(choices, at);
        for (; place > first; place--) { /* in order of answers */
            uint32_t *pair = &choices->ops[place - 1];

            if (ops[pair[0]].item->return_us <= ops[at].item->return_us)
                break;
            pair[1] = pair[0];
            pair[0] = at;
        }
    }
    choices->stamp++;
    for (at = config->first_optional; at != NOBODY; at = ops[at].next) {
        if (ops[at].item->call_us > until_us)
            break;
        if (choices->stamps[ops[at].kind] == choices->stamp)
            continue; /* rule 2 */
        choices->stamps[ops[at].kind] = choices->stamp;
        add(choices, at);
    }
}

bool choices_take(struct config *config, uint32_t op, struct last *last)
{
    bool is_optional = config->ops[op].is_optional;
    uint32_t key = config->ops[op].item->op->steps->key;
    struct key_state before = config->states[config->slots[key]];
    uint32_t trail = config->trail_count;
    enum take take;

    if (last->optional != NOBODY &&
        run_forbids(config, last->optional, &last->before, op))
        return false; /* rule 3 */
    if (ahead_forbids(config, op))
        return false; /* rule 5 */
    take = config_take(config, op, false);
    if (take == TAKE_NOT)
        return false;
    if ((is_optional && (take == TAKE_SAME ||        /* rule 4 */
                         run_is_in_vain(config))) || /* rule 3 */
        needs_forbid(config)) {                      /* rule 6 */
        config_undo(config, trail);
        return false;
    }
    *last = (struct last){is_optional ? op : NOBODY, before};
    return true;
}

/* Rule 1. */
bool choices_take_idle(struct config *config, struct last *last,
                       uint64_t *steps)
{
    uint32_t start = config->trail_count;
    uint64_t first_until_us = run_deadline(config);
    bool again = true;

    while (again) {
        uint64_t until_us = run_deadline(config);
        uint32_t next;

        again = false;
        for (uint32_t at = config->first; at != NOBODY; at = next) {
            next = config->ops[at].next;
            if (config->ops[at].item->call_us > until_us)
                break;
            if (!config->ops[at].only_looks)
                continue;
            ++*steps;
            if (config_take(config, at, true) == TAKE_SAME)
                again = true;
        }
    }
    if (run_forbids_idle(config, start, first_until_us))
        return false; /* rule 3 */
    if (config->trail_count > start)
        last->optional = NOBODY; /* it was of use to what was taken now */
    return true;
}

/* By rule 3 what may follow depends on the run, too. */
struct hash choices_hash(const struct config *config, const struct last *last)
{
    struct hash hash = config->hash;

    if (last->optional != NOBODY) {
        struct hash mark = config_hash_state(~last->optional, &last->before);
        uint64_t keys = run_keys(config);

        hash.a = (hash.a ^ mark.b ^ keys) * UINT64_C(0x9e3779b97f4a7c15);
        hash.b = (hash.b ^ mark.a) * UINT64_C(0xd1b54a32d192ed03);
    }
    return hash;
}
