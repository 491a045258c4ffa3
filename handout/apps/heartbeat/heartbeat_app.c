/*
 * heartbeat_app.c - lab 2's node: RPC, the memory store, the student's
 * election, and in the place of replication a leader that only heartbeats.
 *
 *     leader                                   follower
 *       |-- AppendEntries, no entries, term ---->|  election_saw_term
 *       |                                        |  election_heard_leader
 *       |<------------- reply: term, success ----|  await_store_sync
 *       |  election_saw_term                     |
 *
 * One coroutine a peer sends, every heartbeat_ms for as long as its term and
 * the node's leadership in it last. Nothing is replicated: every heartbeat
 * stands behind entry 0, where all logs match, and claims nothing of the rest.
 */
#include <stdlib.h>

#include "app.h"
#include "boot_prevote.h"
#include "client.h"
#include "co.h"
#include "election.h"
#include "node.h"
#include "raft.h"
#include "raft_msg.h"
#include "resp.h"
#include "rpc.h"
#include "store.h"
#include "word.h"

/* What a heartbeat coroutine is told. */
struct beat {
    uint64_t term; /* the leadership that it belongs to */
    int peer;      /* whom it keeps quiet */
};

static bool leads(uint64_t term)
{
    return raft.role == LEADER && raft.current_term == term;
}

/* Sends one heartbeat and takes notice of the reply's term. */
static void await_beat(const struct beat *beat)
{
    struct append_reply answer;
    struct buf body = {0};
    struct buf reply = {0};

    put_append_entries(&body, &(struct append_entries){
                                  .term = beat->term,
                                  .leader = node_id(),
                                  .prev_log_index = 0,
                                  .prev_log_term = 0,
                                  .leader_commit = raft.commit_index,
                              });
    int outcome = await_rpc_call(
        &(struct rpc_call){.peer = beat->peer,
                           .method = METHOD_APPEND_ENTRIES,
                           .body = buf_span(&body),
                           .timeout_ms = node_config()->rpc_timeout_ms},
        &reply);
    if (outcome == OK && get_append_reply(buf_span(&reply), &answer) == OK)
        election_saw_term(answer.term); /* Figure 2, All Servers, rule 2 */
    buf_free(&body);
    buf_free(&reply);
}

/* Heartbeats one peer until the leadership is over. */
static void keep_quiet(void *arg)
{
    struct beat *beat = arg;
    uint64_t interval_us = 1000 * (uint64_t)node_config()->heartbeat_ms;

    while (leads(beat->term)) {
        /* From one sending to the next, however long the call takes. */
        uint64_t next_us = node_now_us() + interval_us;

        await_beat(beat);
        uint64_t now_us = node_now_us();
        if (now_us < next_us)
            await_sleep_us(next_us - now_us);
    }
    free(beat);
}

void replication_lead(void)
{
    const struct config *config = node_config();

    conclave_report_accepted();
    for (int i = 0; i < config->node_count; i++) {
        if (config->nodes[i].id == node_id())
            continue;
        struct beat *beat = malloc(sizeof *beat);
        if (!beat)
            node_fatal("out of memory for a heartbeat");
        *beat = (struct beat){raft.current_term, config->nodes[i].id};
        co_spawn("heartbeat", keep_quiet, beat);
    }
}

/* Serves one AppendEntries. */
static int await_append(void *arg, const struct rpc_request *request,
                        struct buf *reply)
{
    struct append_entries args;

    if (get_append_entries(request->body, &args) != OK ||
        args.leader != request->from) {
        put_bytes(reply, bytes_text("AppendEntries: the body is invalid"));
        return RPC_FAILED;
    }
    election_saw_term(args.term); /* Figure 2, All Servers, rule 2 */
    bool is_current = args.term == raft.current_term; /* AppendEntries rule 1 */
    if (is_current) {
        conclave_report_accepted();
        election_heard_leader(args.leader);
    }
    struct append_reply answer = {
        .term = raft.current_term,
        .success = is_current && args.prev_log_index == 0,
    };

    if (await_store_sync() != OK) {
        put_bytes(reply, bytes_text("AppendEntries: syncing the store failed"));
        return RPC_FAILED;
    }
    put_append_reply(reply, &answer);
    return OK;
}

/* COMPACT, for tests: moves the log's base to its last entry, as a snapshot of
 * the whole log would. Replies with the new base. */
static void await_compact(struct client_request *request)
{
    if (await_app_begun() == OK)
        store_compact(store_last_index(), store_term_at(store_last_index()));
    resp_int(request->reply, (int64_t)store_base_index());
}

/* VOTEDFOR, for tests: replies with raft.voted_for. */
static void tell_vote(struct client_request *request)
{
    resp_int(request->reply, raft.voted_for);
}

/* ASSUME role id, for tests of a node that cannot hold elections yet. Gives the
 * node a role (enum role) and a vote for that id, which also leads unless the
 * role is CANDIDATE. */
static void assume_state(struct client_request *request)
{
    uint64_t role, id;

    if (word_to_uint(request->argv[1], &role) != OK || role > LEADER ||
        word_to_uint(request->argv[2], &id) != OK || id >= MAX_NODES) {
        resp_error(request->reply, "ERR expected a role (0 to 2) and an id");
        return;
    }
    raft.role = (enum role)role;
    raft.voted_for = (int)id;
    raft.leader = role == CANDIDATE ? NO_NODE : (int)id;
    store_set_vote(raft.current_term, raft.voted_for);
    resp_simple(request->reply, "OK");
}

/* SAWTERM term, for tests: calls election_saw_term and nothing else. */
static void report_term(struct client_request *request)
{
    uint64_t term;

    if (word_to_uint(request->argv[1], &term) != OK) {
        resp_error(request->reply, "ERR the term must be a number");
        return;
    }
    election_saw_term(term);
    resp_simple(request->reply, "OK");
}

/* WAITCHANGED, for tests: replies after the next broadcast of raft.changed. */
static void await_changed(struct client_request *request)
{
    resp_simple(request->reply, outcome_name(await_cond(&raft.changed)));
}

/* Everything that has to wait for the store. */
static void boot(void *arg)
{
    int outcome = await_store_open();
    if (outcome != OK)
        node_fatal("cannot open the memory store: %s. Check the disk and "
                   "--data; to start without the stored votes, move the data "
                   "directory aside",
                   outcome_name(outcome));
    raft_init(store_term(), store_voted_for());
    raft_tell_stored();
    rpc_handle(METHOD_APPEND_ENTRIES, await_append, NULL);
    prevote_start();
    conclave_count_campaigns();
    election_start();
    /* Last: a peer that has been dialled by this node knows that it is ready.
     * Raft's requests may safely come twice and are small, so that of lab 1
     * part A is enough. */
    rpc_start();
    app_has_begun();
}

void app_start(void)
{
    raft_init(0, NO_NODE);
    client_command("COMPACT", 1, 1, await_compact);
    client_command("VOTEDFOR", 1, 1, tell_vote);
    client_command("ASSUME", 3, 3, assume_state);
    client_command("SAWTERM", 2, 2, report_term);
    client_command("WAITCHANGED", 1, 1, await_changed);
    app_will_recover();
    co_spawn("boot", boot, NULL);
}
