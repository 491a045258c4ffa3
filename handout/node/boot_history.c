/*
 * boot_history.c - see boot_history.h.
 */
#include "boot_history.h"

#include "boot_compare.h"
#include "boot_health.h"
#include "boot_voters.h"
#include "boot_wait.h"
#include "co.h"
#include "conclave_addresses.h"
#include "conclave_admission.h"
#include "conclave_advice.h"
#include "conclave_refill.h"
#include "node.h"
#include "raft.h"
#include "retry.h"
#include "store.h"

static bool is_verified;       /* this history is known to be the cluster's */
static uint64_t checked_term;  /* the latest whose leader agrees with it */
static uint32_t contradicting; /* peers that disagreed when last asked */
static uint32_t being_asked;   /* peers that compare_with is asking */
static struct cond answered;   /* broadcast when it has finished */
static bool (*await_prevote)(void); /* what else a candidate needs */

/* A deployed node cannot tell a leader or a majority from retired machines if voters
 * change, and it never yields to a cluster that was founded again. */
static bool must_yield(const struct history_verdict *verdict)
{
    uint32_t voters = members_voters();
    bool is_outvoted = members_count(voters & ~contradicting) <
                       majority(members_count(voters));

    if (!conclave_is_deployed())
        return verdict->is_leader || is_outvoted;
    return is_outvoted && verdict->is_leader && !verdict->is_unrelated &&
           conclave_own_voters == CONCLAVE_VOTERS_FIXED;
}

static void note_contradiction(int peer, const struct history_verdict *verdict)
{
    const char *reason = verdict->contradiction;

    if (!members_has(contradicting, peer) && !conclave_is_deployed())
        LOG("history", "this node's history contradicts node %d's: %s", peer,
            reason);
    contradicting |= UINT32_C(1) << peer;
    if (must_yield(verdict))
        node_fatal("this node's history contradicts the cluster's: compared "
                   "with node %d, %s. Unless the lab code has a bug, this node "
                   "or the others were started on old "
                   "copies. " CONCLAVE_DIRECTORY_ADVICE,
                   peer, reason);
}

/* With another sessions_max, the same log would give this node another state. */
static void check_settings(int leader, uint64_t sessions_max)
{
    if (sessions_max != 0 && sessions_max != node_config()->sessions_max)
        node_fatal(
            "this node has sessions_max %u, and the leader, node %d, has "
            "%llu. All nodes need the same value. Correct the "
            "one that is wrong; only that node needs a new data "
            "directory. " CONCLAVE_DIRECTORY_ADVICE,
            node_config()->sessions_max, leader,
            (unsigned long long)sessions_max);
}

/* Checks a peer's history, and acts on the result. streams: see conclave_note_verdict. */
static int take_history(int peer, uint64_t streams,
                        const struct history_summary *own, struct bytes history,
                        struct history_verdict *verdict)
{
    if (conclave_compare_with(own, history, conclave_standing_of(peer),
                              verdict) != OK)
        return BAD_BYTES;
    if (conclave_is_deployed())
        conclave_note_verdict(peer, streams, verdict);
    if (verdict->contradiction) {
        note_contradiction(peer, verdict);
        return OK;
    }
    contradicting &= ~(UINT32_C(1) << peer);
    if (!verdict->is_leader)
        return OK;
    check_settings(peer, verdict->sessions_max);
    if (verdict->term > checked_term)
        checked_term = verdict->term;
    if (verdict->term >= own->term)
        is_verified = true;
    if (verdict->term == raft.current_term)
        boot_health_take_view(verdict->rest);
    return OK;
}

/* A deployed node wants a peer's whole record, because the peer may have joined another
 * cluster since the last comparison. For a peer that shares the current term, the older
 * records would show nothing new, and only load a slow link. */
static struct history_summary summary_for(int peer)
{
    if (!conclave_is_deployed())
        return history_summarize(is_verified);
    return history_summarize(conclave_shares_term(peer));
}

static int put_history(int peer, struct bytes summary, struct buf *out)
{
    uint64_t their_term;

    if (history_put_reply(out, summary, &their_term) != OK)
        return BAD_BYTES;
    if (raft.role != LEADER)
        return OK;
    if (their_term == raft.current_term && !members_has(contradicting, peer))
        boot_health_note_follower(peer);
    boot_health_put_view(out);
    return OK;
}

static int await_history_call(int peer, struct bytes body, struct buf *reply)
{
    return await_rpc_call(
        &(struct rpc_call){.peer = peer,
                           .method = METHOD_HISTORY,
                           .body = body,
                           .timeout_ms = node_config()->election_min_ms},
        reply);
}

/* For a peer that cannot call: fetches the request that it would send, and delivers the
 * reply. The next comparison repeats this if it fails. */
static void deliver_history(void *arg)
{
    int peer = (int)(intptr_t)arg;
    struct buf summary = {0};
    struct buf body = {0};

    if (await_history_call(peer, bytes_text(""), &summary) == OK) {
        put_bytes(&body, buf_span(&summary));
        if (put_history(peer, buf_span(&summary), &body) == OK)
            await_history_call(peer, buf_span(&body), &summary);
    }
    buf_free(&summary);
    buf_free(&body);
}

int await_conclave_verdict(int peer, struct history_verdict *verdict)
{
    struct history_summary own = summary_for(peer);
    uint64_t streams = conclave_streams_from(peer);
    struct buf body = {0};
    struct buf reply = {0};

    history_put_request(&body, &own);
    int outcome = await_history_call(peer, buf_span(&body), &reply);
    if (outcome == OK)
        outcome = take_history(peer, streams, &own, buf_span(&reply), verdict);
    if (outcome == OK && verdict->cannot_call)
        co_spawn("deliver the history", deliver_history,
                 (void *)(intptr_t)peer);
    if (outcome == RPC_NO_METHOD && conclave_is_deployed())
        conclave_note_verdict(peer, streams, NULL);
    verdict->rest = bytes_text("");
    buf_free(&body);
    buf_free(&reply);
    return outcome;
}

/* Asks a peer once. Returns whether it answered and agrees. */
static bool await_agreement(int peer, uint64_t unused)
{
    struct history_verdict verdict;
    int outcome = await_conclave_verdict(peer, &verdict);

    return outcome == OK ? !verdict.contradiction : outcome == RPC_NO_METHOD;
}

/* Serves a summary, or one of the two calls of deliver_history. */
static int await_serve_history(void *arg, const struct rpc_request *request,
                               struct buf *reply)
{
    int peer = request->from;
    struct wire_in in = wire_in(request->body);
    struct history_summary summary = conclave_get_summary(&in);
    struct history_verdict verdict;
    int outcome = OK;

    if (conclave_is_deployed() && request->body.len == 0) {
        summary = summary_for(peer);
        history_put_request(reply, &summary);
    } else if (conclave_is_deployed() && !in.bad && in.left > 0) {
        outcome = take_history(peer, conclave_streams_from(peer), &summary,
                               get_rest(&in), &verdict);
    } else {
        outcome = put_history(peer, request->body, reply);
        if (outcome == OK)
            conclave_refill_note_log(peer, &summary);
    }
    if (outcome == OK)
        return OK;
    put_bytes(reply, bytes_text("History: the body does not decode"));
    return RPC_FAILED;
}

/* ---- Until the history is verified --------------------------------------- */

/* What compare_with is given: by id, the term that each peer claims to lead. */
static uint64_t claimed_terms[MAX_NODES];

static void compare_with(void *arg)
{
    int peer = (int)((uint64_t *)arg - claimed_terms);
    uint64_t term = claimed_terms[peer];

    if (await_agreement(peer, 0) && term > checked_term)
        checked_term = term;
    being_asked &= ~(UINT32_C(1) << peer);
    cond_broadcast(&answered);
}

/* The comparison has its own coroutine, because on a slow link it may take longer
 * than the request that waits for it. */
static void start_comparison(int peer, uint64_t term)
{
    if (members_has(being_asked, peer))
        return;
    being_asked |= UINT32_C(1) << peer;
    claimed_terms[peer] = term;
    co_spawn("compare histories", compare_with, &claimed_terms[peer]);
}

int await_conclave_comparison(int peer)
{
    int outcome = OK;

    start_comparison(peer, 0);
    while (outcome == OK && members_has(being_asked, peer))
        outcome = await_cond(&answered);
    return outcome;
}

/* Only for a node that is not deployed; see conclave_admission.h for the others. */
static int await_serving(void *arg, struct rpc_chain rest,
                         const struct rpc_request *request, struct buf *reply)
{
    uint64_t term = is_verified ? 0 : voters_leader_term(request);

    if (term > checked_term) {
        start_comparison(request->from, term);
        if (await_conclave_comparison(request->from) != OK)
            return RPC_CANCELLED;
        if (term > checked_term)
            return RPC_REFUSED;
    }
    return await_next_server(rest, request, reply);
}

static bool await_candidacy(void)
{
    uint64_t term = raft.current_term;
    int leader = raft.leader;

    if (!is_verified && members_may_lead() &&
        (!await_voters_agree(await_agreement, 0) || raft.current_term != term ||
         raft.leader != leader))
        return false;
    return await_prevote();
}

/* ---- Afterwards ---------------------------------------------------------- */

static void compare_with_all(void)
{
    const struct config *config = node_config();

    for (int i = 0; i < config->node_count; i++) {
        int id = config->nodes[i].id;

        if (id != node_id() && rpc_is_up(id))
            start_comparison(id, 0);
    }
}

static void follow(void *arg)
{
    uint32_t period_ms = node_config()->election_max_ms / 2;
    int outcome = OK;

    while (outcome == OK || outcome == TIMED_OUT) {
        if (raft.role == LEADER) {
            is_verified = true;
            history_note_leadership();
        } else if (raft.leader != NO_NODE) {
            start_comparison(raft.leader, 0);
        }
        if (conclave_is_deployed())
            compare_with_all();
        outcome = await_cond_for(&raft.changed, period_ms);
    }
}

static void watch_commits(void *arg)
{
    while (await_cond(&raft.progress) == OK)
        conclave_note_commit();
}

void boot_history_start(void)
{
    if (!node_config()->pre_vote)
        return;
    history_load();
    conclave_refill_start();
    is_verified = store_last_index() == 0;
    cond_init(&answered, "a comparison of histories");
    await_prevote = raft.await_prevote;
    raft.await_prevote = await_candidacy;
    rpc_handle(METHOD_HISTORY, await_serve_history, NULL);
    if (conclave_is_deployed()) {
        co_spawn("record commits", watch_commits, NULL);
        conclave_wait_start();
    } else {
        rpc_intercept_server(await_serving, NULL);
    }
    co_spawn("follow the leader's history", follow, NULL);
}
