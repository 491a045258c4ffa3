/*
 * state_bytes.h - the start of a snapshot, kept so that a report can say where
 * two snapshots differ. Whether they differ is decided by their hashes.
 */
#ifndef CONCLAVE_STATE_BYTES_H
#define CONCLAVE_STATE_BYTES_H

#include <stddef.h>
#include <stdint.h>

#define STATE_KEPT_BYTES 16384

struct state_bytes {
    uint64_t size;       /* of all chunks together */
    const uint8_t *data; /* its first bytes; borrowed */
    size_t len;          /* how many; 0 if the node has its own process */
};

/* Describes how two states differ, as in "they have 90 and 82 bytes". */
void state_difference(char *text, size_t room, const struct state_bytes *first,
                      const struct state_bytes *second);

#endif
