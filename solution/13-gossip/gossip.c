/*
 * gossip.c - see gossip.h. You may add other .c and .h files.
 */
#include "gossip.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "co.h"
#include "local_set.h"
#include "named_message.h"
#include "rpc.h"

// BEGIN SOLUTION:
// | /* Your state, handlers and coroutines here. */
/*
 * In each round, a node pulls from one random peer. The request is a version
 * vector. The reply has every origin's totals and heartbeat, and the elements
 * that the caller lacks. gossip_start describes the bytes.
 *
 * Only an origin itself changes its numbers, and they only grow. Merging takes
 * the maximum, so replies may be lost, duplicated or reordered.
 */
#define ROUND_MS         100
#define PULL_TIMEOUT_MS  1000
#define SILENCE_LIMIT_US 10000000
#define MAX_ORIGINS      4096
#define FULL_REPLY_BYTES (RPC_MAX_BODY_BYTES / 2) /* the rest comes later */

/* What is known of the writes that one incarnation of a node has accepted. */
struct origin {
    uint8_t node;
    uint32_t incarnation;
    uint64_t added;
    uint64_t subtracted;
    uint64_t heartbeat;
    uint64_t alive_until_us; /* on this node's clock */
    struct buf *elements;    /* its first element_count, without gaps */
    uint32_t element_count;
    uint32_t capacity;
};

static struct origin origins[MAX_ORIGINS];
static uint32_t origin_count;
static uint16_t pull_method;

/* Adds the origin if it is new. */
static struct origin *origin_of(uint8_t node, uint32_t incarnation)
{
    for (uint32_t i = 0; i < origin_count; i++)
        if (origins[i].node == node && origins[i].incarnation == incarnation)
            return &origins[i];
    if (origin_count == MAX_ORIGINS)
        node_fatal("the nodes have started more than %d times", MAX_ORIGINS);
    origins[origin_count].node = node;
    origins[origin_count].incarnation = incarnation;
    return &origins[origin_count++];
}

static struct origin *own_origin(void)
{
    return origin_of(node_id(), node_incarnation());
}

static void put_origin(struct buf *out, const struct origin *origin)
{
    put_u8(out, origin->node);
    put_u32(out, origin->incarnation);
}

static struct origin *get_origin(struct wire_in *in)
{
    uint8_t node = get_u8(in);

    return origin_of(node, get_u32(in));
}

/* Returns whether the value has grown. */
static bool raise_to(uint64_t *value, uint64_t other)
{
    bool grows = other > *value;

    if (grows)
        *value = other;
    return grows;
}

static void put_totals(struct buf *out)
{
    put_u32(out, origin_count);
    for (uint32_t i = 0; i < origin_count; i++) {
        put_origin(out, &origins[i]);
        put_u64(out, origins[i].added);
        put_u64(out, origins[i].subtracted);
        put_u64(out, origins[i].heartbeat);
    }
}

static void merge_totals(struct wire_in *in)
{
    for (uint32_t left = get_u32(in); left > 0 && !in->bad; left--) {
        struct origin *origin = get_origin(in);

        raise_to(&origin->added, get_u64(in));
        raise_to(&origin->subtracted, get_u64(in));
        if (raise_to(&origin->heartbeat, get_u64(in)))
            origin->alive_until_us = node_now_us() + SILENCE_LIMIT_US;
    }
}

static void append_element(struct origin *origin, struct bytes element)
{
    if (origin->element_count == origin->capacity) {
        origin->capacity = 2 * origin->capacity + 1;
        origin->elements = realloc(origin->elements,
                                   origin->capacity * sizeof(struct buf));
        assert(origin->elements);
    }
    origin->elements[origin->element_count] = (struct buf){0};
    put_bytes(&origin->elements[origin->element_count++], element);
    local_set_add(element);
}

static void put_versions(struct buf *out)
{
    for (uint32_t i = 0; i < origin_count; i++) {
        put_origin(out, &origins[i]);
        put_u32(out, origins[i].element_count);
    }
}

static void put_elements(struct buf *out, struct wire_in versions)
{
    uint32_t known[MAX_ORIGINS] = {0};

    while (versions.left > 0 && !versions.bad) {
        struct origin *origin = get_origin(&versions);

        known[origin - origins] = get_u32(&versions);
    }
    for (uint32_t i = 0; i < origin_count; i++)
        for (uint32_t at = known[i];
             at < origins[i].element_count && out->len < FULL_REPLY_BYTES;
             at++) {
            put_span(out, buf_span(&origins[i].elements[at]));
            put_origin(out, &origins[i]);
            put_u32(out, at);
        }
}

static void merge_elements(struct wire_in *in)
{
    while (in->left > 0 && !in->bad) {
        struct bytes element = get_span(in);
        struct origin *origin = get_origin(in);

        /* Concurrent pulls can return the same element. */
        if (get_u32(in) == origin->element_count && !in->bad)
            append_element(origin, element);
    }
}

static int await_serve_pull(void *arg, const struct rpc_request *request,
                            struct buf *reply)
{
    put_totals(reply);
    put_elements(reply, wire_in(request->body));
    return OK;
}

static void pull_from(void *arg)
{
    const struct config_node *peer = arg;
    struct rpc_call call = {
        .peer = peer->id, .method = pull_method, .timeout_ms = PULL_TIMEOUT_MS};
    struct buf versions = {0};
    struct buf reply = {0};

    put_versions(&versions);
    call.body = buf_span(&versions);
    if (await_rpc_call(&call, &reply) == OK) {
        struct wire_in in = wire_in(buf_span(&reply));

        merge_totals(&in);
        merge_elements(&in);
    }
    buf_free(&versions);
    buf_free(&reply);
}

/* A pull has its own coroutine, so that a silent peer delays no round. */
static void start_round(void)
{
    const struct config *config = node_config();
    const struct config_node *peers[MAX_NODES];
    int count = 0;

    for (int i = 0; i < config->node_count; i++)
        if (config->nodes[i].id != node_id() && rpc_is_up(config->nodes[i].id))
            peers[count++] = &config->nodes[i];
    if (count > 0)
        co_spawn("pull", pull_from, (void *)peers[node_random() % count]);
}

static void run_rounds(void *arg)
{
    while (await_sleep(ROUND_MS) == OK) {
        own_origin()->heartbeat++;
        start_round();
    }
}
// END SOLUTION

void gossip_start(void)
{
    // BEGIN SOLUTION: /* Your code here. */
    pull_method = message_add("Pull", await_serve_pull);
    message_fields(pull_method, "versions*[node:u8 run:u32 count:u32]",
                   "totals[node:u8 run:u32 plus:u64 minus:u64 beat:u64] "
                   "elements*[value:span node:u8 run:u32 position:u32]");
    co_spawn("rounds", run_rounds, NULL);
    // END SOLUTION
}

void gossip_add(struct bytes element)
{
    // BEGIN SOLUTION: /* Your code here. */
    if (!local_set_has(element))
        append_element(own_origin(), element);
    // END SOLUTION
}

void gossip_increment(int64_t amount)
{
    // BEGIN SOLUTION: /* Your code here. */
    if (amount < 0)
        own_origin()->subtracted += -amount;
    else
        own_origin()->added += amount;
    // END SOLUTION
}

int64_t gossip_counter(void)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    // | return 0;
    uint64_t sum = 0;

    for (uint32_t i = 0; i < origin_count; i++)
        sum += origins[i].added - origins[i].subtracted;
    return (int64_t)sum;
    // END SOLUTION
}

bool gossip_is_alive(int node)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    // | return false;
    for (uint32_t i = 0; i < origin_count; i++)
        if (origins[i].node == node &&
            node_now_us() < origins[i].alive_until_us)
            return true;
    return node == node_id();
    // END SOLUTION
}
