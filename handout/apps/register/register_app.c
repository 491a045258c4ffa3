/*
 * register_app.c - the node of the elective `register`: its clients' commands in
 * the words of Redis, and the stage below them.
 *
 *     GET key          -> the value, or nil
 *     SET key value    -> OK
 *     DBSIZE           -> how many registers this replica has a copy of
 *     CELLS [key [key]] -> this replica's own copies, for the demo: each key with
 *                         the start of its value, its counter and its writer
 *     STAMP.NEWER counter writer counter writer -> stamp_is_newer, for the tests
 *
 * Any node serves any client. What a client sends without waiting for answers is
 * done in its order.
 */
#include "app.h"
#include "cells.h"
#include "client.h"
#include "co.h"
#include "node.h"
#include "register.h"
#include "service.h"

#define MAX_KEY_BYTES   1024
#define MAX_VALUE_BYTES (512 << 10) /* well within one frame */
#define MAX_SHOWN_BYTES 64          /* of a value in the reply to CELLS */

/* Waits until this node has begun. Whether the words after the command's name are as
 * long as they may be; if not, the client is told. */
static bool await_fits(const struct client_request *request)
{
    await_app_begun();
    if (request->argv[1].len > MAX_KEY_BYTES)
        resp_error(request->reply, "ERR a key has at most %d bytes",
                   MAX_KEY_BYTES);
    else if (request->argc > 2 && request->argv[2].len > MAX_VALUE_BYTES)
        resp_error(request->reply, "ERR a value has at most %d bytes",
                   MAX_VALUE_BYTES);
    else
        return true;
    return false;
}

static void answer_refusal(struct buf *out, enum registered registered)
{
    if (registered == REGISTER_LOST)
        resp_error(out, "LOST no majority has confirmed it; it may yet take "
                        "effect, or never");
    else
        resp_error(out, "CLUSTERDOWN no majority of the nodes answers; nothing "
                        "was written");
}

static void await_get(struct client_request *request)
{
    struct buf value = {0};
    bool is_there = false;

    if (!await_fits(request))
        return;
    enum registered registered = await_register_get(request->argv[1], &value,
                                                    &is_there);
    if (registered != REGISTER_OK)
        answer_refusal(request->reply, registered);
    else if (is_there)
        resp_bulk(request->reply, buf_span(&value));
    else
        client_put_null(request);
    buf_free(&value);
}

static void await_set(struct client_request *request)
{
    if (!await_fits(request))
        return;
    enum registered registered = await_register_set(request->argv[1],
                                                    request->argv[2]);
    if (registered == REGISTER_OK)
        resp_simple(request->reply, "OK");
    else
        answer_refusal(request->reply, registered);
}

static void count_cells(struct client_request *request)
{
    await_app_begun();
    resp_int(request->reply, (int64_t)cells_count());
}

static void await_show_cells(struct client_request *request)
{
    await_app_begun();
    resp_array(request->reply, (size_t)request->argc - 1);
    for (int i = 1; i < request->argc; i++) {
        struct cell cell = cell_get(request->argv[i]);

        if (cell.value.len > MAX_SHOWN_BYTES)
            cell.value.len = MAX_SHOWN_BYTES;
        resp_array(request->reply, 4);
        resp_bulk(request->reply, request->argv[i]);
        resp_bulk(request->reply, cell.value);
        resp_int(request->reply, (int64_t)cell.stamp.counter);
        resp_int(request->reply, (int64_t)cell.stamp.writer);
    }
}

static void compare_stamps(struct client_request *request)
{
    struct stamp a, b;

    if (word_to_uint(request->argv[1], &a.counter) != OK ||
        word_to_uint(request->argv[2], &a.writer) != OK ||
        word_to_uint(request->argv[3], &b.counter) != OK ||
        word_to_uint(request->argv[4], &b.writer) != OK)
        resp_error(request->reply, "ERR a timestamp is two unsigned integers");
    else
        resp_int(request->reply, stamp_is_newer(a, b));
}

static void boot(void *arg)
{
    await_cells_open();
    service_start();
    replica_start();
    rpc_start(); /* last: who has been dialled by this node finds it ready */
    app_has_begun();
}

void app_start(void)
{
    client_add(&(struct client_command){.name = "GET",
                                        .min_argc = 2,
                                        .max_argc = 2,
                                        .keys = {1, 1, 1},
                                        .is_ordered = true,
                                        .fn = await_get});
    client_add(&(struct client_command){.name = "SET",
                                        .min_argc = 3,
                                        .max_argc = 3,
                                        .keys = {1, 1, 1},
                                        .is_write = true,
                                        .is_ordered = true,
                                        .fn = await_set});
    client_command("DBSIZE", 1, 1, count_cells);
    client_command("CELLS", 1, 3, await_show_cells);
    client_command("STAMP.NEWER", 5, 5, compare_stamps);
    app_will_recover();
    co_spawn("boot", boot, NULL);
}

/* To clients that know clusters every node leads. */
struct app_status app_status(void)
{
    return (struct app_status){.role = "replica", .leader = node_id()};
}

void await_app_drain(void)
{
    int outcome = app_is_recovering() ? OK : await_service_drain();

    if (outcome != OK)
        LOG("drain", "ended early: %s", outcome_name(outcome));
}

bool conclave_counts_from_one(void)
{
    return true;
}
