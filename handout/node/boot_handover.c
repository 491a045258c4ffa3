/*
 * boot_handover.c - see boot_handover.h.
 */
#include "boot_handover.h"

#include "boot_health.h"
#include "boot_prevote.h"
#include "boot_voters.h"
#include "client.h"
#include "client_health.h"
#include "co.h"
#include "disk_room.h"
#include "election.h"
#include "node.h"
#include "raft_msg.h"
#include "retry.h"
#include "store.h"

/* The term whose leader has given up its lease, until a later leader speaks; else
 * 0. */
static uint64_t released_term;

/* ---- The leader ---------------------------------------------------------- */

static bool await_release(int peer, uint64_t term)
{
    struct buf body = {0};
    struct buf reply = {0};

    put_u64(&body, term);
    int outcome = await_rpc_call(
        &(struct rpc_call){.peer = peer,
                           .method = METHOD_RELEASE,
                           .body = buf_span(&body),
                           .timeout_ms = node_config()->election_min_ms},
        &reply);
    buf_free(&body);
    buf_free(&reply);
    return outcome == OK;
}

/* Steps down, and only then tells the voters: from then on this node cannot use
 * the lease of that term, whatever becomes of the messages. */
static void await_resignation(uint64_t term)
{
    election_saw_term(term + 1);
    released_term = term;
    await_voters_agree(await_release, term);
}

/* Asks a peer to take over from the leader of a term. Whether it does. */
static bool await_taker(int peer, uint64_t term)
{
    uint64_t last_index = store_last_index();
    struct request_vote args = {.term = term,
                                .candidate = node_id(),
                                .last_log_index = last_index,
                                .last_log_term = store_term_at(last_index)};
    struct vote_reply answer = {0};

    return await_vote_call(peer, METHOD_TIMEOUT_NOW, &args, &answer) == OK &&
           answer.granted && answer.term == args.term;
}

/* The other voters that are up and have acknowledged the whole log. */
static uint32_t successors(void)
{
    struct client_health health = client_health();
    uint32_t found = 0;

    for (int id = 0; id < MAX_NODES; id++)
        if (id != node_id() && members_has(members_voters(), id) &&
            !health.peers[id].is_down &&
            boot_health_match_index(id) == store_last_index())
            found |= UINT32_C(1) << id;
    return found;
}

/* Asks the voters in turn, those that are known to be ready first, until one takes
 * over or a leader is known. */
static void await_successor(uint64_t term)
{
    uint32_t asked;

    while ((asked = successors()) == 0)
        if (await_sleep_us(1000) != OK || raft.current_term != term)
            return;
    await_resignation(term);
    while (raft.leader == NO_NODE) {
        for (int id = 0; id < MAX_NODES; id++) {
            if (id == node_id() || !members_has(asked, id) ||
                raft.leader != NO_NODE || !await_taker(id, term))
                continue;
            LOG("role", "node %d takes over", id);
            while (raft.leader == NO_NODE && await_cond(&raft.changed) == OK)
                continue;
            return;
        }
        asked = members_voters();
        if (await_sleep_us(1000) != OK)
            return;
    }
}

void handover_renew(void *unused)
{
    uint64_t term = raft.current_term;
    struct cancel limit;

    if (raft.role != LEADER || !raft.timeout_now)
        return;
    cancel_open(&limit);
    cancel_after(&limit, node_config()->election_max_ms);
    await_client_pause();
    if (raft.role == LEADER && raft.current_term == term) {
        await_resignation(term);
        if (raft.leader == NO_NODE && raft.current_term == term + 1)
            raft.timeout_now();
    }
    while (raft.leader == NO_NODE && await_cond(&raft.changed) == OK)
        continue;
    cancel_close(&limit);
    client_go_on();
}

static void await_handover(void)
{
    const struct config *config = node_config();
    struct cancel limit;

    if (raft.role != LEADER || members_count(members_voters()) < 2)
        return;
    cancel_open(&limit);
    cancel_after(&limit, config->election_max_ms);
    await_client_pause();
    if (raft.role == LEADER)
        await_successor(raft.current_term);
    cancel_close(&limit);
    client_go_on();
    /* Clients that ask now are told of the new leader, not of an end. */
    await_sleep(config->heartbeat_ms);
}

/* ---- The follower -------------------------------------------------------- */

/* Serves one TimeoutNow. */
static int await_timeout_now(void *arg, const struct rpc_request *request,
                             struct buf *reply)
{
    struct request_vote args;
    uint64_t last_index = store_last_index();

    if (get_request_vote(request->body, &args) != OK) {
        put_bytes(reply, bytes_text("TimeoutNow: the body does not decode"));
        return RPC_FAILED;
    }
    bool is_ready = raft.timeout_now && raft.role == FOLLOWER &&
                    raft.leader == request->from &&
                    raft.current_term == args.term && members_may_lead() &&
                    !disk_is_low() && last_index == args.last_log_index &&
                    store_term_at(last_index) == args.last_log_term;
    put_vote_reply(reply, &(struct vote_reply){.term = raft.current_term,
                                               .granted = is_ready});
    if (is_ready)
        raft.timeout_now();
    return OK;
}

static int await_serve_release(void *arg, const struct rpc_request *request,
                               struct buf *reply)
{
    struct wire_in in = wire_in(request->body);
    uint64_t term = get_u64(&in);

    if (wire_end(&in) != OK) {
        put_bytes(reply, bytes_text("Release: the body does not decode"));
        return RPC_FAILED;
    }
    if (raft.current_term != term || raft.leader != request->from)
        return RPC_REFUSED;
    released_term = term;
    return OK;
}

/* This is the last interceptor before the lease's. While the voter's promise is to
 * a leader that has resigned, RequestVote bypasses the lease. */
static int await_serving(void *arg, struct rpc_chain rest,
                         const struct rpc_request *request, struct buf *reply)
{
    if (released_term != 0 &&
        (raft.role == LEADER || voters_leader_term(request) > released_term))
        released_term = 0;
    if (released_term != 0 && request->method == METHOD_REQUEST_VOTE)
        return await_rpc_handler(request, reply);
    return await_next_server(rest, request, reply);
}

void handover_start(void)
{
    rpc_handle(METHOD_TIMEOUT_NOW, await_timeout_now, NULL);
    if (!node_config()->pre_vote)
        return;
    await_client_handover = await_handover;
    rpc_handle(METHOD_RELEASE, await_serve_release, NULL);
    rpc_intercept_server(await_serving, NULL);
}
