/*
 * lease.c - Elective: a moment until which nothing can happen, on either side.
 *
 *     promised_until_us   this node helps nobody into office before then
 *     leased_until_us     nobody else can lead leased_term before then
 *
 * Both are worked out when a message comes, and compared with the clock when
 * somebody asks. The promise is begun when the leader's message arrives, and
 * once more when it is answered: the answer is what the leader counts on.
 */
#include "lease.h"

#include "event.h"
#include "node.h"
#include "raft.h"
#include "raft_msg.h"
#include "retry.h"
#include "store.h"

static uint64_t promised_until_us;
static uint64_t leased_until_us;
static uint64_t leased_term;
static uint64_t sent_us[MAX_NODES]; /* what each has answered in that term */

static uint64_t in_us(uint64_t ms)
{
    return ms * 1000;
}

static void promise(void)
{
    promised_until_us = node_now_us() + in_us(node_config()->election_min_ms);
}

/* ---- The leader ---------------------------------------------------------- */

bool lease_holds(void)
{
    uint32_t voters = members_voters();

    if (raft.role != LEADER)
        return false;
    if (members_count(voters) == 1 && members_has(voters, node_id()))
        return true;
    return leased_term == raft.current_term && node_now_us() < leased_until_us;
}

/* The lease of a majority ends when the first of its members' does: so take the
 * latest moment that a majority has answered, and go on from there. */
static void work_out(void)
{
    const struct config *config = node_config();
    uint32_t voters = members_voters();
    uint64_t drift = config->clock_drift_percent;
    uint64_t since_us = 0;

    for (int one = 0; one < MAX_NODES; one++) {
        int as_late = members_has(voters, node_id());

        for (int other = 0; other < MAX_NODES; other++)
            as_late += other != node_id() && members_has(voters, other) &&
                       sent_us[other] >= sent_us[one];
        if (sent_us[one] > since_us &&
            as_late >= majority(members_count(voters)))
            since_us = sent_us[one];
    }
    leased_until_us = since_us == 0
                          ? 0
                          : since_us + in_us(config->election_min_ms) *
                                           (100 - drift) / (100 + drift);
}

static void answered(int peer, uint64_t term, uint64_t when_us)
{
    if (term < leased_term)
        return;
    if (term > leased_term)
        for (int id = 0; id < MAX_NODES; id++)
            sent_us[id] = 0;
    leased_term = term;
    if (when_us > sent_us[peer])
        sent_us[peer] = when_us;
    work_out();
}

static int await_calling(void *arg, struct rpc_chain rest,
                         const struct rpc_call *call, struct buf *reply)
{
    struct append_entries asked;
    struct append_reply told;
    uint64_t when_us = node_now_us();
    size_t before = reply->len;

    if (call->method != METHOD_APPEND_ENTRIES ||
        get_append_entries(call->body, &asked) != OK)
        return await_next_client(rest, call, reply);
    int outcome = await_next_client(rest, call, reply);
    if (outcome == OK &&
        get_append_reply(bytes_after(buf_span(reply), before), &told) == OK &&
        told.term == asked.term)
        answered(call->peer, asked.term, when_us);
    return outcome;
}

/* ---- The voter ----------------------------------------------------------- */

/* The term of a leader's message; 0: it is none. */
static uint64_t leaders_term(const struct rpc_request *request)
{
    struct append_entries append;
    struct install_snapshot install;

    if (request->method == METHOD_APPEND_ENTRIES &&
        get_append_entries(request->body, &append) == OK)
        return append.term;
    if (request->method == METHOD_INSTALL_SNAPSHOT &&
        get_install_snapshot(request->body, &install) == OK)
        return install.term;
    return 0;
}

static int await_no(struct buf *reply)
{
    uint64_t term;

    do {
        term = raft.current_term;
        if (await_store_sync() != OK)
            return RPC_FAILED;
    } while (raft.current_term > term);
    put_vote_reply(reply, &(struct vote_reply){.term = term});
    return OK;
}

static int await_serving(void *arg, struct rpc_chain rest,
                         const struct rpc_request *request, struct buf *reply)
{
    bool is_bound = raft.role == LEADER ? lease_holds()
                                        : node_now_us() < promised_until_us;

    if (request->method == METHOD_REQUEST_VOTE)
        return is_bound ? await_no(reply)
                        : await_next_server(rest, request, reply);

    uint64_t term = leaders_term(request);
    if (term == 0 || term < raft.current_term)
        return await_next_server(rest, request, reply);
    promise();
    int outcome = await_next_server(rest, request, reply);
    if (term == raft.current_term)
        promise();
    return outcome;
}

void elective_start(void)
{
    promise();
    rpc_intercept_client(await_calling, NULL);
    rpc_intercept_server(await_serving, NULL);
}
