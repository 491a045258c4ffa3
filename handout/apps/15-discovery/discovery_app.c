/*
 * discovery_app.c - the clients' commands of the discovery elective, and the
 * functions of discovery_roster.h. Every node answers from its own roster.
 *
 *     JOIN node, LEAVE          SIGTERM also makes a node leave
 *     SERVICE port|STOP|HANG    controls the simulated local service
 *     MEMBERS                   [node, state, port] for each known node
 *     KNOWN                     the number of those nodes
 *     SERVERS                   "node:port node:port ..."
 *     SCRIPT node port ...      for tests: sets rows, and ignores the agent's
 *                               calls of roster_set until the next restart
 *     CHANGES                   for tests: [age in ms, node, state, port] for
 *                               each change since the last CHANGES
 */
#include <inttypes.h>
#include <stdio.h>

#include "app.h"
#include "cancel.h"
#include "client.h"
#include "co.h"
#include "discovery_agent.h"
#include "discovery_feed.h"
#include "discovery_roster.h"
#include "discovery_subscribers.h"
#include "service.h"

#define MAX_CHANGES  4096
#define MAX_CHECK_MS 295

struct row {
    int node;
    enum roster_state state;
    uint16_t port;
    uint64_t set_us;
};

static const char *const state_names[] = {"unknown", "alive", "suspect",
                                          "failed", "left"};
static struct row rows[MAX_NODES], changes[MAX_CHANGES];
static uint64_t change_count;
static uint16_t service_port;
static bool service_hangs, has_left, is_scripted;

static struct row *row_of(int node)
{
    if (node < 0 || node >= MAX_NODES)
        node_fatal("the roster has no node %d; ids range from 0 to %d", node,
                   MAX_NODES - 1);
    return &rows[node];
}

static void set_row(int node, enum roster_state state, uint16_t port)
{
    struct row *row = row_of(node);
    uint16_t old_port = row->port;

    if ((unsigned)state > ROSTER_LEFT)
        node_fatal("roster_set: %d is not an enum roster_state", (int)state);
    if (state != ROSTER_ALIVE && state != ROSTER_SUSPECT)
        port = 0;
    if (row->state == state && row->port == port)
        return;
    *row = (struct row){node, state, port, node_now_us()};
    changes[change_count++ % MAX_CHANGES] = *row;
    LOG("roster", "node %d is %s, port %d", node, state_names[state], port);
    if (port != old_port)
        feed_changed(node, port);
}

void roster_set(int node, enum roster_state state, uint16_t port)
{
    if (!is_scripted)
        set_row(node, state, port);
}

uint16_t roster_server(int node)
{
    return row_of(node)->port;
}

int await_local_check(uint16_t *port)
{
    int outcome = await_sleep(node_random_between(1, MAX_CHECK_MS));

    if (service_hangs)
        while (outcome == OK)
            outcome = await_sleep(UINT32_MAX);
    if (outcome != OK)
        return outcome;
    if (service_port == 0)
        return RPC_UNREACHABLE;
    *port = service_port;
    return OK;
}

static void control_service(struct client_request *request)
{
    struct bytes word = request->argv[1];
    uint64_t port = 0;

    if (!word_is(word, "HANG") && !word_is(word, "STOP") &&
        (word_to_uint(word, &port) != OK || port == 0 || port > UINT16_MAX)) {
        resp_error(request->reply, "ERR SERVICE takes a port, STOP or HANG");
        return;
    }
    service_hangs = word_is(word, "HANG");
    service_port = (uint16_t)port;
    resp_simple(request->reply, "OK");
}

static void join(struct client_request *request)
{
    uint64_t contact;

    if (word_to_uint(request->argv[1], &contact) != OK ||
        contact >= MAX_NODES || !config_find(node_config(), (int)contact)) {
        resp_error(request->reply, "ERR the network has no such node");
    } else if (has_left) {
        resp_error(request->reply, "ERR this node has left; restart it first");
    } else {
        if ((int)contact != node_id())
            agent_join((int)contact);
        resp_simple(request->reply, "OK");
    }
}

static void await_leave_once(void)
{
    struct cancel limit;

    if (has_left)
        return;
    has_left = true;
    cancel_open(&limit);
    cancel_after(&limit, AGENT_LEAVE_MS);
    await_agent_leave();
    cancel_close(&limit);
}

static void await_leave(struct client_request *request)
{
    await_leave_once();
    resp_simple(request->reply, "OK");
}

static void put_row(struct buf *reply, const struct row *row)
{
    resp_int(reply, row->node);
    resp_text(reply, state_names[row->state]);
    resp_int(reply, row->port);
}

static int known_count(void)
{
    int count = 0;

    for (int node = 0; node < MAX_NODES; node++)
        count += rows[node].state != ROSTER_UNKNOWN;
    return count;
}

static void count_members(struct client_request *request)
{
    resp_int(request->reply, known_count());
}

static void list_members(struct client_request *request)
{
    resp_array(request->reply, known_count());
    for (int node = 0; node < MAX_NODES; node++)
        if (rows[node].state != ROSTER_UNKNOWN) {
            resp_array(request->reply, 3);
            put_row(request->reply, &rows[node]);
        }
}

static void list_changes(struct client_request *request)
{
    if (change_count > MAX_CHANGES) {
        resp_error(request->reply, "ERR the roster changed %" PRIu64 " times",
                   change_count);
    } else {
        resp_array(request->reply, (int)change_count);
        for (uint64_t i = 0; i < change_count; i++) {
            resp_array(request->reply, 4);
            resp_int(request->reply,
                     (int64_t)(node_now_us() - changes[i].set_us) / 1000);
            put_row(request->reply, &changes[i]);
        }
    }
    change_count = 0;
}

static void list_servers(struct client_request *request)
{
    char text[MAX_NODES * sizeof " 15:65535"] = "";
    size_t len = 0;

    for (int node = 0; node < MAX_NODES; node++)
        if (rows[node].port)
            len += snprintf(text + len, sizeof text - len, "%s%d:%d",
                            len ? " " : "", node, rows[node].port);
    resp_text(request->reply, text);
}

static void script(struct client_request *request)
{
    for (int i = 1; i < request->argc; i += 2) {
        uint64_t node, port;

        if (i + 1 == request->argc ||
            word_to_uint(request->argv[i], &node) != OK || node >= MAX_NODES ||
            word_to_uint(request->argv[i + 1], &port) != OK ||
            port > UINT16_MAX) {
            resp_error(request->reply,
                       "ERR SCRIPT takes nodes and their ports");
            return;
        }
        is_scripted = true;
        set_row((int)node, ROSTER_ALIVE, (uint16_t)port);
    }
    resp_simple(request->reply, "OK");
}

void app_start(void)
{
    client_command("JOIN", 2, 2, join);
    client_command("LEAVE", 1, 1, await_leave);
    client_command("SERVICE", 2, 2, control_service);
    client_command("MEMBERS", 1, 1, list_members);
    client_command("KNOWN", 1, 1, count_members);
    client_command("SERVERS", 1, 1, list_servers);
    client_command("SCRIPT", 3, 0, script);
    client_command("CHANGES", 1, 1, list_changes);
    conclave_subscribers_start();
    service_start();
    agent_start();
    rpc_start();
}

struct app_status app_status(void)
{
    return (struct app_status){.role = "agent", .leader = node_id()};
}

void await_app_drain(void)
{
    await_leave_once();
    await_service_drain();
}
