/*
 * boot_voters.h - helpers for the kit's own exchanges between Raft nodes.
 */
#ifndef CONCLAVE_BOOT_VOTERS_H
#define CONCLAVE_BOOT_VOTERS_H

#include <stdint.h>

#include "rpc.h"

/*
 * Calls await_one(peer, value) for every other voter, each in its own coroutine.
 * Returns true as soon as a majority, counting this node, has agreed, and false
 * as soon as that is impossible. The remaining calls continue. May suspend.
 */
bool await_voters_agree(bool (*await_one)(int peer, uint64_t value),
                        uint64_t value);

/* The same for any set of nodes that is not empty. */
bool await_conclave_majority(uint32_t voters,
                             bool (*await_one)(int peer, uint64_t value),
                             uint64_t value);

/* The term of an AppendEntries or InstallSnapshot request; 0 for any other. */
uint64_t voters_leader_term(const struct rpc_request *request);

#endif
