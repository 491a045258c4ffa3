/*
 * no_snapshot.c - lab 3's substitute for lab 4's snapshots.
 *
 * A node takes no snapshots, so its log stays whole. Tests with scripted peers
 * send COMPACT to see how the lab code handles a compacted log. A leader then
 * sends an InstallSnapshot without a state, which only a scripted peer accepts.
 *
 * A scripted leader may send a snapshot, so that replication_restored is called.
 * The memory store keeps no snapshot, so the log must hold all of its entries.
 * The exception is a snapshot that moves an empty log to a very high index, so that
 * a test can check the width of indexes.
 */
#include "client.h"
#include "co.h"
#include "machine.h"
#include "node.h"
#include "raft_msg.h"
#include "resp.h"
#include "rpc.h"
#include "snapshot.h"
#include "store.h"

#define HIGH_INDEX (1u << 30) /* no test's log grows that long */

/* COMPACT: moves the log's base over the applied entries, until the next restart.
 * Replies with the new base. */
static void compact(struct client_request *request)
{
    uint64_t index = machine_index() < raft.last_applied ? machine_index()
                                                         : raft.last_applied;

    store_compact(index, store_term_at(index));
    resp_int(request->reply, (int64_t)store_base_index());
}

/* TOUCHSTORE: gives the next sync something to write, as a compaction does in lab 4.
 * The log stays the same. */
static void touch_store(struct client_request *request)
{
    store_append(raft.current_term, (struct bytes){0});
    store_truncate_after(store_last_index() - 1);
    resp_simple(request->reply, "OK");
}

#define LATE_MS 5

/* Where an installation waits, as a lab 4 does for its disk. */
static enum {
    PAUSE_NEVER,
    PAUSE_AFTER_BOTH, /* the machine is restored, and the base has moved */
    PAUSE_AFTER_BASE, /* only the base has moved */
    PAUSE_IN_MACHINE, /* the machine is being restored */
} late;

/* RESTORELATE [base|during]: from now on, a snapshot waits for LATE_MS
 * before replication_restored is called. */
static void restore_late(struct client_request *request)
{
    if (request->argc == 1) {
        late = PAUSE_AFTER_BOTH;
    } else if (bytes_equal(request->argv[1], bytes_text("base"))) {
        late = PAUSE_AFTER_BASE;
    } else if (bytes_equal(request->argv[1], bytes_text("during"))) {
        late = PAUSE_IN_MACHINE;
    } else {
        resp_error(request->reply, "ERR expected base or during");
        return;
    }
    resp_simple(request->reply, "OK");
}

/* A machine_source that yields all its bytes at once. */
static int await_state(void *arg, struct buf *out)
{
    struct bytes *state = arg;

    if (late == PAUSE_IN_MACHINE)
        await_sleep(LATE_MS);
    put_bytes(out, *state);
    state->len = 0;
    return OK;
}

static bool can_install(const struct install_snapshot *args)
{
    uint64_t index = args->last_included_index;

    return args->term == raft.current_term && args->offset == 0 && args->done &&
           (store_term_at(index) == args->last_included_term ||
            (store_last_index() == 0 && index > HIGH_INDEX));
}

/* Serves InstallSnapshot. It refuses whatever it cannot install, and a leader may
 * treat a refusal like a lost message. */
static int await_install(void *arg, const struct rpc_request *request,
                         struct buf *reply)
{
    struct install_snapshot args;

    if (get_install_snapshot(request->body, &args) != OK)
        return RPC_FAILED;
    election_saw_term(args.term);
    if (args.term == raft.current_term)
        election_heard_leader(args.leader);
    if (!can_install(&args) || await_store_sync() != OK || !can_install(&args))
        return RPC_FAILED;

    /* The entries are committed, so they stay in the log from here on. */
    uint64_t index = args.last_included_index;
    struct bytes state = args.data;
    if (late == PAUSE_AFTER_BASE) {
        store_compact(index, args.last_included_term);
        await_sleep(LATE_MS);
    }
    int outcome = await_machine_restore(
        index, args.last_included_term,
        &(struct machine_source){await_state, &state});

    if (outcome == OK && late == PAUSE_AFTER_BOTH) {
        store_compact(index, args.last_included_term);
        await_sleep(LATE_MS);
    }
    if (outcome == OK) {
        replication_restored(index);
        store_compact(index, args.last_included_term);
    }
    if (outcome != OK || args.term != raft.current_term)
        return RPC_FAILED;
    put_snapshot_reply(reply,
                       &(struct snapshot_reply){args.term, args.data.len});
    return OK;
}

int await_snapshot_open(void)
{
    return OK;
}

void snapshot_start(void)
{
    client_command("COMPACT", 1, 1, compact);
    client_command("RESTORELATE", 1, 2, restore_late);
    client_command("TOUCHSTORE", 1, 1, touch_store);
    rpc_handle(METHOD_INSTALL_SNAPSHOT, await_install, NULL);
}

int await_snapshot_take(void)
{
    return RPC_NO_METHOD;
}

int await_snapshot_send(int peer, uint64_t term, uint64_t *match_index)
{
    uint64_t base = store_base_index();
    struct install_snapshot args = {.term = term,
                                    .leader = node_id(),
                                    .last_included_index = base,
                                    .last_included_term = store_term_at(base),
                                    .done = true};
    struct snapshot_reply answer;
    struct buf body = {0};
    struct buf reply = {0};

    if (base == 0)
        node_fatal(
            "await_snapshot_send is only for a peer whose nextIndex is at "
            "most store_base_index(), but it was called for node %d "
            "while the base is 0",
            peer);
    if (raft.role != LEADER || raft.current_term != term)
        return RPC_CANCELLED;
    put_install_snapshot(&body, &args);
    int outcome = await_rpc_call(
        &(struct rpc_call){.peer = peer,
                           .method = METHOD_INSTALL_SNAPSHOT,
                           .body = buf_span(&body),
                           .timeout_ms = node_config()->rpc_timeout_ms},
        &reply);
    if (outcome == OK)
        outcome = get_snapshot_reply(buf_span(&reply), &answer);
    buf_free(&body);
    buf_free(&reply);
    if (outcome == OK)
        election_saw_term(answer.term); /* Figure 2, All Servers, rule 2 */
    if (outcome == OK && (raft.role != LEADER || raft.current_term != term))
        outcome = RPC_CANCELLED;
    /* Like lab 4, pause after a failure, so that the caller may retry at once. */
    if (outcome == OK)
        *match_index = base;
    else
        await_sleep(node_config()->heartbeat_ms);
    return outcome;
}
