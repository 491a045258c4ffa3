/*
 * members.h - whose votes and copies count.
 *
 * The configuration file has the addresses of all nodes. Which of them vote is
 * told here, and may change while the cluster runs (an elective). A majority is
 * one of members_voters(). Sets of nodes are bits: 1 << id.
 */
#ifndef CONCLAVE_MEMBERS_H
#define CONCLAVE_MEMBERS_H

#include <stdint.h>

/* Who has a vote, by what this node knows now: never empty. It may be another
 * set after any await_, and this node need not be in it, not even as leader.
 * The given code calls this only after the log is open and the snapshot is
 * restored. */
uint32_t members_voters(void);

/* Whether this node should stand for election when it hears no leader. */
bool members_may_lead(void);

/* How many nodes are in a set; whether a node is. */
int members_count(uint32_t nodes);
bool members_has(uint32_t nodes, int id);

/* Who has a vote at first: those of this node's group that the configuration
 * file did not call spares when the node first started. */
uint32_t members_first(void);

/* For stages in which they stay: ends a node whose configuration file names others
 * now. */
void members_must_stay(void);

#endif
