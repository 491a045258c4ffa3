/*
 * election.c - Lab 2: choosing a leader, in the way of etcd's raft.
 *
 * The protocol is a machine of its own that neither waits nor sends: step()
 * takes a message, tick() the passing of time, and both change the state and
 * put what is to be sent into an outbox. One coroutine around it does the rest,
 * in rounds: take what has come, make the state durable, send what came of it.
 *
 *     requests --> inbox --> step() --> state --> sync --> outbox --> peers
 *     clock -----> tick() ---^
 */
#include "election.h"

#include <stdlib.h>
#include <string.h>

#include "co.h"
#include "node.h"
#include "raft_msg.h"
#include "store.h"

#define TICKS_OF_RANGE 8 /* how finely the random part of a timeout is cut */

/* A RequestVote in the inbox; it lies on the stack of its handler. */
struct ask {
    struct ask *next;         /* came after it */
    struct request_vote args; /* the question */
    struct vote_reply answer; /* what step has decided */
    struct event answered;    /* the answer is durable: OK, or why not */
};

static struct ask *inbox;      /* not yet stepped, the last one first */
static struct cond wake;       /* there is something to do */
static uint64_t campaign_term; /* in the outbox: its requests; 0: none */
static uint64_t tick_us;       /* the length of a tick */
static uint32_t elapsed;       /* ticks since the last sign of a leader */
static uint32_t timeout;       /* ticks until this node stands */
static bool votes[MAX_NODES];  /* who has said yes in the current term */

static void reset_timeout(void)
{
    uint64_t low = 1000 * (uint64_t)node_config()->election_min_ms;
    uint64_t high = 1000 * (uint64_t)node_config()->election_max_ms;

    /* The first tick comes early by up to its whole length. */
    elapsed = 0;
    timeout = (uint32_t)node_random_between((low + tick_us - 1) / tick_us + 1,
                                            high / tick_us);
}

static void become(enum role role, int leader)
{
    raft.role = role;
    raft.leader = leader;
    cond_broadcast(&raft.changed);
}

static void set_hard_state(uint64_t term, int vote)
{
    raft.current_term = term;
    raft.voted_for = vote;
    store_set_vote(term, vote);
    log_term(term);
}

void election_saw_term(uint64_t term)
{
    if (term <= raft.current_term)
        return;
    if (raft.role == LEADER)
        reset_timeout();
    memset(votes, 0, sizeof votes);
    set_hard_state(term, NO_NODE);
    become(FOLLOWER, NO_NODE);
}

void election_heard_leader(int leader)
{
    if (raft.role == LEADER)
        return;
    become(FOLLOWER, leader);
    reset_timeout();
}

/* ---- The machine: it neither waits nor sends ---------------------------- */

static void poll_votes(void)
{
    uint32_t voters = members_voters();
    int yes = 0;

    for (int id = 0; id < MAX_NODES; id++)
        yes += votes[id] && members_has(voters, id);
    if (raft.role == CANDIDATE && yes >= majority(members_count(voters))) {
        become(LEADER, node_id());
        replication_lead();
    }
}

static void campaign(void)
{
    memset(votes, 0, sizeof votes);
    set_hard_state(raft.current_term + 1, node_id());
    become(CANDIDATE, NO_NODE);
    reset_timeout();
    campaign_term = raft.current_term;
}

static void step_vote(struct ask *ask)
{
    uint64_t last = store_last_index();
    uint64_t last_term = store_term_at(last);
    const struct request_vote *m = &ask->args;

    election_saw_term(m->term);
    bool can_vote = m->term == raft.current_term &&
                    (raft.voted_for == m->candidate ||
                     raft.voted_for == NO_NODE);
    bool is_up_to_date = m->last_log_term > last_term ||
                         (m->last_log_term == last_term &&
                          m->last_log_index >= last);
    if (can_vote && is_up_to_date) {
        set_hard_state(m->term, m->candidate);
        reset_timeout();
    }
    ask->answer = (struct vote_reply){.term = raft.current_term,
                                      .granted = can_vote && is_up_to_date};
}

static void step_vote_reply(int from, uint64_t asked_in,
                            const struct vote_reply *m)
{
    election_saw_term(m->term);
    if (asked_in != raft.current_term || !m->granted)
        return;
    votes[from] = true;
    poll_votes();
}

/* ---- Around it: waiting and sending ------------------------------------- */

struct errand {
    struct request_vote args; /* what to ask */
    int peer;                 /* whom */
};

static void send_vote_request(void *arg)
{
    struct errand *errand = arg;
    struct vote_reply answer;
    struct buf body = {0};
    struct buf reply = {0};
    uint64_t term = errand->args.term;

    put_request_vote(&body, &errand->args);
    while (raft.role == CANDIDATE && raft.current_term == term) {
        buf_clear(&reply);
        int outcome = await_rpc_call(
            &(struct rpc_call){.peer = errand->peer,
                               .method = METHOD_REQUEST_VOTE,
                               .body = buf_span(&body),
                               .timeout_ms = node_config()->rpc_timeout_ms},
            &reply);
        if (outcome == OK && get_vote_reply(buf_span(&reply), &answer) == OK) {
            step_vote_reply(errand->peer, term, &answer);
            break;
        }
        await_sleep(2 * node_config()->heartbeat_ms);
    }
    buf_free(&body);
    buf_free(&reply);
    free(errand);
}

static void send_outbox(void)
{
    uint64_t last = store_last_index();
    uint64_t term = campaign_term;

    campaign_term = 0;
    if (term == 0 || raft.role != CANDIDATE || raft.current_term != term)
        return;
    for (int id = MAX_NODES - 1; id >= 0; id--) {
        if (id == node_id() || !members_has(members_voters(), id))
            continue;
        struct errand *errand = malloc(sizeof *errand);
        if (!errand)
            node_fatal("out of memory for a request");
        *errand = (struct errand){{term, node_id(), last, store_term_at(last)},
                                  id};
        co_spawn("MsgVote", send_vote_request, errand);
    }
    votes[node_id()] = true; /* durable, and so a vote like any other */
    poll_votes();
}

static void node_loop(void *arg)
{
    for (;;) {
        while (!inbox && (raft.role == LEADER || elapsed < timeout))
            await_cond(&wake);
        if (raft.role != LEADER && elapsed >= timeout) {
            if (members_may_lead() &&
                (!raft.await_prevote || raft.await_prevote()))
                campaign();
            else
                reset_timeout();
        }

        struct ask *batch = inbox;
        inbox = NULL;
        for (struct ask *ask = batch; ask; ask = ask->next)
            step_vote(ask);
        int outcome = await_store_sync();
        while (batch) {
            struct ask *ask = batch;
            batch = ask->next; /* its handler returns, and it is gone */
            event_set(&ask->answered, outcome);
        }
        if (outcome == OK)
            send_outbox();
    }
}

static void ticker(void *arg)
{
    uint64_t next_us = node_now_us();

    for (;;) {
        uint64_t now_us = node_now_us();

        /* Ticks that were missed are gone: they are not made up for. */
        next_us += tick_us;
        if (next_us <= now_us)
            next_us = now_us + tick_us;
        await_sleep_us(next_us - now_us);
        elapsed++;
        cond_broadcast(&wake);
    }
}

static int await_request_vote(void *arg, const struct rpc_request *request,
                              struct buf *reply)
{
    struct ask ask = {.next = inbox};

    if (get_request_vote(request->body, &ask.args) != OK ||
        ask.args.candidate != request->from)
        return RPC_FAILED;
    event_init(&ask.answered, "the answer to a RequestVote");
    inbox = &ask;
    cond_broadcast(&wake);
    struct cancel *former = co_use(NULL); /* the loop holds our stack */
    await_event(&ask.answered);
    co_use(former);
    if (ask.answered.value != OK)
        return RPC_FAILED;
    put_vote_reply(reply, &ask.answer);
    return OK;
}

void election_start(void)
{
    const struct config *config = node_config();

    tick_us = 1000 *
              (uint64_t)(config->election_max_ms - config->election_min_ms) /
              TICKS_OF_RANGE;
    cond_init(&wake, "a message or a tick");
    log_term(raft.current_term);
    reset_timeout();
    rpc_handle(METHOD_REQUEST_VOTE, await_request_vote, NULL);
    co_spawn("node loop", node_loop, NULL);
    co_spawn("ticker", ticker, NULL);
}
