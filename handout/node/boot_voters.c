/*
 * boot_voters.c - see boot_voters.h.
 */
#include "boot_voters.h"

#include <stdlib.h>

#include "co.h"
#include "event.h"
#include "members.h"
#include "node.h"
#include "raft_msg.h"

/* One round of calls. The last coroutine that uses it frees it. */
struct round {
    bool (*await_one)(int peer, uint64_t value);
    uint64_t value;
    uint32_t unasked; /* voters that no coroutine has taken yet */
    struct quorum answers;
    int users;
};

static void release(struct round *round)
{
    if (--round->users == 0)
        free(round);
}

static void ask_next(void *arg)
{
    struct round *round = arg;
    int peer = 0;

    while (!members_has(round->unasked, peer))
        peer++;
    round->unasked &= ~(UINT32_C(1) << peer);
    quorum_vote(&round->answers, peer, round->await_one(peer, round->value));
    release(round);
}

bool await_voters_agree(bool (*await_one)(int peer, uint64_t value),
                        uint64_t value)
{
    return await_conclave_majority(members_voters(), await_one, value);
}

bool await_conclave_majority(uint32_t voters,
                             bool (*await_one)(int peer, uint64_t value),
                             uint64_t value)
{
    uint32_t others = voters & ~(UINT32_C(1) << node_id());
    int count = members_count(voters);
    struct round *round = malloc(sizeof *round);

    if (!round)
        node_fatal("out of memory for a round of calls");
    *round = (struct round){.await_one = await_one,
                            .value = value,
                            .unasked = others,
                            .users = 1 + members_count(others)};
    quorum_init(&round->answers, "answers of voters", count, majority(count));
    if (others != voters)
        quorum_vote(&round->answers, node_id(), true);
    for (int i = members_count(others); i > 0; i--)
        co_spawn("ask a voter", ask_next, round);
    bool is_agreed = await_quorum(&round->answers) == QUORUM_YES;
    release(round);
    return is_agreed;
}

uint64_t voters_leader_term(const struct rpc_request *request)
{
    if (request->method != METHOD_APPEND_ENTRIES &&
        request->method != METHOD_INSTALL_SNAPSHOT)
        return 0;
    struct wire_in in = wire_in(request->body);
    return get_u64(&in); /* both begin with the term */
}
