/*
 * peers_draw.c - see peers_draw.h.
 */
#include "peers_draw.h"

#include "follower.h"

#define LARGE_TERM 0xfffffffdu /* a few terms later, 32 bits are too few */

uint32_t script_pick(struct script *s, const uint32_t *values, size_t count)
{
    return values[rng_below(&s->rng, (uint32_t)count)];
}

uint32_t script_between(struct script *s, uint32_t low, uint32_t high)
{
    return low + rng_below(&s->rng, high - low + 1);
}

bool script_chance(struct script *s, double probability)
{
    return rng_chance(&s->rng, probability);
}

size_t script_weighted(struct script *s, const uint32_t *weights, size_t count)
{
    uint32_t sum = 0;
    size_t chosen = 0;

    for (size_t i = 0; i < count; i++)
        sum += weights[i];
    for (uint32_t at = rng_below(&s->rng, sum); at >= weights[chosen];)
        at -= weights[chosen++];
    return chosen;
}

/* Each setting is a command, so that shrinking can drop it. */
void script_begin(struct script *s)
{
    s->pace = script_between(s, 0, 2);
    s->sync_ms = PICK(s, 2, 10, 10);
    if (script_chance(s, 0.1))
        SCRIPT_ADD(s, "terms %u", LARGE_TERM);
    if (s->sync_ms > 2)
        SCRIPT_ADD(s, "disk 1 sync_us=%u", 1000 * s->sync_ms);
    if (script_chance(s, 0.3))
        SCRIPT_ADD(s, "disk 1 op_us=%u", 300 * s->sync_ms);
    if (script_chance(s, 0.3))
        SCRIPT_ADD(s, "disk 1 torn=0.5");
    if (script_chance(s, 0.4)) {
        uint32_t halves = PICK(s, 1, 2);

        SCRIPT_ADD(s, "disk 1 stay=%s", halves == 2 ? "1" : "0.5");
    }
}

void script_pause(struct script *s)
{
    uint32_t tenths = s->pace == 0   ? PICK(s, 0, 3, 10, 20)
                      : s->pace == 1 ? PICK(s, 0, 3, 10, 20, 100)
                                     : PICK(s, 20, 100);

    s->at_us += tenths * s->sync_ms * script_between(s, 50, 150);
}

void script_fault(struct script *s)
{
    uint32_t kind = script_between(s, 0, 9);
    uint32_t count = script_between(s, 1, 4);

    if (kind < 5)
        SCRIPT_ADD(s, "crash 1 %s %u", world_point_names[kind], count);
    else if (kind == 5)
        SCRIPT_ADD(s, "disk 1 fail_at=%u", count);
    else
        SCRIPT_ADD(s, "kill 1");
}

void peers_draw(struct schedule *schedule, const struct trial *trial)
{
    if (trial_has_follower(trial->kind))
        follower_draw(schedule, trial);
    else
        leader_draw(schedule, trial->seed, trial->nodes);
}
