/*
 * snapshot_send.h - Lab 4, part B: what is known of snapshots on their way.
 * await_snapshot_send itself is declared in replication.h.
 */
#ifndef CONCLAVE_SNAPSHOT_SEND_H
#define CONCLAVE_SNAPSHOT_SEND_H

#include <stdint.h>

/* Whether a peer is being sent SNAPSHOT_FILE, and has accepted a chunk not long
 * ago. */
bool snapshot_is_travelling(void);

/* Whether a peer has accepted anything of the snapshot up to an entry. */
bool snapshot_was_sent(uint64_t index);

#endif
