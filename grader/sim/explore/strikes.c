/*
 * strikes.c - faults that only matter to nodes that replicate, and those of
 * disks. See swarm.h.
 */
#include "strike.h"
#include "swarm.h"

/* ---- Clients ----------------------------------------------------------- */

static void propose_some(const struct strike *s)
{
    uint32_t count = strike_draw(s, 1, 30);
    uint32_t len = strike_draw(s, 24, 80);

    schedule_add(s->schedule, s->at_us, "propose %s %u %u", strike_victim(s),
                 count, len);
}

/* A leader is alone, and is given what can never commit. */
static void strand(const struct strike *s)
{
    uint32_t count = strike_draw(s, 1, 50);

    schedule_add(s->schedule, s->at_us, "partition leader rest");
    schedule_add(s->schedule, s->at_us + MS, "propose leader %u 40", count);
    strike_end(s, "mend");
}

/* Somebody misses much. */
static void lag(const struct strike *s)
{
    uint32_t count = strike_draw(s, 5, 40);
    uint32_t len = strike_draw(s, 24, 200);
    uint32_t who = strike_draw(s, 0, s->nodes > 3 ? 1 : 0);

    schedule_add(s->schedule, s->at_us, "partition other:%u rest", who);
    schedule_add(s->schedule, s->at_us + 10 * MS, "propose leader %u %u", count,
                 len);
    schedule_add(s->schedule, s->at_us + s->for_us / 2, "propose leader %u %u",
                 count, len);
    strike_end(s, "mend");
}

/* The leader falls when it has just committed something. */
static void fall_at_commit(const struct strike *s)
{
    uint32_t count = strike_draw(s, 1, 8);

    schedule_add(s->schedule, s->at_us, "crash leader apply %u", count);
    schedule_add(s->schedule, s->at_us, "propose leader 2 30");
    strike_end(s, "start *");
}

/* A leader hears nobody, and goes on in its old term when there is a new leader;
 * that one falls, and who is left must not be quieted by the old one. */
static void deafen(const struct strike *s)
{
    const uint64_t end_us = s->at_us + 1400 * MS;

    if (end_us > SWARM_TROUBLE_US)
        return;
    schedule_add(s->schedule, s->at_us, "link * leader cut=1");
    schedule_add(s->schedule, s->at_us + 700 * MS, "kill leader");
    schedule_add(s->schedule, end_us, "mend");
    schedule_add(s->schedule, end_us, "start *");
}

static void cut_power(const struct strike *s)
{
    schedule_add(s->schedule, s->at_us, "powercut");
}

/* ---- Disks ------------------------------------------------------------- */

static void kill_all(const struct strike *s)
{
    schedule_add(s->schedule, s->at_us, "kill *");
    strike_end(s, "start *");
}

/* A node falls, and once more while it comes back. */
static void fall_twice(const struct strike *s)
{
    int id = strike_node(s);
    uint32_t point = strike_draw(s, POINT_WRITE, POINT_SYNCED);
    uint32_t count = strike_draw(s, 1, 4);

    schedule_add(s->schedule, s->at_us, "kill %d", id);
    schedule_add(s->schedule, s->at_us, "crash %d %s %u", id,
                 world_point_names[point], count);
    schedule_add(s->schedule, s->at_us + s->for_us / 2, "start *");
    strike_end(s, "start *");
}

static void run_full(const struct strike *s)
{
    int id = strike_node(s);
    uint32_t room = strike_draw(s, 0, 20000);

    schedule_add(s->schedule, s->at_us, "disk %d room=%u", id, room);
    schedule_add(s->schedule, s->at_us + s->for_us, "disk %d full=1073741824",
                 id);
    strike_end(s, "start *");
}

static void fail_sync(const struct strike *s)
{
    int id = strike_node(s);
    uint32_t count = strike_draw(s, 1, 5);

    schedule_add(s->schedule, s->at_us, "disk %d fail_at=%u", id, count);
    schedule_add(s->schedule, s->at_us + s->for_us, "disk %d fail_at=0", id);
    strike_end(s, "start *");
}

/* A leader is cut off with two others: they need not be voters. */
static void cut_with_two(const struct strike *s)
{
    int one = strike_node(s);
    int other = strike_node(s);

    schedule_add(s->schedule, s->at_us, "partition leader,%d,%d rest", one,
                 other);
    strike_end(s, "mend");
}

/* ---- Lists ------------------------------------------------------------- */

#define COUNT(list) (sizeof(list) / sizeof((list)[0]))

/* Adds some to a list that has `count`: how many it has then. */
static size_t add(strike_fn list[STRIKES_MOST], size_t count,
                  const strike_fn more[], size_t more_count)
{
    for (size_t i = 0; i < more_count; i++)
        list[count++] = more[i];
    return count;
}

size_t strikes_list(enum trial_kind kind, strike_fn list[STRIKES_MOST])
{
    static const strike_fn of_log[] = {propose_some,   strand, lag,
                                       fall_at_commit, deafen, cut_power};
    static const strike_fn of_disk[] = {lag,      kill_all,  fall_twice,
                                        run_full, fail_sync, cut_power};
    static const strike_fn of_store[] = {deafen, kill_all, fall_twice};
    static const strike_fn of_members[] = {cut_with_two, cut_with_two};
    size_t count = 0;

    if (trial_has_log(kind))
        count = add(list, count, of_log, COUNT(of_log));
    if (kind == TRIAL_DISK)
        count = add(list, count, of_disk, COUNT(of_disk));
    if (trial_has_store(kind))
        count = add(list, count, of_store, COUNT(of_store));
    if (kind == TRIAL_MEMBERS)
        count = add(list, count, of_members, COUNT(of_members));
    return count;
}

static void have_bad_disks(const struct strike *s, enum trial_kind kind)
{
    uint32_t slow = strike_draw(s, 1, 30);
    uint32_t slow_ms = strike_draw(s, 5, 150);
    uint32_t fail = strike_draw(s, 0, 3);
    bool is_torn = rng_chance(s->chance, 0.6);
    bool has_cache = rng_chance(s->chance, 0.3);

    if (rng_chance(s->chance, 0.3))
        schedule_add(s->schedule, 0, "disk * slow=0.%02u,%u", slow, slow_ms);
    if (is_torn)
        schedule_add(s->schedule, 0, "disk * torn=0.7");
    if (has_cache)
        schedule_add(s->schedule, 0, "disk * stay=0.5");
    if (kind != TRIAL_DISK || fail == 0 || rng_chance(s->chance, 0.7))
        return;
    schedule_add(s->schedule, 0, "disk * fail=0.%02u", fail);
    for (uint64_t at_us = 400 * MS; at_us < 6000 * MS; at_us += 400 * MS)
        schedule_add(s->schedule, at_us, "start *");
}

/* Nodes get a vote, or lose their own: one, or two in the same moment. */
static void change_members(const struct strike *s, uint64_t at_us)
{
    for (uint32_t count = strike_draw(s, 1, 2); count > 0; count--) {
        int id = strike_node(s);
        const char *change = rng_chance(s->chance, 0.5) ? "ADD" : "REMOVE";

        schedule_add(s->schedule, at_us, "ask leader MEMBER %s %d", change, id);
    }
}

/* Some shards go to a group, on anybody's order. */
static void move_shards(const struct strike *s, uint64_t at_us)
{
    int id = strike_node(s);
    uint32_t group = strike_draw(s, 1, 3);
    uint32_t first = strike_draw(s, 0, 12);

    schedule_add(s->schedule, at_us, "ask %d SHARD MOVE %u %u %u %u", id, group,
                 first, first + 1, first + 3);
}

/* What was sent long ago arrives. */
static void come_again(const struct strike *s, uint64_t at_us)
{
    int id = strike_node(s);
    uint32_t before = strike_draw(s, 0, 3) == 0 ? strike_draw(s, 0, 40)
                                                : strike_draw(s, 0, 5);

    schedule_add(s->schedule, at_us, "again %d %u", id, before);
}

/* A key with a time to live. Nobody reads it: it is there for the replicas, which
 * are compared in the end. */
static void set_mortal(const struct strike *s, uint64_t at_us)
{
    int id = strike_node(s);
    uint32_t name = strike_draw(s, 0, 9);
    uint32_t left_ms = strike_draw(s, 1000, 3600000);

    schedule_add(s->schedule, at_us, "ask %d SET mortal%u x PX %u", id, name,
                 left_ms);
}

/* What somebody wants changed all the while, from some time on. */
static void want_changes(const struct strike *s, uint64_t at_us,
                         void (*change)(const struct strike *, uint64_t at_us))
{
    for (; at_us < SWARM_TROUBLE_US; at_us += strike_draw(s, 50, 700) * MS)
        change(s, at_us);
}

void strikes_always(const struct strike *s, enum trial_kind kind)
{
    uint32_t at_ms = strike_draw(s, 0, 600);
    /* Where nobody is elected, a command costs little, and what goes wrong takes
     * two at the same moment. */
    bool is_crowd = !trial_has_elections(kind);
    uint32_t count = strike_draw(s, 1, is_crowd ? 8 : 4);
    uint32_t pause_ms = strike_draw(s, is_crowd ? 10 : 60,
                                    is_crowd ? 250 : 500);

    schedule_add(s->schedule, at_ms * MS, "clients %u %u", count, pause_ms);
    have_bad_disks(s, kind);
    if (kind == TRIAL_MEMBERS)
        want_changes(s, strike_draw(s, 1, 8) * 500 * MS, change_members);
    if (trial_has_shards(kind)) {
        want_changes(s, 500 * MS, move_shards);
        want_changes(s, 500 * MS, come_again);
    }
    if (trial_has_store(kind) && trial_has_elections(kind))
        want_changes(s, 500 * MS, set_mortal);
    if (trial_has_log(kind) && rng_chance(s->chance, 0.5))
        schedule_add(s->schedule, strike_draw(s, 1000, 5900) * MS, "powercut");
}
