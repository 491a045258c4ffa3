/*
 * boot_compare.h - compares this node's history with a peer's.
 *
 * Every check follows from Raft's guarantees (the Raft paper, Figure 3), so none
 * can fail while every node keeps what it has stored:
 *
 *     Election Safety       a term has one leadership. Each leadership draws a
 *                           random number, which its followers record
 *     Leader Append-Only    no node has more entries of a term than its leader
 *     Log Matching          entries with the same index and term are equal
 *     Leader Completeness   a leader has every committed entry
 *     State Machine Safety  committed entries are the same on all nodes
 *
 * The recorded leaderships reveal a contradiction that snapshots have hidden. The
 * host keeps them in the data directory. Losing them only weakens the check.
 *
 * No function here suspends.
 */
#ifndef CONCLAVE_BOOT_COMPARE_H
#define CONCLAVE_BOOT_COMPARE_H

#include <stdbool.h>
#include <stdint.h>

#include "wire.h"

/* This node's state when it asks. */
struct history_summary {
    uint64_t term;
    uint64_t commit_index;
    uint64_t last_index;
    uint64_t last_term;
    uint64_t from_term; /* the first term whose leadership is wanted */
};

/* What a peer's reply shows. */
struct history_verdict {
    uint64_t term;             /* the peer's */
    bool is_leader;            /* whether it leads that term */
    const char *contradiction; /* a static text, or NULL if there is none */
    struct bytes rest;         /* of the reply, after the history */
    uint64_t sessions_max;     /* the peer's; 0 if it does not say */
};

/* Reads the recorded leaderships. Called once. */
void history_load(void);

/* Records this node's leadership of the current term, if that is new. */
void history_note_leadership(void);

/* With is_verified, only leaderships from the latest recorded one are wanted. */
struct history_summary history_summarize(bool is_verified);

void history_put_request(struct buf *out, const struct history_summary *own);

/* Answers a request; *their_term becomes the asker's term. OK or BAD_BYTES. */
int history_put_reply(struct buf *out, struct bytes request,
                      uint64_t *their_term);

/* Checks a reply to the request that was made from own, and records the
 * leaderships of a leader that agrees. OK or BAD_BYTES. */
int history_compare(const struct history_summary *own, struct bytes reply,
                    struct history_verdict *verdict);

#endif
