/*
 * disk_guard.h - notices damage to a snapshot while the node is running.
 *
 * A lab checks its snapshot at startup, but may send it weeks later, and the
 * receiver computes a new checksum. The host therefore remembers a hash of each
 * block that the node has read or written, for every file whose name starts with
 * "snapshot". This works for any file format, and costs 8 bytes per 16 KiB.
 *
 * The invariant: a read returns the bytes that the node last saw there, or the
 * process exits.
 */
#ifndef CONCLAVE_UV_DISK_GUARD_H
#define CONCLAVE_UV_DISK_GUARD_H

#include "disk_file.h"

/* Call for a range that is read, or about to change. Exits if a block is damaged.
 * Returns OK, or the DISK_ outcome of a failed read. */
int disk_guard_check(struct disk_file *file, uint64_t offset, uint64_t len);

/* Call after a range has changed. */
void disk_guard_update(struct disk_file *file, uint64_t offset, uint64_t len);

#endif
