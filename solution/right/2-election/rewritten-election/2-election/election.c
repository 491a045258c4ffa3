/*
 * election.c - Lab 2. A tick-driven design, after etcd: a ticker counts ticks of
 * silence; votes are a bit mask in one static ballot, guarded by the term.
 */
#include "election.h"

#include <stdlib.h>

#include "co.h"
#include "node.h"
#include "raft_msg.h"
#include "store.h"

#define TICK_MS 5

static uint64_t quiet_since_us; /* the last restart of the timer */
static uint64_t patience_us;    /* drawn at each restart */
static uint32_t ballots;        /* who granted in raft.current_term */

static void restart_timer(void)
{
    const struct config *config = node_config();

    quiet_since_us = node_now_us();
    patience_us = node_random_between(1000ull * config->election_min_ms,
                                      1000ull *
                                          (config->election_max_ms - TICK_MS));
}

static void set_vote(uint64_t term, int voted_for)
{
    raft.current_term = term;
    raft.voted_for = voted_for;
    store_set_vote(term, voted_for);
    log_term(term);
}

static void set_role(enum role role, int leader)
{
    if (raft.role != role || raft.leader != leader)
        LOG("role", "%s, leader %d", role_name(role), leader);
    raft.role = role;
    raft.leader = leader;
    cond_broadcast(&raft.changed);
}

void election_saw_term(uint64_t term)
{
    if (term <= raft.current_term)
        return;
    if (raft.role == LEADER)
        restart_timer();
    set_vote(term, NO_NODE);
    set_role(FOLLOWER, NO_NODE);
}

void election_heard_leader(int leader)
{
    if (raft.role != FOLLOWER || raft.leader != leader)
        set_role(FOLLOWER, leader);
    restart_timer();
}

/* ---- The voter ---------------------------------------------------------- */

static bool is_up_to_date(const struct request_vote *args)
{
    uint64_t last = store_last_index();
    uint64_t term = store_term_at(last);

    if (args->last_log_term != term)
        return args->last_log_term > term;
    return args->last_log_index >= last;
}

static bool may_vote_for(const struct request_vote *args)
{
    if (args->term != raft.current_term)
        return false;
    if (raft.voted_for != NO_NODE && raft.voted_for != args->candidate)
        return false;
    return is_up_to_date(args);
}

static int await_vote(void *arg, const struct rpc_request *request,
                      struct buf *reply)
{
    struct request_vote args;
    struct vote_reply answer = {0};

    if (get_request_vote(request->body, &args) != OK ||
        args.candidate != request->from) {
        put_bytes(reply, bytes_text("RequestVote: invalid"));
        return RPC_FAILED;
    }
    election_saw_term(args.term);
    answer.granted = may_vote_for(&args);
    answer.term = raft.current_term;
    if (answer.granted) {
        set_vote(args.term, args.candidate);
        restart_timer();
    }
    if (await_store_sync() != OK) {
        put_bytes(reply, bytes_text("RequestVote: cannot sync"));
        return RPC_FAILED;
    }
    put_vote_reply(reply, &answer);
    return OK;
}

/* ---- The candidate ------------------------------------------------------ */

struct errand {
    uint64_t term;
    int peer;
};

static bool is_standing(uint64_t term)
{
    return raft.role == CANDIDATE && raft.current_term == term;
}

static void count_vote(int voter)
{
    uint32_t voters = members_voters();

    ballots |= 1u << voter;
    if (members_count(ballots & voters) > members_count(voters) / 2) {
        set_role(LEADER, node_id());
        replication_lead();
    }
}

/* One call that may take as long as the election: no retries. */
static void ask(void *arg)
{
    struct errand errand = *(struct errand *)arg;
    struct buf body = {0}, reply = {0};
    struct vote_reply answer;

    free(arg);
    if (!is_standing(errand.term))
        return;
    put_request_vote(&body,
                     &(struct request_vote){
                         .term = errand.term,
                         .candidate = node_id(),
                         .last_log_index = store_last_index(),
                         .last_log_term = store_term_at(store_last_index()),
                     });
    int outcome = await_rpc_call(
        &(struct rpc_call){.peer = errand.peer,
                           .method = METHOD_REQUEST_VOTE,
                           .body = buf_span(&body),
                           .timeout_ms = node_config()->election_max_ms},
        &reply);
    if (outcome == OK && get_vote_reply(buf_span(&reply), &answer) == OK) {
        election_saw_term(answer.term);
        if (answer.granted && is_standing(errand.term))
            count_vote(errand.peer);
    }
    buf_free(&body);
    buf_free(&reply);
}

static void run_campaign(void *arg)
{
    const struct config *config = node_config();
    uint64_t term = *(uint64_t *)arg;

    free(arg);
    if (await_store_sync() != OK || !is_standing(term))
        return;
    for (int i = 0; i < config->node_count; i++) {
        if (config->nodes[i].id == node_id())
            continue;
        struct errand *errand = malloc(sizeof *errand);
        if (!errand)
            node_fatal("out of memory");
        *errand = (struct errand){term, config->nodes[i].id};
        co_spawn("ask", ask, errand);
    }
    count_vote(node_id());
}

static void start_campaign(void)
{
    uint64_t *term = malloc(sizeof *term);

    if (!term)
        node_fatal("out of memory");
    *term = raft.current_term + 1;
    ballots = 0;
    set_vote(*term, node_id());
    set_role(CANDIDATE, NO_NODE);
    restart_timer();
    co_spawn("campaign", run_campaign, term);
}

/* ---- The timer ---------------------------------------------------------- */

static void ticker(void *arg)
{
    while (await_sleep(TICK_MS) == OK) {
        if (raft.role == LEADER || node_now_us() - quiet_since_us < patience_us)
            continue;
        if (members_may_lead() && (!raft.await_prevote || raft.await_prevote()))
            start_campaign();
        else
            restart_timer();
    }
}

void election_start(void)
{
    log_term(raft.current_term);
    restart_timer();
    raft.timeout_now = start_campaign;
    rpc_handle(METHOD_REQUEST_VOTE, await_vote, NULL);
    co_spawn("ticker", ticker, NULL);
}
