/*
 * manual.c - see manual.h.
 */
#include "manual.h"

#include <stdlib.h>
#include <string.h>

#include "conns.h"

#define TYPE_OFFSET 5 /* in a frame; the method follows */

/* Limits for a node that never rests, such as one that reconnects in a loop. */
#define MAX_SETTLE_US     2000000
#define MAX_SETTLE_EVENTS 20000

/* The slack that the timers of a move can have accumulated (WORLD_SLACK_US). */
#define MAX_SLACKS 250

static bool is_message(const struct event *event)
{
    return event->kind == EVENT_FRAME &&
           (event->bytes[TYPE_OFFSET] == FRAME_REQUEST ||
            event->bytes[TYPE_OFFSET] == FRAME_REPLY);
}

static bool must_wait(const struct host *host, const struct event *event)
{
    if (event->kind == EVENT_DISK)
        return host->is_stalled && event->work->is_sync &&
               event->life == host->life;
    /* A refused dial would be repeated forever. */
    if (event->kind == EVENT_DIAL)
        return !host_hears(host);
    return host->world->is_manual && is_message(event);
}

bool manual_hold(struct host *host, struct event *event)
{
    struct world *world = host->world;
    struct event **end = &world->held;

    if (event == world->released) {
        world->released = NULL;
        return false;
    }
    if (!must_wait(host, event))
        return false;
    while (*end != NULL)
        end = &(*end)->next;
    event->next = NULL;
    *end = event;
    return true;
}

static void release_ready(struct world *world)
{
    for (struct event **place = &world->held; *place != NULL;) {
        if (must_wait(&world->hosts[(*place)->host], *place))
            place = &(*place)->next;
        else
            world_requeue(world, place);
    }
}

static void lose(struct world *world, struct event **place, const char *why)
{
    struct event *event = *place;

    *place = event->next;
    streams_unqueue(event->conn, event);
    if (world->watch.lost != NULL && event->copy == 0)
        world->watch.lost(world->watch.arg, event->number, why);
    streams_release(event);
}

static void lose_undeliverable(struct world *world)
{
    for (struct event **place = &world->held; *place != NULL;) {
        struct event *event = *place;

        if (is_message(event) && !event->conn->is_open[1 - event->end])
            lose(world, place, "down");
        else if (is_message(event) &&
                 conn_link(event->conn, event->end)->link.faults.is_cut)
            lose(world, place, "cut");
        else
            place = &event->next;
    }
}

static void set_manual(struct world *world, bool is_manual)
{
    if (world->is_manual == is_manual)
        return;
    world->is_manual = is_manual;
    for (int i = 0; i < world->count; i++)
        world_set_rate(world, world->ids[i], is_manual ? 0 : 1);
}

void manual_settle(struct world *world)
{
    uint64_t until_us = world->now_us + MAX_SETTLE_US;

    set_manual(world, true);
    release_ready(world);
    for (int i = 0; i < MAX_SETTLE_EVENTS && world->events.count > 0; i++) {
        const struct event *next = events_first(&world->events);

        /* Such an alarm was set before its clock stopped. */
        if (next->kind == EVENT_ALARM && next->at_us > world->now_us)
            free(events_take(&world->events));
        else if (!world_step(world, until_us))
            break;
    }
    lose_undeliverable(world);
}

static void pass_time(struct world *world, uint64_t duration_us)
{
    uint64_t until_us = world->now_us + duration_us;

    while (world_step(world, until_us))
        ;
}

static bool is_ticking(const struct host *host, int id)
{
    return host->state == HOST_UP && (id == WORLD_ANYONE || id == host->id);
}

/* The time until the next alarm of these clocks, or UINT64_MAX. */
static uint64_t until_alarm_us(const struct world *world, int id)
{
    const struct host *end = world->hosts + world->count;
    uint64_t left_us = UINT64_MAX;

    for (const struct host *host = world->hosts; host < end; host++)
        if (is_ticking(host, id) && host->alarm_us > host->clock_base_us &&
            host->alarm_us - host->clock_base_us < left_us)
            left_us = host->alarm_us - host->clock_base_us;
    return left_us;
}

static void advance(struct world *world, int id, uint64_t duration_us)
{
    struct host *end = world->hosts + world->count;

    pass_time(world, duration_us);
    for (struct host *host = world->hosts; host < end; host++) {
        if (is_ticking(host, id)) {
            host->clock_base_us += duration_us;
            clock_set_alarm(host, host->alarm_us);
        }
    }
    manual_settle(world);
}

/* Timers ring late, but a move of 100 ms must still cover two sleeps of 50 ms. */
static void ring_late_timers(struct world *world, int id)
{
    uint64_t left_us = (uint64_t)MAX_SLACKS * WORLD_SLACK_US;
    uint64_t step_us;

    while ((step_us = until_alarm_us(world, id)) <= left_us) {
        advance(world, id, step_us);
        left_us -= step_us;
    }
}

uint64_t manual_tick(struct world *world, int id, uint64_t limit_us)
{
    uint64_t passed_us = until_alarm_us(world, id);

    if (passed_us > limit_us)
        passed_us = limit_us;
    advance(world, id, passed_us);
    ring_late_timers(world, id);
    return passed_us;
}

void manual_run(struct world *world, uint64_t duration_us)
{
    set_manual(world, false);
    release_ready(world);
    pass_time(world, duration_us);
    set_manual(world, true);
    ring_late_timers(world, WORLD_ANYONE);
}

/* The frame's place in the list, or the list's end. */
static struct event **find(struct world *world, uint64_t frame)
{
    struct event **place = &world->held;

    while (*place != NULL && !(is_message(*place) && (*place)->number == frame))
        place = &(*place)->next;
    return place;
}

static void let_through(struct world *world, struct event **place)
{
    world->released = *place;
    if (*place != NULL)
        world_requeue(world, place);
}

void manual_deliver(struct world *world, uint64_t frame)
{
    let_through(world, find(world, frame));
}

int manual_prevotes(const struct world *world)
{
    static const uint8_t head[] = {FRAME_REQUEST, 4, 0}; /* docs/protocol.md */
    int count = 0;

    for (const struct event *one = world->held; one != NULL; one = one->next)
        count += is_message(one) &&
                 memcmp(one->bytes + TYPE_OFFSET, head, sizeof(head)) == 0;
    return count;
}

void manual_sync(struct host *host)
{
    struct event **place = &host->world->held;

    while (*place != NULL && !((*place)->kind == EVENT_DISK &&
                               (*place)->host == (uint32_t)host->index))
        place = &(*place)->next;
    let_through(host->world, place);
}

void manual_drop(struct world *world, uint64_t frame)
{
    struct event **place = find(world, frame);

    if (*place != NULL)
        lose(world, place, "loss");
}

void manual_duplicate(struct world *world, uint64_t frame)
{
    struct event *event = *find(world, frame);
    struct event *copy;

    if (event == NULL)
        return;
    copy = conn_put(event->conn, event->end, 1 - event->end, EVENT_FRAME,
                    world->now_us, event->bytes, event->len);
    copy->copy = 1;
    copy->number = event->number;
    copy->said = event->said;
    event->conn->half[event->end].waiting_bytes += event->len;
    event->conn->end[event->end]->queued_bytes += event->len;
}
