/*
 * gossip.c - every change is a fact in a journal, which a node pushes to its
 * peers. A fact is an element, one increment, or a node's set of working links.
 */
#include "gossip.h"

#include <stdlib.h>
#include <string.h>

#include "co.h"
#include "local_set.h"
#include "map.h"
#include "named_message.h"

#define ROUND_MS        150
#define LINK_TIMEOUT_US 6000000
#define FANOUT          2
#define ROUNDS_PER_SCAN 20 /* of the links */

enum { ELEMENT, INCREMENT, LINKS };

struct peer {
    uint32_t incarnation;
    size_t cursor; /* the bytes of the journal that this incarnation has */
    uint64_t works_until_us; /* this node's link to it */
    uint64_t links_version;
    uint16_t links;
};

static struct peer peers[MAX_NODES];
static struct buf journal;
static struct map facts;
static int64_t total;
static uint32_t sequence;
static uint16_t push_method;

static void apply(struct wire_in in)
{
    uint8_t kind = get_u8(&in);

    if (kind == ELEMENT) {
        local_set_add(get_rest(&in));
        return;
    }
    struct peer *author = &peers[get_u8(&in) % MAX_NODES];
    uint64_t version = get_u64(&in);
    uint64_t value = get_u64(&in);

    if (kind == INCREMENT) {
        total += (int64_t)value;
    } else if (version > author->links_version) {
        author->links_version = version;
        author->links = value;
    }
}

static void learn(struct bytes fact)
{
    if (map_find(&facts, fact))
        return;
    struct map_node *node = malloc(sizeof *node + fact.len);

    memcpy(node + 1, fact.data, fact.len);
    map_add(&facts, node, bytes_of(node + 1, fact.len));
    put_u8(&journal, fact.len);
    put_bytes(&journal, fact);
    apply(wire_in(fact));
}

static void announce(uint8_t kind, uint64_t value)
{
    struct buf fact = {0};

    put_u8(&fact, kind);
    put_u8(&fact, node_id());
    put_u64(&fact, node_incarnation() << 32 | ++sequence);
    put_u64(&fact, value);
    learn(buf_span(&fact));
    buf_free(&fact);
}

static int await_serve_push(void *arg, const struct rpc_request *request,
                            struct buf *reply)
{
    for (struct wire_in in = wire_in(request->body); in.left > 0 && !in.bad;)
        learn(get_bytes(&in, get_u8(&in)));
    put_u32(reply, node_incarnation());
    return OK;
}

static void push_to(void *arg)
{
    struct peer *peer = arg;
    size_t start = peer->cursor, end = journal.len;
    struct buf body = {0}, reply = {0};

    if (start < end)
        put_bytes(&body, bytes_after(buf_span(&journal), start));
    if (await_rpc_call(&(struct rpc_call){.peer = peer - peers,
                                          .method = push_method,
                                          .body = buf_span(&body),
                                          .timeout_ms = 800},
                       &reply) == OK) {
        struct wire_in in = wire_in(buf_span(&reply));
        uint32_t incarnation = get_u32(&in);

        if (incarnation != peer->incarnation)
            peer->cursor = 0;
        peer->incarnation = incarnation;
        peer->works_until_us = node_now_us() + LINK_TIMEOUT_US;
        if (start <= peer->cursor && peer->cursor < end)
            peer->cursor = end;
    }
    buf_free(&body);
    buf_free(&reply);
}

static void run_rounds(void *arg)
{
    const struct config *config = node_config();
    unsigned turn = node_random() % MAX_NODES;

    for (unsigned round = 0; await_sleep(ROUND_MS) == OK; round++) {
        int up[MAX_NODES], count = 0;
        uint16_t links = 0;

        for (int i = 0; i < config->node_count; i++) {
            int id = config->nodes[i].id;

            if (id != node_id() && rpc_is_up(id))
                up[count++] = id;
            if (node_now_us() < peers[id].works_until_us)
                links |= 1 << id;
        }
        if (round % ROUNDS_PER_SCAN == 0 && links != peers[node_id()].links)
            announce(LINKS, links);
        for (int i = 0; i < FANOUT && i < count; i++)
            co_spawn("push", push_to, &peers[up[turn++ % count]]);
    }
}

void gossip_start(void)
{
    map_init(&facts, node_random());
    push_method = message_add("Push", await_serve_push);
    co_spawn("rounds", run_rounds, NULL);
}

void gossip_add(struct bytes element)
{
    uint8_t fact[1 + LOCAL_SET_MAX_ELEMENT_BYTES] = {ELEMENT};

    memcpy(fact + 1, element.data, element.len);
    learn(bytes_of(fact, 1 + element.len));
}

void gossip_increment(int64_t amount)
{
    announce(INCREMENT, (uint64_t)amount);
}

int64_t gossip_counter(void)
{
    return total;
}

bool gossip_is_alive(int node)
{
    unsigned reached = 1u << node_id();

    for (int hop = 0; hop < MAX_NODES; hop++)
        for (int id = 0; id < MAX_NODES; id++)
            if (reached >> id & 1)
                reached |= peers[id].links;
    return reached >> node & 1;
}
