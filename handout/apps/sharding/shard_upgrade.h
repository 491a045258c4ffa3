/*
 * shard_upgrade.h - switches a replica group to the rules of kit 1.6.
 *
 * All replicas must apply an entry alike, whichever kits they run. A group therefore
 * follows the older rules up to an Upgrade entry in its log. After that entry, writes
 * are charged only for their growth (shard_room.c), one write may change several
 * shards, and the leader may propose overdrafts (txn_room.h).
 *
 * A leader proposes the entry when the difference could matter, and only if every
 * node of its group is known to run kit 1.6 or later. Older kits exit at the entry,
 * and at every later snapshot, so they never diverge silently.
 */
#ifndef CONCLAVE_SHARD_UPGRADE_H
#define CONCLAVE_SHARD_UPGRADE_H

#include <stdbool.h>
#include <stddef.h>

/* Starts to find out which kits the group's other nodes run. */
void shard_upgrade_start(void);

/* Whether this node has applied the Upgrade entry. */
bool shard_is_upgraded(void);

/* A leader calls this before it proposes an entry that needs about so many bytes in
 * its shards. It upgrades the group, if that is possible and space may run out. */
void await_shard_upgrade(size_t needed_bytes);

#endif
