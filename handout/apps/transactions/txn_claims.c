/*
 * txn_claims.c - see txn_claims.h.
 *
 *     Inquire request: counter u64 | writer u64 | forward u8     reply: claimed u8
 *
 * Only lab code knows which node a transaction ID belongs to, so an inquiry goes
 * to every node. The leader of the lock's group forwards it too, because that
 * leader may reach a coordinator that the waiter cannot reach.
 */
#include "txn_claims.h"

#include <stdlib.h>

#include "co.h"
#include "event.h"
#include "retry.h"
#include "sharding_app.h"
#include "txn_lanes.h"

#define METHOD_INQUIRE 97
#define INQUIRY_MS     1000
#define CLAIM_MS 1500   /* outlasts an inquiry, or a step that is resent once */
#define MAX_DOUBLINGS 3 /* of CLAIM_MS */

/* A call of await_transaction on this node. */
struct claim {
    struct list link;    /* in claims */
    struct co *owner;    /* the coroutine that made the call */
    uint64_t started_us; /* of the first attempt: its priority in lock queues */
    uint64_t renewed_us; /* when it last made progress */
    unsigned doublings;  /* one for each attempt that another node aborted */
    int lane;            /* held for all attempts */
    struct stamp stamp;  /* the current attempt's ID; {0} before the first */
    bool uses_lane;      /* fixed for all Prepares of the current attempt */
    int shard;           /* of the attempt's latest Prepare */
    bool is_ascending; /* if not, it may be deadlocked and must be abortable */
    bool may_commit;   /* false from an attempt's first Prepare to its commit */
};

static struct list claims;

/* ---- The coordinator's side ---------------------------------------------- */

static struct claim *own_claim(void)
{
    list_each(at, &claims) {
        struct claim *claim = list_entry(at, struct claim, link);
        if (claim->owner == co_self())
            return claim;
    }
    return NULL;
}

enum transacted await_claimed_transaction(const struct kv_command commands[],
                                          uint32_t count, struct buf *answers)
{
    bool ignored;

    return await_tracked_transaction(commands, count, answers, &ignored);
}

enum transacted await_tracked_transaction(const struct kv_command commands[],
                                          uint32_t count, struct buf *answers,
                                          bool *may_commit)
{
    struct claim claim = {.owner = co_self(),
                          .started_us = node_now_us(),
                          .lane = txn_lane_acquire(),
                          .may_commit = true};

    list_add(&claims, &claim.link);
    enum transacted transacted = await_transaction(commands, count, answers);
    list_remove(&claim.link);
    txn_lane_release(claim.lane);
    *may_commit = claim.may_commit;
    return transacted;
}

static void note_commit(struct stamp stamp)
{
    list_each(at, &claims) {
        struct claim *claim = list_entry(at, struct claim, link);
        claim->may_commit |= stamp_compare(claim->stamp, stamp) == 0;
    }
}

struct txn_request txn_claim_request(const struct txn_entry *step)
{
    struct txn_request request = {.step = *step, .lane = NO_LANE};
    struct claim *claim = step->act == TXN_PREPARE ? own_claim() : NULL;

    if (step->act == TXN_END && step->commits)
        note_commit(step->stamp);
    if (!claim)
        return request;
    if (stamp_compare(claim->stamp, step->stamp) != 0) {
        claim->stamp = step->stamp;
        claim->renewed_us = node_now_us();
        claim->uses_lane = txn_uses_lanes();
        claim->is_ascending = true;
        claim->may_commit = false;
    } else if (step->shard < claim->shard) {
        claim->is_ascending = false;
    }
    claim->shard = step->shard;
    request.lane = claim->uses_lane ? claim->lane : NO_LANE;
    request.may_wait = true;
    request.age_us = node_now_us() - claim->started_us;
    return request;
}

void txn_claim_renew(void)
{
    struct claim *claim = own_claim();

    if (claim)
        claim->renewed_us = node_now_us();
}

void txn_claim_note_abort(void)
{
    struct claim *claim = own_claim();

    if (claim && claim->doublings < MAX_DOUBLINGS)
        claim->doublings++;
}

static bool is_claimed_here(struct stamp stamp)
{
    list_each(at, &claims) {
        const struct claim *claim = list_entry(at, struct claim, link);
        uint64_t valid_us = (uint64_t)CLAIM_MS * 1000 << claim->doublings;
        if (stamp_compare(claim->stamp, stamp) == 0)
            return claim->is_ascending &&
                   node_now_us() - claim->renewed_us < valid_us;
    }
    return false;
}

/* ---- The waiter's side --------------------------------------------------- */

/* One question to all nodes. The calls may outlive the coroutine that asked. */
struct inquiry {
    struct stamp stamp;    /* the transaction in question */
    int forwarder;         /* the node that asks the others too, or NO_NODE */
    struct quorum claimed; /* one yes is enough */
    int started; /* calls so far: the next one's place in the directory */
    int users;   /* the last one frees the inquiry */
};

static void inquiry_release(struct inquiry *inquiry)
{
    if (--inquiry->users == 0)
        free(inquiry);
}

static void inquire_at_next_node(void *arg)
{
    struct inquiry *inquiry = arg;
    int peer = node_directory()->nodes[inquiry->started++].id;
    struct buf body = {0};
    struct buf reply = {0};

    put_stamp(&body, inquiry->stamp);
    put_u8(&body, peer == inquiry->forwarder);
    struct rpc_call call = {.peer = peer,
                            .method = METHOD_INQUIRE,
                            .body = buf_span(&body),
                            .timeout_ms = INQUIRY_MS};
    bool is_claimed = peer != node_id() && await_call(&call, &reply) == OK &&
                      reply.len == 1 && reply.data[0] == 1;
    quorum_vote(&inquiry->claimed, peer, is_claimed);
    buf_free(&body);
    buf_free(&reply);
    inquiry_release(inquiry);
}

static bool await_inquiry(struct stamp stamp, int forwarder)
{
    int count = node_directory()->node_count;

    if (is_claimed_here(stamp))
        return true;
    struct inquiry *inquiry = malloc(sizeof *inquiry);
    if (!inquiry)
        node_fatal("out of memory for an inquiry about a transaction");
    *inquiry = (struct inquiry){
        .stamp = stamp, .forwarder = forwarder, .users = count + 1};
    quorum_init(&inquiry->claimed, "a claim on a transaction", count, 1);
    for (int i = 0; i < count; i++)
        co_spawn("inquire about a transaction", inquire_at_next_node, inquiry);
    bool is_claimed = await_quorum(&inquiry->claimed) == QUORUM_YES;
    inquiry_release(inquiry);
    return is_claimed;
}

bool await_txn_is_claimed(const struct lock *lock)
{
    const struct config_node *leader = group_leader(
        known_map()->to[lock->shard]);

    return await_inquiry(lock->stamp, leader ? leader->id : NO_NODE);
}

static int await_serve_inquiry(void *arg, const struct rpc_request *request,
                               struct buf *reply)
{
    struct wire_in in = wire_in(request->body);
    struct stamp stamp = get_stamp(&in);
    bool forwards = get_bool(&in);

    if (wire_end(&in) != OK)
        return BAD_BYTES;
    bool is_claimed = forwards ? await_inquiry(stamp, NO_NODE)
                               : is_claimed_here(stamp);
    put_u8(reply, is_claimed);
    return OK;
}

void txn_claims_start(void)
{
    list_init(&claims);
    rpc_handle(METHOD_INQUIRE, await_serve_inquiry, NULL);
}
