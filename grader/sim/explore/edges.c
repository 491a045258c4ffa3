/*
 * edges.c - see edges.h. The time of the faults is divided into slots. Each slot
 * may hold one phase, which replaces the usual clients until it ends.
 */
#include "edges.h"

#include <string.h>

#include "strike.h"
#include "swarm.h"

#define EDGES_CHANCE  0x65646765 /* names the random stream */
#define UPTIME_CHANCE 0x757074   /* and that of the clocks */
#define FIRST_SLOT_US (1000 * MS)
#define SLOT_US       (1600 * MS)
#define RESTART_US    (600 * MS) /* enough for recovery and an election */

bool edges_allow_any_size(enum trial_kind kind)
{
    return kind == TRIAL_LOG || kind == TRIAL_DISK || kind == TRIAL_STORE ||
           kind == TRIAL_REGISTER;
}

int edges_nodes(uint64_t seed)
{
    static const int sizes[16] = {[7] = 1, [10] = 2, [13] = 4, [14] = 1};

    return sizes[seed % 16];
}

int edges_shrink(enum trial_kind kind, uint64_t seed, int nodes)
{
    bool has_primary = kind == TRIAL_FAILOVER || kind == TRIAL_ACTIVE;

    if (edges_nodes(seed) == 1 && (has_primary || trial_has_shards(kind)))
        return nodes < EDGES_LEAST_LAYOUT ? nodes : EDGES_LEAST_LAYOUT;
    return nodes;
}

/* Removes the commands that the schedule itself would send during a phase. */
static void silence(const struct strike *s)
{
    static const char *const verbs[] = {"ask", "propose", "again", NULL};

    schedule_remove(s->schedule, verbs, s->at_us, s->at_us + s->for_us);
}

static void idle(struct strike *s)
{
    s->for_us = strike_draw(s, 600, 1400) * MS;
    schedule_add(s->schedule, s->at_us, "clients 0 1");
}

/* Slow syncs widen the gap between a leader's election and its first commit. A
 * read costs a lone node no messages, so its clients can ask more often. */
static void restart_while_reading(struct strike *s)
{
    bool kills_all = s->nodes == 1 || rng_chance(s->chance, 0.5);

    s->for_us = RESTART_US;
    schedule_add(s->schedule, s->at_us, "readers 2 %d",
                 s->nodes == 1 ? 10 : 25);
    schedule_add(s->schedule, s->at_us, "disk * slow=1,30");
    schedule_add(s->schedule, s->at_us, kills_all ? "kill *" : "kill leader");
    schedule_add(s->schedule, s->at_us, "start *");
    strike_end(s, "disk * slow=0,0");
}

void edges_draw(struct schedule *schedule, enum trial_kind kind, uint64_t seed,
                int nodes)
{
    const struct action *usual = schedule_find(schedule, "clients");
    bool can_restart = trial_has_store(kind) && trial_has_elections(kind);
    struct rng chance;
    struct strike s = {.schedule = schedule, .chance = &chance, .nodes = nodes};

    if (usual == NULL)
        return;
    struct action clients = *usual;

    rng_init(&chance, seed, (uint64_t)nodes, EDGES_CHANCE, (uint64_t)kind);
    if (kind == TRIAL_DISK && rng_chance(&chance, 0.25))
        schedule_add(schedule, 0, "disk * names=%u", strike_draw(&s, 1, 254));
    for (uint64_t slot_us = FIRST_SLOT_US; slot_us + SLOT_US < SWARM_TROUBLE_US;
         slot_us += SLOT_US) {
        s.at_us = slot_us + strike_draw(&s, 0, 150) * MS;
        if (can_restart && rng_chance(&chance, nodes == 1 ? 0.7 : 0.07))
            restart_while_reading(&s);
        else if (rng_chance(&chance, 0.07))
            idle(&s);
        else
            continue;
        silence(&s);
        strike_end(&s, clients.order);
    }
}

void edges_draw_uptimes(struct schedule *schedule, uint64_t seed, int nodes)
{
    /* grader/conclave/common/wraps.py has the same list. */
    static const unsigned long long wraps_us[] = {1ull << 31, 1ull << 32,
                                                  1000ull << 31, 1000ull << 32};
    struct rng chance;

    if (seed % 3 != 0)
        return;
    rng_init(&chance, seed, UPTIME_CHANCE, 0, 0);
    unsigned long long wrap_us = wraps_us[seed / 3 % 4];

    for (int id = 1; id <= nodes; id++)
        schedule_add(schedule, 0, "uptime %d %llu", id,
                     wrap_us - MS * rng_below(&chance, SWARM_TROUBLE_US / MS));
}
