/*
 * client_info.c - INFO: how a node is, in sections; and CLIENT LIST.
 *
 *     # Raft
 *     raft_role:leader
 *     term:3
 *
 * Names are those of Redis where it has one for the same thing: tools look for
 * them.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "app.h"
#include "client.h"
#include "client_cluster.h"
#include "client_commands.h"
#include "client_health.h"
#include "co.h"
#include "conclave_wait.h"
#include "node.h"

#define MAX_SECTIONS 12

static uint64_t started_us; /* on the node's clock */
static bool has_redis_role; /* the INFO being written has Redis's `role` */

void client_put_line(struct buf *out, const char *format, ...)
{
    char line[MAX_ADDRESS_BYTES + 256];
    va_list args;

    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    put_bytes(out, bytes_text(line));
}

/* ---- Sections -------------------------------------------------------------- */

static void put_server(struct buf *out)
{
    client_put_line(out, "redis_version:%s\r\n", SPOKEN_VERSION);
    client_put_line(out, "server_name:conclave\r\nredis_mode:cluster\r\n");
    client_put_line(
        out, "tcp_port:%d\r\n",
        client_address(config_find(node_config(), node_id()), PORT_RESP).port);
    client_put_line(out, "uptime_in_seconds:%" PRIu64 "\r\n",
                    (node_upcall_us() - started_us) / 1000000);
    client_put_line(out, "node_id:%d\r\n", node_id());
    client_put_line(out, "incarnation:%" PRIu64 "\r\n", node_incarnation());
    client_put_line(out, "coroutines:%zu\r\n", co_count());
}

static void put_clients(struct buf *out)
{
    struct client_counts counts = client_counts();

    client_put_line(out, "connected_clients:%" PRIu64 "\r\n", counts.connected);
    client_put_line(out, "blocked_clients:0\r\n");
}

static void put_stats(struct buf *out)
{
    struct client_counts clients = client_counts();
    struct node_counts asked = node_counts();

    client_put_line(out, "total_connections_received:%" PRIu64 "\r\n",
                    clients.accepted);
    client_put_line(out, "total_commands_processed:%" PRIu64 "\r\n",
                    clients.requests);
    client_put_line(out, "stream_writes:%" PRIu64 "\r\n", asked.stream_writes);
    client_put_line(out, "stream_bytes:%" PRIu64 "\r\n", asked.stream_bytes);
    client_put_line(out, "disk_writes:%" PRIu64 "\r\n", asked.disk_writes);
    client_put_line(out, "disk_syncs:%" PRIu64 "\r\n", asked.disk_syncs);
}

/* The followers that are up. Returns how many there are. */
static int find_replicas(const struct client_health *health,
                         const struct config_node *replicas[MAX_NODES])
{
    const struct config *config = node_config();
    int count = 0;

    for (int i = 0; i < config->node_count; i++) {
        int id = config->nodes[i].id;
        if (id != node_id() && !health->peers[id].is_down)
            replicas[count++] = &config->nodes[i];
    }
    return count;
}

/* Whole seconds; -1 stays -1, which Redis uses for "never". */
static int64_t to_seconds(int64_t ms)
{
    return ms < 0 ? -1 : ms / 1000;
}

static void put_as_master(struct buf *out, const struct client_health *health)
{
    const struct config_node *replicas[MAX_NODES];
    int count = find_replicas(health, replicas);

    client_put_line(out, "role:master\r\nconnected_slaves:%d\r\n", count);
    for (int i = 0; i < count; i++) {
        struct client_address at = client_address(replicas[i], PORT_RESP);
        const struct client_peer *peer = &health->peers[replicas[i]->id];

        if (peer->silent_ms >= 0) /* else its progress is not tracked */
            client_put_line(out,
                            "slave%d:ip=%s,port=%d,state=online,offset=%" PRIu64
                            ",lag=%" PRId64 "\r\n",
                            i, at.host, at.port, peer->offset,
                            to_seconds(peer->silent_ms));
    }
}

static void put_as_replica(struct buf *out, const struct client_health *health,
                           const struct app_status *app)
{
    const struct config_node *leader = config_find(node_config(), app->leader);
    int64_t silent_s = to_seconds(health->leader_silent_ms);

    client_put_line(out, "role:slave\r\nmaster_link_status:%s\r\n",
                    leader ? "up" : "down");
    if (leader) {
        struct client_address at = client_address(leader, PORT_RESP);
        client_put_line(out, "master_host:%s\r\nmaster_port:%d\r\n", at.host,
                        at.port);
    }
    if (silent_s >= 0)
        client_put_line(out, "%s:%" PRId64 "\r\n",
                        leader ? "master_last_io_seconds_ago"
                               : "master_link_down_since_seconds",
                        silent_s);
    client_put_line(out, "slave_repl_offset:%" PRIu64 "\r\n",
                    app->last_applied);
    client_put_line(out, "slave_read_only:1\r\nconnected_slaves:0\r\n");
}

/* As Redis tells it: there are masters and slaves. Offsets count log entries. */
static void put_replication(struct buf *out)
{
    struct client_health health = client_health();
    struct app_status app = app_status();
    bool leads = app.leader == node_id();

    if (leads)
        put_as_master(out, &health);
    else
        put_as_replica(out, &health, &app);
    client_put_line(out, "master_repl_offset:%" PRIu64 "\r\n",
                    leads ? app.commit_index : app.last_applied);
}

/* ROLE: the same as an array. */
static void tell_role(struct client_request *request)
{
    const struct config_node *replicas[MAX_NODES];
    struct client_health health = client_health();
    struct app_status app = app_status();
    struct buf *out = request->reply;
    struct client_address at = {{0}, 0};

    if (app.leader != node_id()) {
        const struct config_node *leader = config_find(node_config(),
                                                       app.leader);
        if (leader)
            at = client_address(leader, PORT_RESP);
        resp_array(out, 5);
        resp_text(out, "slave");
        resp_text(out, at.host);
        resp_int(out, at.port);
        resp_text(out, leader ? "connected" : "connect");
        resp_int(out, (int64_t)app.last_applied);
        return;
    }
    int count = find_replicas(&health, replicas);
    resp_array(out, 3);
    resp_text(out, "master");
    resp_int(out, (int64_t)app.commit_index);
    resp_array(out, count);
    for (int i = 0; i < count; i++) {
        char number[24];
        at = client_address(replicas[i], PORT_RESP);
        resp_array(out, 3);
        resp_text(out, at.host);
        snprintf(number, sizeof number, "%d", at.port);
        resp_text(out, number);
        snprintf(number, sizeof number, "%" PRIu64,
                 health.peers[replicas[i]->id].offset);
        resp_text(out, number);
    }
}

/* Clients read INFO into a table, so no field may occur twice. Raft's role has the
 * name `role` only in a reply without the Replication section. */
static void put_raft(struct buf *out)
{
    struct app_status app = app_status();

    client_put_line(out, "raft_role:%s\r\n", app.role);
    if (!has_redis_role)
        client_put_line(out, "role:%s\r\n", app.role);
    client_put_line(out, "term:%" PRIu64 "\r\n", app.term);
    client_put_line(out, "leader:%d\r\n", app.leader);
    client_put_line(out, "commit:%" PRIu64 "\r\n", app.commit_index);
    client_put_line(out, "applied:%" PRIu64 "\r\n", app.last_applied);
    client_put_line(out, "nodes:%d\r\n", node_config()->node_count);
    conclave_put_wait_fields(out);
}

static void put_cluster(struct buf *out)
{
    client_put_line(out, "cluster_enabled:1\r\n");
}

/* ---- INFO ------------------------------------------------------------------ */

/* A part of what INFO tells. */
struct section {
    const char *name;             /* as its heading has it */
    void (*put)(struct buf *out); /* its lines */
};

static struct section sections[MAX_SECTIONS] = {
    {"Server", put_server}, {"Clients", put_clients},
    {"Stats", put_stats},   {"Replication", put_replication},
    {"Raft", put_raft},     {"Cluster", put_cluster}};

void client_info(const char *name, void (*put)(struct buf *out))
{
    int at = 0;

    while (sections[at].name)
        at++;
    if (at + 1 == MAX_SECTIONS)
        node_fatal("too many INFO sections to add '%s'; raise MAX_SECTIONS",
                   name);
    sections[at] = (struct section){name, put};
}

static bool is_wanted(const struct client_request *request, const char *name)
{
    for (int i = 1; i < request->argc; i++)
        if (word_is(request->argv[i], name) ||
            word_is(request->argv[i], "default") ||
            word_is(request->argv[i], "all") ||
            word_is(request->argv[i], "everything"))
            return true;
    return request->argc == 1;
}

static void info(struct client_request *request)
{
    struct buf text = {0};

    has_redis_role = is_wanted(request, "Replication");
    for (const struct section *at = sections; at->name; at++) {
        if (!is_wanted(request, at->name))
            continue;
        client_put_line(&text, "%s# %s\r\n", text.len > 0 ? "\r\n" : "",
                        at->name);
        at->put(&text);
    }
    resp_bulk(request->reply, buf_span(&text));
    buf_free(&text);
}

/* ---- CLIENT LIST ----------------------------------------------------------- */

void client_put_facts(struct client *client, void *lines)
{
    const struct client_profile *profile = client_profile(client);
    uint64_t now_us = node_upcall_us();

    client_put_line(
        lines, "id=%" PRIu64 " name=%.*s", profile->id, (int)profile->name.len,
        profile->name.len > 0 ? (const char *)profile->name.data : "");
    client_put_line(lines,
                    " age=%" PRIu64 " idle=%" PRIu64 " flags=N db=0 sub=0 "
                    "psub=0 multi=-1 qbuf=0 qbuf-free=0 argv-mem=0 obl=0 "
                    "oll=0 omem=0 tot-mem=%zu resp=%d user=default\n",
                    (now_us - profile->began_us) / 1000000,
                    (now_us - profile->heard_us) / 1000000,
                    client_held_bytes(client), profile->protocol);
}

void client_info_start(void)
{
    started_us = node_upcall_us();
    client_command("INFO", 1, 0, info);
    client_command("ROLE", 1, 1, tell_role);
}
