/*
 * operator.c - see operator.h.
 */
#include "operator.h"

#include <string.h>

#include "../../net/le.h"
#include "../orders/order.h"
#include "strike.h"
#include "swarm.h"
#include "trial_run.h"

#define OPERATOR_CHANCE 0x6f706572 /* its stream of random numbers */
#define EXIT_MS         3000 /* longer than a handover and drain_ms together */
#define INDEX_OFFSET    24   /* in a backup: backup_file.h */

/* ---- The schedule ------------------------------------------------------ */

static bool has_min_room(uint64_t seed)
{
    return seed / 2 % 2 == 0; /* seed % 2 selects the number of nodes */
}

const char *operator_config(uint64_t seed)
{
    return has_min_room(seed) ? "pre_vote 1\nmin_room_mb 64\n" : "pre_vote 1\n";
}

static void restart_node(const struct strike *s)
{
    schedule_add(s->schedule, s->at_us, "terminate %s", strike_victim(s));
    strike_end(s, "start *");
}

/* Leaves a node less free space than min_room_mb, but enough for its files. */
static void fill_disk(const struct strike *s)
{
    schedule_add(s->schedule, s->at_us, "disk %s room=10000000",
                 strike_victim(s));
    strike_end(s, "disk *" SWARM_ROOM);
}

static void take_backup(const struct strike *s)
{
    uint64_t snapshot_us = s->at_us + strike_draw(s, 0, 60) * MS;

    schedule_add(s->schedule, s->at_us, "backup start %s", strike_victim(s));
    for (int i = 0; i < 2 && i < s->nodes - 1; i++)
        schedule_add(s->schedule, snapshot_us, "ask other:%d SNAPSHOT", i);
    if (rng_chance(s->chance, 0.2)) {
        strike_end(s, "backup close");
        return;
    }
    strike_end(s, "backup next");
    strike_end(s, "backup next");
}

/* Repeats an action at random intervals until the faults stop. */
static void repeat(struct strike s, strike_fn action)
{
    uint32_t pace_ms = strike_draw(&s, 300, 3000);

    while ((s.at_us += strike_draw(&s, 10, pace_ms) * MS) < SWARM_TROUBLE_US) {
        s.for_us = strike_draw(&s, 1, rng_chance(s.chance, 0.5) ? 200 : 1200) *
                   MS;
        if (s.at_us + s.for_us > SWARM_TROUBLE_US)
            s.for_us = SWARM_TROUBLE_US - s.at_us;
        action(&s);
    }
}

void operator_draw(struct schedule *schedule, enum trial_kind kind,
                   uint64_t seed, int nodes)
{
    struct rng chance;
    struct strike s = {.schedule = schedule, .chance = &chance, .nodes = nodes};

    rng_init(&chance, seed, (uint64_t)nodes, OPERATOR_CHANCE, (uint64_t)kind);
    repeat(s, restart_node);
    if (has_min_room(seed) && rng_chance(&chance, 0.5))
        repeat(s, fill_disk);
    if (kind == TRIAL_STORE || kind == TRIAL_MEMBERS)
        repeat(s, take_backup);
    /* A node that was told to stop may exit after the others have restarted. */
    schedule_add(schedule, SWARM_TROUBLE_US + EXIT_MS * MS, "start *");
}

/* ---- Backups ----------------------------------------------------------- */

static void close_backup(struct run *run)
{
    if (run->ops.connection != 0)
        world_client_close(run->world, run->ops.connection);
    run->ops.connection = 0;
}

static void start_backup(struct run *run, int id)
{
    close_backup(run);
    run->ops.node = id;
    run->ops.least_index = run->ops.applied_index;
    run->ops.reply_len = 0;
    run->ops.connection = load_ask(run->load, id, "BACKUP START");
}

bool operator_order(struct run *run, const char *line, char *error)
{
    static const char next[] = "BACKUP NEXT\r\n";
    struct order order = {.world = run->world, .error = error};
    char who[32];
    int id;

    if (sscanf(line, "backup start %31s", who) == 1 &&
        order_id(&order, who, &id) && id != WORLD_ANYONE) {
        start_backup(run, id);
    } else if (strcmp(line, "backup next") == 0) {
        if (run->ops.connection != 0)
            world_client_send(run->world, run->ops.connection, next,
                              strlen(next));
    } else if (strcmp(line, "backup close") == 0) {
        close_backup(run);
    } else {
        return order_refuse(
            &order,
            "invalid command '%.60s'; expected 'backup start ID', "
            "'backup next' or 'backup close'",
            line);
    }
    return true;
}

void operator_applied(struct run *run, uint64_t index)
{
    if (index > run->ops.applied_index)
        run->ops.applied_index = index;
}

static void check_backup(struct run *run)
{
    const struct operator_state *ops = &run->ops;

    if (strncmp(ops->reply, "+OK\r\n$", 6) != 0)
        return; /* the node has refused or abandoned the backup */
    const char *file = strchr(ops->reply + 6, '\n') + 1;
    struct le_in field = le_in((const uint8_t *)file + INDEX_OFFSET, 8);
    uint64_t index = le_u64(&field);

    if (run->trial->told != NULL)
        fprintf(run->trial->told, "# node %d sent a backup of index %llu\n",
                ops->node, (unsigned long long)index);
    if (index < ops->least_index)
        run_fail(run, "one-store", ops->node,
                 "a backup includes every write that was acknowledged before "
                 "the backup was requested",
                 "node %d sent a backup of index %llu, but index %llu had been "
                 "applied",
                 ops->node, (unsigned long long)index,
                 (unsigned long long)ops->least_index);
}

void operator_received(struct run *run, uint64_t connection, const void *data,
                       size_t len)
{
    struct operator_state *ops = &run->ops;
    size_t room = OPERATOR_REPLY_BYTES - ops->reply_len;

    if (connection != ops->connection || data == NULL || room == 0)
        return;
    len = len < room ? len : room;
    memcpy(ops->reply + ops->reply_len, data, len);
    ops->reply_len += len;
    if (ops->reply_len == OPERATOR_REPLY_BYTES)
        check_backup(run);
}
