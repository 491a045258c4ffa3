"""Faulty lab code for the self-tests, which is close to a step's answer."""

FRAME_LEAVES_BYTES = """
struct wire_in head = wire_in(*in);
uint32_t size = get_u32(&head);
frame->payload = bytes_of(in->data + 16, size - 12);
*in = bytes_of(in->data + size, in->len - size);
return 1;"""

SNAPSHOT_HAS_NODE_ID = """
if (is_first) {
    put_u64(piece, pairs_time_ms());
    put_u32(piece, (uint32_t)last_version);
    put_u32(piece, (uint32_t)node_id() << 24);
    session_snapshot(piece);
    pairs_freeze();
    return;
}"""

VOTES_TWICE = """\
#include "election.h"
#include "raft_msg.h"
#include "store.h"

void election_saw_term(uint64_t seen)
{
    if (seen <= raft.current_term)
        return;
    raft.voted_for = raft.leader = NO_NODE;
    raft.role = FOLLOWER;
    store_set_vote(raft.current_term = seen, NO_NODE);
    cond_broadcast(&raft.changed);
}

void election_heard_leader(int leader) {}

static int await_ballot(void *arg, const struct rpc_request *in,
                        struct buf *out)
{
    struct request_vote ask;

    if (get_request_vote(in->body, &ask) != OK)
        return RPC_FAILED;
    election_saw_term(ask.term);
    struct vote_reply ballot = {raft.current_term,
                                ask.term == raft.current_term};
    if (ballot.granted)
        store_set_vote(ask.term, raft.voted_for = ask.candidate);
    put_vote_reply(out, &ballot);
    return await_store_sync() == OK ? OK : RPC_FAILED;
}

void election_start(void)
{
    rpc_handle(METHOD_REQUEST_VOTE, await_ballot, NULL);
}
"""
