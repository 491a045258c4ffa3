/*
 * coordinator.c - Elective register, part B: rounds that operations share.
 *
 * What clients ask of one register at one node meanwhile is gathered, and done
 * together: all ask for the newest value once, and of all Sets the last one
 * writes. The others took effect the moment before, and nobody saw them.
 *
 *     asked:   Get  Set a | Get  Set b  Set c  Get |
 *     round 1  read, write a                       |
 *     round 2                read, write c; both Gets return c
 */
#include <stdlib.h>

#include "cancel.h"
#include "cells.h"
#include "co.h"
#include "event.h"
#include "node.h"
#include "register_msg.h"
#include "retry.h"

#define AGAIN_MS 250 /* after which a replica is asked again */

/* What a client has asked for; it lies on the stack of who waits. */
struct operation {
    struct operation *next; /* asked before it */
    struct bytes value;     /* of a Set */
    struct buf *result;     /* of a Get; NULL: a Set */
    bool is_there;          /* of a Get: ever written */
    bool is_writing;        /* its value may be on a replica */
    uint64_t until_us;      /* it waits no longer */
    struct event done;      /* set with what came of it */
};

/* A register that somebody asks for. */
struct desk {
    struct desk *next;         /* of all that are open */
    struct buf key;            /* whose it is */
    struct operation *waiting; /* for the next round, the latest first */
    struct operation *served;  /* by this one */
};

/* One question to all replicas. */
struct poll {
    struct buf question; /* the body */
    uint16_t method;     /* LocalRead or LocalWrite */
    int said;            /* how many have answered */
    int running;         /* coroutines that ask */
    struct stamp newest; /* that an answer has shown */
    struct buf value;    /* which goes with it */
    int holders;         /* answers that have shown it */
    struct cond news;    /* said or running has changed */
};

struct asker {
    struct poll *poll; /* on whose behalf */
    int node;          /* whom */
};

static struct desk *desks;

static void take_answer(struct poll *poll, struct cell cell)
{
    if (stamp_is_newer(cell.stamp, poll->newest)) {
        poll->newest = cell.stamp;
        poll->holders = 0;
        buf_clear(&poll->value);
        put_bytes(&poll->value, cell.value);
    }
    poll->holders += !stamp_is_newer(poll->newest, cell.stamp);
}

static void ask(void *arg)
{
    struct asker *asker = arg;
    struct poll *poll = asker->poll;
    struct rpc_call call = {.peer = asker->node,
                            .method = poll->method,
                            .body = buf_span(&poll->question),
                            .timeout_ms = AGAIN_MS};
    struct buf reply = {0};

    for (;;) {
        struct cell cell = {0};

        buf_clear(&reply);
        int outcome = await_call(&call, &reply);
        if (outcome == OK && poll->method == METHOD_LOCAL_READ)
            outcome = get_local_read_reply(buf_span(&reply), &cell);
        if (outcome == OK) {
            take_answer(poll, cell);
            poll->said++;
            break;
        }
        if (cancel_reason(co_token()) != 0 || await_sleep(AGAIN_MS / 5) != OK)
            break;
    }
    buf_free(&reply);
    poll->running--;
    cond_broadcast(&poll->news);
}

/* Whether a majority has answered before a time. */
static bool await_poll(struct poll *poll, uint64_t until_us)
{
    const struct config *config = node_config();
    struct asker askers[MAX_NODES];
    struct cancel scope;

    cond_init(&poll->news, "answers of replicas");
    cancel_open(&scope);
    cancel_at(&scope, until_us);
    for (int i = 0; i < config->node_count; i++) {
        askers[i] = (struct asker){poll, config->nodes[i].id};
        poll->running++;
        co_spawn_under(&scope, "ask replica", ask, &askers[i]);
    }
    while (2 * poll->said <= config->node_count &&
           await_cond(&poll->news) == OK)
        ;
    cancel_fire(&scope, CANCELLED);
    struct cancel *former = co_use(NULL);
    while (poll->running > 0)
        await_cond(&poll->news);
    co_use(former);
    cancel_close(&scope);
    buf_free(&poll->question);
    return 2 * poll->said > config->node_count;
}

static struct stamp next_stamp(struct stamp seen)
{
    static uint64_t made; /* by this life of the node */

    return (struct stamp){.counter = seen.counter + 1,
                          .writer = node_incarnation() << 32 |
                                    (uint64_t)node_id() << 24 |
                                    (++made & 0xffffff)};
}

/* Until when the last of them waits; and the last Set, or NULL. */
static uint64_t look_through(struct operation *served, struct operation **set)
{
    uint64_t until_us = 0;

    *set = NULL;
    for (struct operation *one = served; one; one = one->next) {
        if (one->until_us > until_us)
            until_us = one->until_us;
        if (!one->result && !*set)
            *set = one;
    }
    return until_us;
}

static void answer(struct desk *desk, bool is_done, struct bytes value,
                   bool is_there)
{
    while (desk->served) {
        struct operation *one = desk->served;

        desk->served = one->next;
        if (one->result && is_done)
            put_bytes(one->result, value);
        one->is_there = is_there;
        event_set(&one->done, is_done           ? REGISTER_OK
                              : one->is_writing ? REGISTER_LOST
                                                : REGISTER_UNAVAILABLE);
    }
}

static void await_round(struct desk *desk)
{
    struct poll read = {.method = METHOD_LOCAL_READ};
    struct poll write = {.method = METHOD_LOCAL_WRITE};
    struct operation *set;
    uint64_t until_us = look_through(desk->served, &set);
    struct buf value = {0};

    put_local_read(&read.question, buf_span(&desk->key));
    bool is_done = await_poll(&read, until_us);
    struct cell cell = {read.newest, buf_span(&read.value)};

    look_through(desk->served, &set); /* some may have gone */
    if (is_done && set) {
        put_bytes(&value, set->value);
        cell = (struct cell){next_stamp(read.newest), buf_span(&value)};
        for (struct operation *one = desk->served; one; one = one->next)
            one->is_writing = !one->result;
    }
    if (is_done && (set || read.holders < read.said)) {
        put_local_write(&write.question, buf_span(&desk->key), cell);
        is_done = await_poll(&write, until_us);
    }
    answer(desk, is_done, cell.value, cell.stamp.counter > 0);
    buf_free(&value);
    buf_free(&read.value);
    buf_free(&write.value);
}

static void run_desk(void *arg)
{
    struct desk *desk = arg;

    while (desk->waiting) {
        desk->served = desk->waiting;
        desk->waiting = NULL;
        await_round(desk);
    }
    struct desk **at = &desks;
    while (*at != desk)
        at = &(*at)->next;
    *at = desk->next;
    buf_free(&desk->key);
    free(desk);
}

static struct desk *desk_of(struct bytes key)
{
    for (struct desk *desk = desks; desk; desk = desk->next)
        if (bytes_equal(buf_span(&desk->key), key))
            return desk;

    struct desk *desk = calloc(1, sizeof *desk);
    if (!desk)
        node_fatal("out of memory for a register");
    put_bytes(&desk->key, key);
    desk->next = desks;
    desks = desk;
    co_spawn("register", run_desk, desk);
    return desk;
}

static void leave(struct operation **list, const struct operation *gone)
{
    for (; *list; list = &(*list)->next)
        if (*list == gone) {
            *list = gone->next;
            return;
        }
}

static enum registered await_operation(struct bytes key, struct operation *one)
{
    struct desk *desk = desk_of(key);
    struct cancel limit;

    one->until_us = node_now_us() + REGISTER_LIMIT_MS * 1000;
    event_init(&one->done, "a round of the register");
    one->next = desk->waiting;
    desk->waiting = one;

    cancel_open(&limit);
    cancel_at(&limit, one->until_us);
    int outcome = await_event(&one->done);
    cancel_close(&limit);
    if (outcome == OK || one->done.is_set)
        return (enum registered)one->done.value;
    leave(&desk->waiting, one);
    leave(&desk->served, one);
    return one->is_writing ? REGISTER_LOST : REGISTER_UNAVAILABLE;
}

enum registered await_register_set(struct bytes key, struct bytes value)
{
    struct operation one = {.value = value};

    return await_operation(key, &one);
}

enum registered await_register_get(struct bytes key, struct buf *value,
                                   bool *is_there)
{
    struct operation one = {.result = value};
    enum registered registered = await_operation(key, &one);

    *is_there = one.is_there;
    return registered;
}
