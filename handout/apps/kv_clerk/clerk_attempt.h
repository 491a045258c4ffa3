/*
 * clerk_attempt.h - the RPC method behind await_kv_at (kv_clerk.h).
 */
#ifndef CONCLAVE_CLERK_ATTEMPT_H
#define CONCLAVE_CLERK_ATTEMPT_H

#include <stdint.h>

/* The attempts that this node's clerks have made since the node started. */
struct clerk_attempts {
    uint64_t made;
    uint64_t lost; /* those that returned PROPOSED_LOST */
};

/* Registers the method. Called once, before rpc_start. */
void clerk_attempt_start(void);

struct clerk_attempts clerk_attempts(void);

#endif
