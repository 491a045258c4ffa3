/*
 * election.c - Lab 2: choosing a leader, with lab 1's group call.
 *
 * A campaign is one question to the whole cluster, this node included: "may I
 * lead term T?". await_group_quorum asks it, counts, and takes back the calls
 * that are still under way when the answer is known. So there is nothing to be
 * freed, and one coroutine for all: it waits, asks, leads, and waits again.
 */
#include "election.h"

#include "co.h"
#include "group.h"
#include "node.h"
#include "raft_msg.h"
#include "store.h"

static uint64_t deadline_us; /* when this node stands for election */

static void restart_timer(void)
{
    const struct config *config = node_config();
    uint64_t range_us = 1000 * (uint64_t)(config->election_max_ms -
                                          config->election_min_ms);

    deadline_us = node_now_us() + 1000 * (uint64_t)config->election_min_ms +
                  node_random() % (range_us + 1);
}

static void enter(uint64_t term, int voted_for, enum role role, int leader)
{
    if (term != raft.current_term || voted_for != raft.voted_for)
        store_set_vote(term, voted_for);
    raft.current_term = term;
    raft.voted_for = voted_for;
    raft.role = role;
    raft.leader = leader;
    log_term(term);
    cond_broadcast(&raft.changed);
}

void election_saw_term(uint64_t term)
{
    if (term <= raft.current_term)
        return;
    if (raft.role == LEADER)
        restart_timer();
    enter(term, NO_NODE, FOLLOWER, NO_NODE);
}

void election_heard_leader(int leader)
{
    if (raft.role == LEADER)
        return;
    enter(raft.current_term, raft.voted_for, FOLLOWER, leader);
    restart_timer();
}

/* ---- The voter, who may be the candidate itself ------------------------- */

static bool deserves_vote(const struct request_vote *args)
{
    uint64_t last = store_last_index();
    uint64_t last_term = store_term_at(last);

    if (args->term < raft.current_term)
        return false;
    if (raft.voted_for != NO_NODE && raft.voted_for != args->candidate)
        return false;
    return args->last_log_term > last_term ||
           (args->last_log_term == last_term && args->last_log_index >= last);
}

static int await_request_vote(void *arg, const struct rpc_request *request,
                              struct buf *reply)
{
    struct request_vote args;
    struct vote_reply answer;

    if (get_request_vote(request->body, &args) != OK ||
        args.candidate != request->from) {
        put_bytes(reply, bytes_text("RequestVote: not understood"));
        return RPC_FAILED;
    }
    election_saw_term(args.term);
    answer.granted = deserves_vote(&args);
    answer.term = raft.current_term;
    if (answer.granted && args.candidate != node_id()) {
        enter(args.term, args.candidate, raft.role, raft.leader);
        restart_timer();
    }
    int synced = await_store_sync();
    if (synced != OK) {
        put_bytes(reply, bytes_text("RequestVote: the disk does not sync"));
        return RPC_FAILED;
    }
    put_vote_reply(reply, &answer);
    return OK;
}

/* ---- The candidate ------------------------------------------------------ */

/* Whether a reply is a yes. Its term counts in any case. */
static bool grants(void *arg, int member, struct bytes reply)
{
    const uint64_t *term = arg;
    struct vote_reply answer;

    if (get_vote_reply(reply, &answer) != OK)
        return false;
    election_saw_term(answer.term);
    return answer.granted && answer.term == *term;
}

static void await_campaign(void)
{
    uint64_t last = store_last_index();
    uint64_t term = raft.current_term + 1;
    uint32_t voters = members_voters();
    struct group group = {0};
    struct group_result result;
    struct buf body = {0};

    for (int id = 0; id < MAX_NODES; id++)
        if (members_has(voters, id))
            group.members[group.count++] = id;
    enter(term, node_id(), CANDIDATE, NO_NODE);
    restart_timer();
    put_request_vote(&body, &(struct request_vote){
                                .term = term,
                                .candidate = node_id(),
                                .last_log_index = last,
                                .last_log_term = store_term_at(last),
                            });
    /* Nobody may see the term before this node is sure to remember it. */
    uint64_t now_us = 0;
    if (await_store_sync() == OK && raft.role == CANDIDATE &&
        (now_us = node_now_us()) < deadline_us) {
        struct rpc_call call = {
            .method = METHOD_REQUEST_VOTE,
            .body = buf_span(&body),
            .timeout_ms = (uint32_t)((deadline_us - now_us) / 1000) + 1};

        await_group_quorum(&group, &call, majority(group.count), grants, &term,
                           &result);
        if (result.verdict == QUORUM_YES && raft.role == CANDIDATE &&
            raft.current_term == term) {
            enter(term, node_id(), LEADER, node_id());
            replication_lead();
        }
        group_result_free(&result);
    }
    buf_free(&body);
}

static void elector(void *arg)
{
    for (;;) {
        uint64_t now_us = node_now_us();

        if (raft.role == LEADER)
            await_cond(&raft.changed);
        else if (now_us < deadline_us)
            await_cond_for(&raft.changed,
                           (uint32_t)((deadline_us - now_us) / 1000) + 1);
        else if (members_may_lead() &&
                 (!raft.await_prevote || raft.await_prevote()))
            await_campaign();
        else
            restart_timer();
    }
}

void election_start(void)
{
    log_term(raft.current_term);
    restart_timer();
    rpc_handle(METHOD_REQUEST_VOTE, await_request_vote, NULL);
    co_spawn("elector", elector, NULL);
}
