/*
 * boot_health.h - what a node reports about its leader and its peers.
 *
 * With `pre_vote 1` a node keeps its term, and raft.leader, while it is cut off.
 * Clients and monitoring must not be sent to that leader, so reports are based on
 * recent contact. "Recent" means within election_max_ms.
 *
 *     follower   names a leader that has spoken recently. It reports the other
 *                nodes as the leader last described them (boot_history.h)
 *     leader     reports a peer as down unless it has answered recently, and
 *                names itself only while a majority has
 *
 * Without `pre_vote 1`, without a leader, and for other replica groups, a peer is
 * down if there is no stream to it. Nothing here changes Raft's state.
 */
#ifndef CONCLAVE_BOOT_HEALTH_H
#define CONCLAVE_BOOT_HEALTH_H

#include <stdint.h>

#include "raft_msg.h"
#include "wire.h"

/* Called once, before the other interceptors that may hold a request back. */
void boot_health_start(void);

/* Set by boot_health_start: the leader that app_status() names. */
extern int (*raft_reported_leader)(void);

/* The last entry that a peer has acknowledged to this leader; 0 if none. */
uint64_t boot_health_match_index(int peer);

/* Notes a reply to AppendEntries. boot_recall.c, which decodes it, calls this. */
void boot_health_note_append(int peer, const struct append_reply *answer);

/* Notes that a peer has shown that it follows this node. */
void boot_health_note_follower(int peer);

/* The leader's view of its peers, encoded for a follower; and its decoder. */
void boot_health_put_view(struct buf *out);
void boot_health_take_view(struct bytes view);

#endif
