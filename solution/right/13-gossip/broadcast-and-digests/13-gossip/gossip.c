/*
 * gossip.c - a node broadcasts its clients' elements once. To repair losses, it
 * sends each peer in turn a hash per bucket, and gets the buckets that differ.
 */
#include "gossip.h"

#include <stdlib.h>

#include "co.h"
#include "local_set.h"
#include "named_message.h"

#define BROADCAST_MS 1000
#define REPAIR_MS    300
#define LIFETIME_MS  12000
#define HOP_MS       500 /* more than a message takes, so that rumors age */
#define BUCKETS      512
#define MAX_WRITERS  1024

static struct sum {
    uint32_t writer, version;
    int64_t value;
} sums[MAX_WRITERS];
static uint32_t sum_count;
static struct bucket {
    uint32_t hash;
    struct buf elements;
} buckets[BUCKETS];
static uint64_t alive_until_ms[MAX_NODES];
static struct buf unsent;
static uint16_t broadcast_method, repair_method;

struct outgoing {
    struct rpc_call call;
    struct buf body;
};

static uint32_t remaining_ms(int node)
{
    uint64_t now_ms = node_now_us() / 1000;

    if (node == node_id())
        return LIFETIME_MS;
    return alive_until_ms[node] > now_ms ? alive_until_ms[node] - now_ms : 0;
}

static struct sum *sum_of(uint32_t writer)
{
    for (uint32_t i = 0; i < sum_count; i++)
        if (sums[i].writer == writer)
            return &sums[i];
    if (sum_count == MAX_WRITERS)
        node_fatal("there are more than %d writers", MAX_WRITERS);
    sums[sum_count].writer = writer;
    return &sums[sum_count++];
}

static void insert(struct bytes element)
{
    uint64_t hash = bytes_hash(0, element);

    if (local_set_add(element)) {
        buckets[hash % BUCKETS].hash ^= hash >> 32;
        put_span(&buckets[hash % BUCKETS].elements, element);
    }
}

static void insert_all(struct wire_in in)
{
    while (in.left > 0 && !in.bad)
        insert(get_span(&in));
}

static int await_serve_broadcast(void *arg, const struct rpc_request *request,
                                 struct buf *reply)
{
    insert_all(wire_in(request->body));
    return OK;
}

static int await_serve_repair(void *arg, const struct rpc_request *request,
                              struct buf *reply)
{
    struct wire_in in = wire_in(request->body);

    for (int node = 0; node < MAX_NODES; node++)
        put_u16(reply, remaining_ms(node));
    put_u32(reply, sum_count);
    for (uint32_t i = 0; i < sum_count; i++) {
        put_u32(reply, sums[i].writer);
        put_u32(reply, sums[i].version);
        put_u64(reply, (uint64_t)sums[i].value);
    }
    for (int i = 0; i < BUCKETS; i++)
        if (get_u32(&in) != buckets[i].hash)
            put_bytes(reply, buf_span(&buckets[i].elements));
    return OK;
}

static void merge(struct wire_in in)
{
    for (int node = 0; node < MAX_NODES; node++) {
        uint32_t left_ms = get_u16(&in);

        if (left_ms > remaining_ms(node) + HOP_MS)
            alive_until_ms[node] = node_now_us() / 1000 + left_ms - HOP_MS;
    }
    for (uint32_t left = get_u32(&in); left > 0; left--) {
        struct sum *sum = sum_of(get_u32(&in));
        uint32_t version = get_u32(&in);
        int64_t value = (int64_t)get_u64(&in);

        if (version > sum->version)
            *sum = (struct sum){sum->writer, version, value};
    }
    insert_all(in);
}

static void run_call(void *arg)
{
    struct outgoing *out = arg;
    struct buf reply = {0};

    out->call.body = buf_span(&out->body);
    if (await_rpc_call(&out->call, &reply) == OK &&
        out->call.method == repair_method)
        merge(wire_in(buf_span(&reply)));
    buf_free(&reply);
    buf_free(&out->body);
    free(out);
}

/* Returns the body, which the caller fills before it next waits. */
static struct buf *start_call(int peer, uint16_t method)
{
    struct outgoing *out = calloc(1, sizeof *out);

    out->call = (struct rpc_call){
        .peer = peer, .method = method, .timeout_ms = HOP_MS};
    co_spawn("call", run_call, out);
    return &out->body;
}

static int list_peers(int peers[MAX_NODES])
{
    const struct config *config = node_config();
    int count = 0;

    for (int i = 0; i < config->node_count; i++)
        if (config->nodes[i].id != node_id() && rpc_is_up(config->nodes[i].id))
            peers[count++] = config->nodes[i].id;
    return count;
}

static void run_broadcasts(void *arg)
{
    while (await_sleep(BROADCAST_MS) == OK) {
        int peers[MAX_NODES], count = list_peers(peers);

        for (int i = 0; i < count && unsent.len > 0; i++)
            put_bytes(start_call(peers[i], broadcast_method),
                      buf_span(&unsent));
        buf_clear(&unsent);
    }
}

static void run_repairs(void *arg)
{
    for (uint32_t turn = node_random(); await_sleep(REPAIR_MS) == OK; turn++) {
        int peers[MAX_NODES], count = list_peers(peers);

        if (count == 0)
            continue;
        struct buf *body = start_call(peers[turn % count], repair_method);
        for (int i = 0; i < BUCKETS; i++)
            put_u32(body, buckets[i].hash);
    }
}

void gossip_start(void)
{
    broadcast_method = message_add("Broadcast", await_serve_broadcast);
    repair_method = message_add("Repair", await_serve_repair);
    co_spawn("broadcasts", run_broadcasts, NULL);
    co_spawn("repairs", run_repairs, NULL);
}

void gossip_add(struct bytes element)
{
    insert(element);
    put_span(&unsent, element);
}

void gossip_increment(int64_t amount)
{
    struct sum *sum = sum_of(node_incarnation() * MAX_NODES + node_id());

    sum->version++;
    sum->value += amount;
}

int64_t gossip_counter(void)
{
    int64_t total = 0;

    for (uint32_t i = 0; i < sum_count; i++)
        total += sums[i].value;
    return total;
}

bool gossip_is_alive(int node)
{
    return remaining_ms(node) > 0;
}
