/*
 * conversation_play.c - runs a conversation's schedule. See conversation.h.
 */
#include <string.h>

#include "../orders/orders.h"
#include "../world/inside.h"
#include "conversation.h"

/* After so many frames the faults end early, which bounds the cost of a node that
 * retries without a pause. The reference solution sends a few hundred. */
#define MAX_FRAMES 3000

bool conversation_world_step(struct conversation *c, uint64_t until_us)
{
    const struct event *next = events_first(&c->world->events);

    c->disk_version += next != NULL && next->at_us <= until_us &&
                       next->kind == EVENT_DISK && next->work->is_sync;
    return world_step(c->world, until_us);
}

bool conversation_step(struct conversation *c, uint64_t until_us)
{
    uint64_t limit_us = c->run->trial->until_us;
    bool is_last = limit_us != 0 && until_us >= limit_us;

    if (conversation_is_over(c))
        return false;
    if (!conversation_world_step(c, is_last ? limit_us : until_us)) {
        c->is_stopped = is_last;
        return false;
    }
    if (!conversation_is_over(c))
        c->role->after_event(c);
    return true;
}

void conversation_pass(struct conversation *c, uint64_t duration_us)
{
    uint64_t until_us = world_now_us(c->world) + duration_us;

    while (conversation_step(c, until_us))
        ;
}

/* Executes a command of orders.h. */
static void order_world(struct conversation *c, const char *line)
{
    char error[ORDER_MAX_ERROR];

    if (!trial_order(c->run, line, error))
        run_fail(c->run, "schedule", NO_NODE,
                 "the schedule contains only valid simulator commands", "%s",
                 error);
}

static void start_node(struct conversation *c)
{
    if (c->starts++ == 0)
        TELL(c,
             "node 1 starts; the test plays nodes 2 to %d; [1 3] lists "
             "entries' terms",
             c->nodes);
    else
        TELL(c, "node 1 restarts");
    /* A dial to the node's last incarnation may never complete. */
    for (int peer = FIRST_PEER; peer <= c->nodes; peer++) {
        if (c->streams[peer] != 0)
            world_seat_close(c->world, peer, c->streams[peer]);
        c->streams[peer] = 0;
        c->is_connected[peer] = false;
    }
    disk_faults(world_disk(c->world, NODE))->fail_at = 0;
    order_world(c, "start 1");
}

/* Dials where a stream is missing. Returns whether all streams are up. */
static bool dial(struct conversation *c)
{
    bool is_connected = true;

    for (int peer = FIRST_PEER; peer <= c->nodes; peer++) {
        if (c->streams[peer] == 0)
            c->streams[peer] = world_seat_dial(c->world, peer, NODE);
        is_connected &= c->is_connected[peer];
    }
    return is_connected;
}

bool conversation_connect(struct conversation *c)
{
    uint64_t until_us = world_now_us(c->world) + WAIT_US;

    while (!conversation_is_over(c)) {
        if (!world_is_up(c->world, NODE)) {
            start_node(c);
        } else if (c->is_opened && dial(c)) {
            return true;
        } else if (!conversation_step(c, until_us) && !c->is_stopped) {
            FAIL(c, "served", "node 1 starts and accepts its peers' streams",
                 "after 20 s, node 1 %s",
                 c->is_opened ? "still closes a peer's stream"
                              : "has not finished reading its disk");
            run_describe(c->run);
        }
    }
    return false;
}

static void take_snapshot(struct conversation *c)
{
    if (!conversation_connect(c))
        return;
    if (c->has_snapshots) {
        TELL(c, "a client asks node 1 to take a snapshot");
        conversation_ask(c->world, "SNAPSHOT");
        return;
    }
    uint32_t base = conversation_compact(c);

    TELL(c, "the test compacts node 1's log up to entry %u", base);
    c->highest_base = (uint32_t)max_u64(c->highest_base, base);
}

static void obey(struct conversation *c, const char *line)
{
    unsigned long long number;
    char rest;

    if (c->starts == 0 && sscanf(line, "terms %llu%c", &number, &rest) == 1) {
        c->first_term = number;
    } else if (c->starts == 0 &&
               sscanf(line, "entries %llu%c", &number, &rest) == 1) {
        TELL(c, "each command has about %llu bytes", number);
        c->command_bytes = (uint32_t)min_u64(number, ENTRY_MAX_BYTES);
    } else if (strcmp(line, "snapshot") == 0) {
        take_snapshot(c);
    } else if (!c->role->order(c, line)) {
        TELL(c, "%s", line);
        order_world(c, line);
    }
}

/* Ends all faults. A node whose disk has failed may be of no use until it
 * restarts. */
static void heal(struct conversation *c)
{
    for (int point = 0; point < POINT_COUNT; point++)
        world_crash_at(c->world, NODE, (enum world_point)point, 0);
    if (c->run->may_give_up[0] && world_is_up(c->world, NODE))
        obey(c, "kill 1");
    c->run->may_give_up[0] = false;
}

void peers_play(struct conversation *c)
{
    const struct schedule *schedule = c->run->trial->schedule;
    uint64_t last_us = 0;

    c->world = c->run->world;
    for (int peer = FIRST_PEER; peer <= c->nodes; peer++)
        world_sit(c->world, peer);
    /* A command may wait for the node, so only the gaps between times count. */
    for (size_t i = 0; i < schedule->count; i++) {
        if (world_counts(c->world).frames > MAX_FRAMES)
            break;
        conversation_pass(c, schedule->actions[i].at_us - last_us);
        last_us = schedule->actions[i].at_us;
        if (conversation_is_over(c))
            return;
        obey(c, schedule->actions[i].order);
    }
    if (!conversation_is_over(c))
        heal(c);
    if (conversation_connect(c))
        c->role->finish(c);
}
