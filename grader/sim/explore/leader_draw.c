/*
 * leader_draw.c - generates a conversation with a leader. See leader.h.
 *
 * Each seed enables its own subset of the actions, and sets their weights.
 */
#include "leader.h"
#include "peers_draw.h"

#define STEPS         40
#define MAX_RIVALS    4
#define MAX_ASKED     40 /* clients, so that the log stays below LOG_FULL */
#define LEADER_CHANCE 0x6c656164 /* names the random stream */

struct drawing {
    struct script script;
    uint32_t nodes;
    uint32_t rivals;
    uint32_t asked;
    uint32_t delayed; /* the peers with `hold` or `mute`, a bit per id */
};

struct set_text {
    char text[2 * LAST_PEER];
};

static uint32_t all_peers(const struct drawing *d)
{
    return (2u << d->nodes) - (1u << FIRST_PEER);
}

/* Some of these peers: one, all, all but one, or any. Never none. A majority that
 * acts alike turns a misread reply into a wrong commit. */
static uint32_t some_of(struct drawing *d, uint32_t peers)
{
    struct script *s = &d->script;
    uint32_t one = 1u << script_between(s, FIRST_PEER, d->nodes);
    uint32_t any = script_between(s, 0, all_peers(d));
    uint32_t chosen = peers & PICK(s, one, peers, ~one, any);

    return chosen != 0 ? chosen : peers != 0 ? peers : one;
}

static struct set_text set_text(uint32_t nodes)
{
    struct set_text out = {""};
    int used = 0;

    for (int id = FIRST_PEER; id <= LAST_PEER; id++)
        if (nodes >> id & 1)
            used += sprintf(out.text + used, "%s%d", used > 0 ? "," : "", id);
    return out;
}

static void delay(struct drawing *d)
{
    uint32_t nodes = some_of(d, all_peers(d));
    bool is_handled = script_chance(&d->script, 0.5);

    d->delayed |= nodes;
    SCRIPT_ADD(&d->script, "%s %s", is_handled ? "mute" : "hold",
               set_text(nodes).text);
}

static void resume(struct drawing *d)
{
    uint32_t nodes = some_of(d, d->delayed);

    d->delayed &= ~nodes;
    SCRIPT_ADD(&d->script, "resume %s", set_text(nodes).text);
}

static void release(struct drawing *d)
{
    static const char *const verbs[] = {"answer", "repeat", "fail", "lose"};
    struct script *s = &d->script;
    uint32_t nodes = some_of(d, d->delayed);
    uint32_t verb = PICK(s, 0, 0, 0, 0, 0, 1, 2, 3);
    int position = (int)PICK(s, 0, 1, 1, 1, 2, 2, 3) - 2;

    SCRIPT_ADD(s, "%s %s %d", verbs[verb], set_text(nodes).text, position);
}

static void store_partly(struct drawing *d)
{
    struct script *s = &d->script;
    uint32_t nodes = some_of(d, all_peers(d));

    if (script_chance(s, 0.3))
        SCRIPT_ADD(s, "lag %s %u", set_text(nodes).text, PICK(s, 0, 1, 2));
    else
        SCRIPT_ADD(s, "limit %s %u", set_text(nodes).text, PICK(s, 0, 1, 1, 9));
}

static void restart_peers(struct drawing *d)
{
    SCRIPT_ADD(&d->script, "restart %s",
               set_text(some_of(d, all_peers(d))).text);
}

static void propose(struct drawing *d)
{
    uint32_t count = PICK(&d->script, 1, 1, 1, 2, 3);
    uint32_t limit_ms = PICK(&d->script, 0, 0, 0, 20);

    if ((d->asked += count) <= MAX_ASKED)
        SCRIPT_ADD(&d->script, "propose %u %u", count, limit_ms);
}

static void confirm(struct drawing *d)
{
    if (++d->asked <= MAX_ASKED)
        SCRIPT_ADD(&d->script, "confirm %u", PICK(&d->script, 0, 0, 20));
}

static void depose(struct drawing *d)
{
    SCRIPT_ADD(&d->script, "depose %u", PICK(&d->script, 0, 1, 99, 99));
}

/* Node 1's last entries reach only one peer, so a rival can replace them. Returns
 * that peer, which may not have replied yet. */
static uint32_t reach_one_peer(struct drawing *d, uint32_t rival)
{
    struct script *s = &d->script;
    uint32_t step = script_between(s, 1, d->nodes - FIRST_PEER);
    uint32_t one = 1u << (FIRST_PEER +
                          (rival - FIRST_PEER + step) % (d->nodes - 1));

    SCRIPT_ADD(s, "resume %s", set_text(one).text);
    SCRIPT_ADD(s, "hold %s", set_text(all_peers(d) & ~one).text);
    d->delayed = all_peers(d) & ~one;
    script_pause(s);
    if (script_chance(s, 0.6)) {
        SCRIPT_ADD(s, "mute %s", set_text(one).text);
        d->delayed |= one;
    }
    do {
        propose(d);
    } while (script_chance(s, 0.5));
    script_pause(s);
    return one;
}

/* Another node takes over. Node 1 learns of it from a request or from a reply, at
 * once or later, and is elected again. Some calls outlive that election. */
static void change_leader(struct drawing *d)
{
    struct script *s = &d->script;
    uint32_t id = script_between(s, FIRST_PEER, d->nodes);
    uint32_t entries = PICK(s, 0, 1, 1, 2, 3);
    uint32_t nodes = script_chance(s, 0.4) ? 1u << id
                                           : some_of(d, all_peers(d));

    if (d->rivals++ >= MAX_RIVALS)
        return;
    uint32_t late = script_chance(s, 0.6) ? reach_one_peer(d, id)
                                          : some_of(d, d->delayed);

    SCRIPT_ADD(s, "rival %u %u %s", id, entries, set_text(nodes).text);
    while (script_chance(s, 0.4)) {
        script_pause(s);
        (script_chance(s, 0.5) ? release : propose)(d);
    }
    script_pause(s);
    if (script_chance(s, 0.7))
        depose(d);
    while (script_chance(s, 0.4))
        (script_chance(s, 0.5) ? delay : store_partly)(d);
    SCRIPT_ADD(s, "elect");
    while (script_chance(s, 0.7)) {
        script_pause(s);
        if (script_chance(s, 0.6))
            SCRIPT_ADD(s, "answer %s 0", set_text(late).text);
        else
            (script_chance(s, 0.5) ? release : resume)(d);
    }
}

static void take_snapshot(struct drawing *d)
{
    SCRIPT_ADD(&d->script, "snapshot");
}

static void inject_fault(struct drawing *d)
{
    script_fault(&d->script);
    script_pause(&d->script);
    SCRIPT_ADD(&d->script, "elect");
}

static const struct {
    void (*add)(struct drawing *d);
    uint32_t weight;
    bool is_optional; /* some seeds leave it out */
} actions[] = {
    {propose, 20, false},     {delay, 12, false},      {release, 30, false},
    {resume, 6, false},       {confirm, 8, true},      {store_partly, 6, true},
    {change_leader, 6, true}, {depose, 1, true},       {take_snapshot, 5, true},
    {restart_peers, 2, true}, {inject_fault, 2, true},
};

#define ACTION_COUNT (sizeof(actions) / sizeof(actions[0]))

void leader_draw(struct schedule *schedule, uint64_t seed, int nodes)
{
    struct drawing d = {.script.schedule = schedule, .nodes = (uint32_t)nodes};
    struct script *s = &d.script;
    uint32_t weights[ACTION_COUNT];

    rng_init(&s->rng, seed, LEADER_CHANCE, 0, 0);
    script_begin(s);
    s->pace = PICK(s, 0, 0, 1); /* a call times out after a few pauses */
    if (script_chance(s, 0.3))
        SCRIPT_ADD(s, "noise");
    for (size_t i = 0; i < ACTION_COUNT; i++)
        weights[i] = actions[i].weight * (actions[i].is_optional
                                              ? PICK(s, 0, 1, 1, 2)
                                              : PICK(s, 1, 1, 2));
    SCRIPT_ADD(s, "elect");
    for (int step = 0; step < STEPS; step++) {
        script_pause(s);
        actions[script_weighted(s, weights, ACTION_COUNT)].add(&d);
    }
}
