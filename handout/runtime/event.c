/*
 * event.c - see event.h. Whoever waits links a waiter on its own stack into
 * the event; setting the event unlinks it and wakes the coroutine.
 */
#include "event.h"

#include <string.h>

#include "cancel.h"
#include "co.h"
#include "contract.h"
#include "node.h"
#include "outcome.h"
#include "timer.h"

#define MAX_EVENTS_AT_ONCE 64 /* in await_first_of and await_some_of */

/* A coroutine in an event's list. */
struct waiter {
    struct list link; /* in event.waiters or cond.waiters */
    struct co *co;    /* who waits */
};

static void wake_all(struct list *waiters)
{
    while (!list_empty(waiters)) {
        struct waiter *waiter = list_entry(waiters->next, struct waiter, link);

        list_remove(&waiter->link);
        co_wake(waiter->co, OK);
    }
}

static inline int await_in(struct list *waiters, const char *what)
{
    struct waiter waiter = {.co = co_self()};

    list_add(waiters, &waiter.link);
    int outcome = co_wait(what);
    list_remove(&waiter.link);
    return outcome;
}

void event_init(struct event *event, const char *what)
{
    *event = (struct event){.what = what};
    list_init(&event->waiters);
}

void event_set(struct event *event, int64_t value)
{
    if (event->is_set)
        return;
    REQUIRE_INITIALIZED(&event->waiters, "event_init");
    event->is_set = true;
    event->value = value;
    wake_all(&event->waiters);
}

int await_event(struct event *event)
{
    if (event->is_set)
        return OK;
    REQUIRE_INITIALIZED(&event->waiters, "event_init");
    return await_in(&event->waiters, event->what);
}

int await_event_for(struct event *event, uint32_t timeout_ms)
{
    struct cancel scope;

    cancel_open(&scope);
    cancel_after(&scope, timeout_ms);
    int outcome = await_event(event);
    cancel_close(&scope);
    return outcome;
}

static size_t count_set(struct event **events, size_t count)
{
    size_t set = 0;

    for (size_t i = 0; i < count; i++)
        set += events[i]->is_set;
    return set;
}

int await_some_of(struct event **events, size_t count, size_t need)
{
    REQUIRE(count <= MAX_EVENTS_AT_ONCE,
            "a coroutine can wait for at most %d events, but count is %zu",
            MAX_EVENTS_AT_ONCE, count);
    REQUIRE(need <= count, "need (%zu) must not exceed count (%zu)", need,
            count);

    while (count_set(events, count) < need) {
        struct waiter waiters[MAX_EVENTS_AT_ONCE];

        for (size_t i = 0; i < count; i++) {
            waiters[i].co = co_self();
            list_init(&waiters[i].link);
            if (events[i]->is_set)
                continue;
            REQUIRE_INITIALIZED(&events[i]->waiters, "event_init");
            list_add(&events[i]->waiters, &waiters[i].link);
        }
        int outcome = co_wait(events[0]->what);
        for (size_t i = 0; i < count; i++)
            list_remove(&waiters[i].link);
        if (outcome != OK)
            return outcome;
    }
    return OK;
}

int await_first_of(struct event **events, size_t count)
{
    REQUIRE(count > 0, "there must be at least one event to wait for");

    int outcome = await_some_of(events, count, 1);
    if (outcome != OK)
        return outcome;
    for (size_t i = 0; i < count; i++)
        if (events[i]->is_set)
            return (int)i;
    return CANCELLED; /* not reached: one of them is set */
}

void cond_init(struct cond *cond, const char *what)
{
    cond->what = what;
    list_init(&cond->waiters);
}

void cond_broadcast(struct cond *cond)
{
    REQUIRE_INITIALIZED(&cond->waiters, "cond_init");
    wake_all(&cond->waiters);
}

static uint32_t recheck_ms; /* see cond_recheck */

void cond_recheck(uint32_t every_ms)
{
    recheck_ms = every_ms;
}

static void look_again(void *co)
{
    co_wake(co, OK);
}

int await_cond(struct cond *cond)
{
    struct timer timer = {0};

    REQUIRE_INITIALIZED(&cond->waiters, "cond_init");
    if (recheck_ms > 0)
        timer_set(&timer, node_now_us() + (uint64_t)recheck_ms * 1000,
                  look_again, co_self());
    int outcome = await_in(&cond->waiters, cond->what);
    timer_stop(&timer);
    return outcome;
}

int await_cond_for(struct cond *cond, uint32_t timeout_ms)
{
    struct cancel scope;

    cancel_open(&scope);
    cancel_after(&scope, timeout_ms);
    int outcome = await_cond(cond);
    cancel_close(&scope);
    return outcome;
}

void quorum_init(struct quorum *quorum, const char *what, int total, int need)
{
    REQUIRE(total >= 1 && total <= MAX_NODES,
            "a quorum must have 1 to %d voters, but total is %d", MAX_NODES,
            total);
    REQUIRE(need >= 1 && need <= total,
            "need must be from 1 to total (%d), but is %d", total, need);

    memset(quorum, 0, sizeof *quorum);
    event_init(&quorum->decided, what);
    quorum->total = total;
    quorum->need = need;
}

bool quorum_vote(struct quorum *quorum, int voter, bool agrees)
{
    REQUIRE(voter >= 0 && voter < MAX_NODES,
            "voter must be a node id from 0 to %d, but is %d", MAX_NODES - 1,
            voter);
    REQUIRE(quorum->total > 0, "call quorum_init before you count votes");

    if (quorum->has_voted[voter])
        return false;
    quorum->has_voted[voter] = true;
    if (agrees)
        quorum->agreed++;
    else
        quorum->refused++;

    if (quorum->agreed >= quorum->need)
        event_set(&quorum->decided, QUORUM_YES);
    else if (quorum->total - quorum->refused < quorum->need)
        event_set(&quorum->decided, QUORUM_NO);
    return true;
}

int await_quorum(struct quorum *quorum)
{
    REQUIRE(quorum->total > 0, "call quorum_init before you wait");

    int outcome = await_event(&quorum->decided);

    return outcome == OK ? (int)quorum->decided.value : outcome;
}

int majority(int total)
{
    return total / 2 + 1;
}
