/*
 * node_recovery.h - the host's stream upcalls, on their way to lab 1.
 *
 * A peer can connect while this node still reads its disk, which is before
 * rpc_start has initialized lab 1. Such a stream and its bytes are held back
 * until recovery has ended, as if the network had been slow.
 */
#ifndef CONCLAVE_NODE_RECOVERY_H
#define CONCLAVE_NODE_RECOVERY_H

#include <stdint.h>

#include "wire.h"

/* A held stream that receives more is closed, and its peer dials again. */
#define MAX_HELD_BYTES (4u << 20)

/* Called once, before app_start. */
void node_recovery_init(void);

/* Like rpc_stream_up, rpc_stream_bytes and rpc_stream_down. */
void node_recovery_stream_up(uint64_t stream, int peer, bool is_dialled);
void node_recovery_stream_bytes(uint64_t stream, struct bytes bytes);
void node_recovery_stream_down(uint64_t stream);

/* If recovery has ended, passes the held streams to lab 1. Returns whether there
 * were any. Must be called outside a coroutine, as every upcall is. */
bool node_recovery_release(void);

#endif
