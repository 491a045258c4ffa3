/*
 * shard_upgrade.h - switches a replica group from its first rules to today's.
 *
 * A stored log must replay as it was first applied. A group therefore follows the first
 * rules up to an Upgrade entry in its log. After that entry, writes are charged only for
 * their growth (shard_room.c), and one write may change several shards.
 *
 * With `pre_vote 1`, a leader proposes the entry before the first write; otherwise when
 * the difference could matter. The entry is a single TICK command whose fields byte is 32.
 * After it, the first chunk of the group's snapshots starts with four bytes 0xff,
 * followed by "CN16".
 *
 * During a rolling upgrade, a leader of the previous release first calls the method
 * Kit (63), with an empty request. The reply is a u32 with the bit 1 << id for each node
 * that can apply the entry, which all can.
 */
#ifndef CONCLAVE_SHARD_UPGRADE_H
#define CONCLAVE_SHARD_UPGRADE_H

#include <stddef.h>

/* Called once, when the node starts. */
void shard_upgrade_start(void);

/* Whether this node has applied the Upgrade entry. */
bool shard_is_upgraded(void);

/* A leader calls this before it proposes an entry that needs about so many bytes in
 * its shards. It upgrades the group, if that is possible and due. */
void await_shard_upgrade(size_t needed_bytes);

#endif
