/*
 * progress.h - Lab 3: what a leader knows of each follower's log.
 *
 * Two numbers (Figure 2, volatile state on leaders):
 *
 *     matchIndex  "index of highest log entry known to be replicated on server
 *                 (initialized to 0, increases monotonically)"
 *     nextIndex   "index of the next log entry to send to that server
 *                 (initialized to leader last log index + 1)"
 *
 *                 match            next
 *                   v               v
 *      1 1 1 2 2 3 3 3 3 3 3 3 3 3 3 3 3 3 3
 *      known to match  |  under way  | to be sent
 *
 * Nothing here sends or waits: peer.c does, and tells what came of it.
 */
#ifndef CONCLAVE_PROGRESS_H
#define CONCLAVE_PROGRESS_H

#include "raft_msg.h"

#include <stdint.h>

/* Which entries an AppendEntries has carried. */
struct sent {
    uint64_t prev;  /* prevLogIndex: the entry before the first of them */
    uint64_t last;  /* the last of them; prev if there are none */
    uint64_t epoch; /* which guess of next it rests on; for progress.c */
};

/* A leadership begins, and nothing is known of any follower. */
void progress_reset(void);

uint64_t progress_match(int id);
uint64_t progress_next(int id);

/* Whether the logs are believed to match before next: then entries are sent.
 * Else a request without entries asks first whether they do. */
bool progress_is_sure(int id);

/* Returns whether to send that request without entries now. If not, the next
 * heartbeat checks whether the logs match. */
bool progress_asks(int id);

/* A request leaves with count entries, from next on. */
struct sent progress_send(int id, uint32_t count);

/* What came of it: the follower's log matches up to match_index; it does not
 * match at prev; there was no answer. Each request ends in one of them. */
void progress_succeeds(int id, const struct sent *sent, uint64_t match_index);
void progress_fails(int id, const struct sent *sent,
                    const struct append_reply *answer);
void progress_times_out(int id, const struct sent *sent);

/* The follower has installed a snapshot of everything up to an index. */
void progress_restored(int id, uint64_t index);

#endif
