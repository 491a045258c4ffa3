/*
 * client_cluster.c - what libraries ask that know clusters: who serves which
 * keys; see client_cluster.h.
 *
 * To them the leader of a replica group serves its keys, which are all keys where
 * there is one group, and its followers are replicas; a -MOVED tells them of the
 * next leader.
 */
#include "client_cluster.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "app.h"
#include "client_commands.h"
#include "client_health.h"
#include "conclave_addresses.h"
#include "conclave_wait.h"
#include "node.h"

/* ---- Addresses and slots --------------------------------------------------- */

/* "host:port" or "[host]:port" taken apart. */
static struct client_address split(const char *text)
{
    struct client_address address = {{0}, 0};
    const char *colon = strrchr(text, ':');
    int64_t port = 0;

    if (!colon || word_to_int(bytes_text(colon + 1), &port) != OK)
        return address;
    bool has_brackets = text[0] == '[' && colon[-1] == ']';
    memcpy(address.host, text + has_brackets,
           (size_t)(colon - text) - 2 * has_brackets);
    address.port = (int)port;
    return address;
}

/* Whether a host's name says only that all addresses of a machine are meant. */
static bool is_everywhere(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 ||
           strcmp(host, "*") == 0;
}

struct client_address client_address(const struct config_node *node,
                                     enum client_port port)
{
    struct client_address address = split(port == PORT_TEXT ? node->text
                                                            : node->client);
    struct client_address other = split(node->announce);

    if (address.port == 0)
        return address;
    if (other.port > 0 && port == PORT_RESP)
        return other;
    if (other.port == 0 && is_everywhere(address.host))
        other = split(node->dial);
    else if (other.port == 0)
        return address;
    address = (struct client_address){.port = address.port};
    if (!is_everywhere(other.host))
        memcpy(address.host, other.host, sizeof address.host);
    return address;
}

/* CRC-16 as XMODEM has it (x^16 + x^12 + x^5 + 1), a byte at a time. */
static uint16_t crc16(struct bytes bytes)
{
    uint16_t crc = 0;

    for (size_t i = 0; i < bytes.len; i++) {
        unsigned top = (unsigned)(crc >> 8 ^ bytes.data[i]);
        top ^= top >> 4;
        crc = (uint16_t)((unsigned)crc << 8 ^ top << 12 ^ top << 5 ^ top);
    }
    return crc;
}

int client_slot(struct bytes key)
{
    const uint8_t *from = key.len > 0 ? memchr(key.data, '{', key.len) : NULL;
    size_t left = from ? key.len - (size_t)(++from - key.data) : 0;
    const uint8_t *to = left > 0 ? memchr(from, '}', left) : NULL;

    if (to && to > from)
        key = bytes_of(from, (size_t)(to - from));
    return crc16(key) % CLIENT_SLOTS;
}

void client_put_moved(struct buf *out, const struct config_node *node,
                      struct bytes key)
{
    struct client_address address = client_address(node, PORT_RESP);

    resp_error(out, "MOVED %d %s:%d", client_slot(key), address.host,
               address.port);
}

/* ---- CLUSTER ---------------------------------------------------------------- */

/* A node as an entry of CLUSTER SLOTS: host, port, a name for it. */
static void put_node(struct client_request *request,
                     const struct config_node *node)
{
    struct client_address address = client_address(node, PORT_RESP);
    struct buf *out = request->reply;
    char name[CLIENT_NODE_NAME_BYTES];

    client_node_name(node, name);
    resp_array(out, 3);
    if (address.host[0])
        resp_text(out, address.host);
    else
        client_put_null(request); /* the host at which this answer came */
    resp_int(out, address.port);
    resp_text(out, name);
}

/* The leader of this node's group serves all slots. */
static int own_range(struct client_range ranges[], int room)
{
    int leader = app_status().leader;

    if (leader == NO_NODE || room < 1)
        return 0;
    ranges[0] = (struct client_range){
        .last = CLIENT_SLOTS - 1,
        .group = config_find(node_config(), node_id())->group,
        .leader = leader};
    return 1;
}

int (*client_ranges)(struct client_range ranges[], int room) = own_range;

/* A group's nodes that clients are told of. Returns how many. */
static int find_members(int group, const struct config_node *members[MAX_NODES])
{
    const struct config *config = node_directory();
    int count = 0;

    for (int i = 0; i < config->node_count; i++)
        if (config->nodes[i].group == group &&
            client_is_listed(&config->nodes[i]))
            members[count++] = &config->nodes[i];
    return count;
}

/* A range of slots: the leader, then the others that are up. */
static void put_slots(struct client_request *request,
                      const struct client_range *range)
{
    const struct config_node *members[MAX_NODES];
    struct client_health health = client_health();
    int count = 0;

    for (int i = 0, all = find_members(range->group, members); i < all; i++)
        if (members[i]->id == range->leader ||
            !health.peers[members[i]->id].is_down)
            members[count++] = members[i];
    resp_array(request->reply, 2 + count);
    resp_int(request->reply, range->first);
    resp_int(request->reply, range->last);
    for (int turn = 0; turn < 2; turn++)
        for (int i = 0; i < count; i++)
            if ((members[i]->id == range->leader) == (turn == 0))
                put_node(request, members[i]);
}

/* A node in CLUSTER SHARDS. */
static void put_replica(struct client_request *request,
                        const struct config_node *node, bool leads)
{
    struct client_address address = client_address(node, PORT_RESP);
    struct client_peer peer = client_health().peers[node->id];
    struct buf *out = request->reply;
    char name[CLIENT_NODE_NAME_BYTES];
    client_node_name(node, name);
    const char *const pairs[][2] = {
        {"id", name},
        {"ip", address.host},
        {"endpoint", address.host},
        {"role", leads ? "master" : "replica"},
        {"health", peer.is_down ? "failed" : "online"}};

    client_put_map(request, 7);
    for (size_t p = 0; p < sizeof pairs / sizeof pairs[0]; p++) {
        resp_text(out, pairs[p][0]);
        resp_text(out, pairs[p][1]);
    }
    resp_text(out, "port");
    resp_int(out, address.port);
    resp_text(out, "replication-offset");
    resp_int(out, (int64_t)peer.offset);
}

/* The same range as a map: CLUSTER SHARDS. */
static void put_shard(struct client_request *request,
                      const struct client_range *range)
{
    const struct config_node *members[MAX_NODES];
    int count = find_members(range->group, members);
    struct buf *out = request->reply;

    client_put_map(request, 2);
    resp_text(out, "slots");
    resp_array(out, 2);
    resp_int(out, range->first);
    resp_int(out, range->last);
    resp_text(out, "nodes");
    resp_array(out, count);
    for (int i = 0; i < count; i++)
        put_replica(request, members[i], members[i]->id == range->leader);
}

/* A node's line in CLUSTER NODES, and behind it the slots that it serves. */
static void put_line(struct buf *lines, const struct config_node *node,
                     const struct client_range ranges[], int count)
{
    struct client_address address = client_address(node, PORT_RESP);
    struct client_peer peer = client_health().peers[node->id];
    bool is_self = node->id == node_id();
    int64_t heard_ms = is_self || peer.silent_ms < 0
                           ? 0
                           : node_wall_us() / 1000 - peer.silent_ms;
    const struct config_node *master = NULL;
    char line[MAX_ADDRESS_BYTES + 200];
    char name[CLIENT_NODE_NAME_BYTES];
    char masters_name[CLIENT_NODE_NAME_BYTES] = "-";

    for (int i = 0; i < count; i++)
        if (ranges[i].group == node->group)
            master = config_find(node_directory(), ranges[i].leader);
    /* A group without slots has no replicas, as far as libraries care. */
    bool leads = !master || node == master;
    if (master && !leads)
        client_node_name(master, masters_name);
    client_node_name(node, name);
    snprintf(line, sizeof line,
             "%s %s:%d@%d %s%s%s %s 0 %" PRId64 " %" PRIu64 " %s", name,
             address.host, address.port, split(node->dial).port,
             is_self ? "myself," : "", leads ? "master" : "slave",
             peer.is_down ? ",fail" : "", masters_name, heard_ms,
             app_status().term, peer.is_down ? "disconnected" : "connected");
    put_bytes(lines, bytes_text(line));
    for (int i = 0; i < count && leads; i++) {
        if (ranges[i].group != node->group)
            continue;
        snprintf(line, sizeof line, " %d-%d", ranges[i].first, ranges[i].last);
        put_bytes(lines, bytes_text(line));
    }
    put_bytes(lines, bytes_text("\n"));
}

static void put_nodes(struct client_request *request,
                      const struct client_range ranges[], int count)
{
    const struct config *config = node_directory();
    struct buf lines = {0};

    for (int i = 0; i < config->node_count; i++)
        if (client_is_listed(&config->nodes[i]))
            put_line(&lines, &config->nodes[i], ranges, count);
    resp_bulk(request->reply, buf_span(&lines));
    buf_free(&lines);
}

static int count_vacant_voters(int group)
{
    const struct config *config = node_directory();
    int count = 0;

    for (int i = 0; i < config->node_count; i++) {
        const struct config_node *node = &config->nodes[i];

        if (node->group == group && conclave_is_vacant(node) &&
            conclave_is_voter(node))
            count++;
    }
    return count;
}

/* Whether a group can serve, as far as this node knows. */
static bool is_serving(int group)
{
    const struct config_node *members[MAX_NODES];
    struct client_health health = client_health();
    int count = find_members(group, members);
    int up = 0;

    if (group == config_find(node_config(), node_id())->group) {
        int leader = app_status().leader;
        if (leader != node_id())
            return leader != NO_NODE;
        if (node_config()->pre_vote || app_status().voters == 0)
            return true; /* it names itself only while it has a majority */
    }
    for (int i = 0; i < count; i++)
        up += !health.peers[members[i]->id].is_down;
    return up > (count + count_vacant_voters(group)) / 2;
}

static void put_state(struct client_request *request)
{
    const struct config *config = node_directory();
    struct client_range ranges[CLIENT_MAX_RANGES];
    int count = client_ranges(ranges, CLIENT_MAX_RANGES);
    int assigned = 0, ok = 0, groups = 0, known = 0;
    bool has_slots[MAX_NODES + 1] = {false}; /* by group */
    uint64_t term = app_status().term;
    char text[400];

    for (int i = 0; i < count; i++) {
        int slots = ranges[i].last + 1 - ranges[i].first;
        assigned += slots;
        ok += is_serving(ranges[i].group) ? slots : 0;
        groups += !has_slots[ranges[i].group];
        has_slots[ranges[i].group] = true;
    }
    for (int i = 0; i < config->node_count; i++)
        known += client_is_listed(&config->nodes[i]);
    snprintf(text, sizeof text,
             "cluster_state:%s\r\ncluster_slots_assigned:%d\r\n"
             "cluster_slots_ok:%d\r\ncluster_slots_pfail:0\r\n"
             "cluster_slots_fail:%d\r\ncluster_known_nodes:%d\r\n"
             "cluster_size:%d\r\ncluster_current_epoch:%" PRIu64 "\r\n"
             "cluster_my_epoch:%" PRIu64 "\r\n",
             ok == CLIENT_SLOTS ? "ok" : "fail", assigned, ok, assigned - ok,
             known, groups, term, term);
    resp_text(request->reply, text);
}

static void put_my_name(struct client_request *request)
{
    char name[CLIENT_NODE_NAME_BYTES];

    client_node_name(config_find(node_config(), node_id()), name);
    resp_text(request->reply, name);
}

static void put_key_slot(struct client_request *request)
{
    resp_int(request->reply, client_slot(request->argv[2]));
}

/* Who serves which slots, in one of three forms. A cluster of replicas alone would
 * leave a library without anybody to ask, so none is told of. */
static void put_service(struct client_request *request)
{
    struct client_range ranges[CLIENT_MAX_RANGES];
    int count = client_ranges(ranges, CLIENT_MAX_RANGES);

    if (count == 0) {
        resp_error(request->reply,
                   "CLUSTERDOWN no leader is known; try again%s",
                   conclave_describe_wait(": "));
        return;
    }
    if (word_is(request->argv[1], "NODES")) {
        put_nodes(request, ranges, count);
        return;
    }
    resp_array(request->reply, count);
    for (int i = 0; i < count; i++)
        if (word_is(request->argv[1], "SLOTS"))
            put_slots(request, &ranges[i]);
        else
            put_shard(request, &ranges[i]);
}

static const struct client_part parts[] = {{"info", 2, 2, put_state},
                                           {"keyslot", 3, 3, put_key_slot},
                                           {"myid", 2, 2, put_my_name},
                                           {"nodes", 2, 2, put_service},
                                           {"shards", 2, 2, put_service},
                                           {"slots", 2, 2, put_service},
                                           {0}};

void client_cluster_start(void)
{
    client_add(&(struct client_command){.name = "CLUSTER",
                                        .min_argc = 2,
                                        .parts = parts,
                                        .fn = client_run_part});
}
