/*
 * follower.h - node 1 as a follower and voter of any legal cluster (peers.h).
 *
 *     follower_draw.c     an abstract Raft cluster, which generates the schedule
 *     follower_request.c  its requests as text
 *     follower.c          sends them
 *     follower_check.c    what node 1 may reply, and what it must then keep
 *
 * The abstract nodes form a majority without node 1, so their requests never depend
 * on its replies. Each request names its sender's whole log, by the entries' terms.
 * A configuration entry also has its voters: 3:124.
 *
 *     vote from=2 term=4 log=1,1,3
 *     append from=2 term=4 log=1,1,3,4 prev=2 count=2 commit=1
 *     install from=2 term=4 log=1,1,3,4 last=2 chunk=0 of=3
 *
 * A request may end with budget=MS; otherwise its sender waits for the reply.
 *
 * In lab 3, the kit receives the snapshots (handout/standin/no_snapshot.c).
 *
 *     inspect      checks the node's log, and in lab 9 its voters
 *
 * With every reply, and from lab 4 on after every sync, the test checks what a power
 * failure would leave.
 */
#ifndef CONCLAVE_SIM_FOLLOWER_H
#define CONCLAVE_SIM_FOLLOWER_H

#include "conversation.h"

#define MAX_TERMS 24  /* with a leader or a candidate, in one conversation */
#define MAX_CALLS 600 /* in one conversation */

/* The voters before any configuration entry, in lab 9. */
#define FIRST_VOTERS (1u << 1 | 1u << 2 | 1u << 3)

struct request {
    enum message_method method;
    uint32_t from;
    uint64_t term;
    uint32_t index;     /* prev; the snapshot's last entry; unused in a vote */
    uint32_t count;     /* of entries; of the snapshot's chunks */
    uint32_t commit;    /* AppendEntries only */
    uint32_t chunk;     /* InstallSnapshot only; from 0 */
    uint32_t budget_ms; /* 0: the sender waits */
};

/* Returns false if the line is not a valid request. Entries get their terms and
 * voters, but no commands. */
bool request_parse(const char *line, struct request *request, struct log *log);
void request_add(struct schedule *schedule, uint64_t at_us,
                 const struct request *request, const struct log *log);

void follower_draw(struct schedule *schedule, const struct trial *trial);

/* What node 1 has been sent in one term. */
struct term_record {
    uint64_t term;
    bool has_leader;     /* that has sent a request */
    uint32_t leader;     /* its id */
    struct log log;      /* the longest version of its log */
    uint32_t candidates; /* that asked for a vote, a bit per id */
    bool has_vote;       /* node 1 has granted one */
};

/* For each term_record: how many entries node 1 has acknowledged to its leader. */
struct promises {
    uint8_t acked[MAX_TERMS];
};

struct call {
    struct request request;
    int record;         /* of its term */
    uint64_t last_term; /* a vote request's; request.index is its last index */
    size_t snapshot_bytes;
    struct promises before; /* when the request was sent */
    uint64_t shown_term;    /* by node 1, at that time */
    bool is_open;           /* a reply may still come */
    bool overlaps_install;  /* an InstallSnapshot was open at some time */
    bool is_accepted;
    uint32_t match_index; /* if it is accepted */
};

struct follower {
    struct conversation c;
    struct term_record records[MAX_TERMS];
    int record_count;
    struct call calls[MAX_CALLS + 1]; /* by call id */
    uint32_t call_count;
    struct promises promises;
    uint64_t shown_term; /* the highest in any reply */
    uint64_t top_term;   /* the highest in any request */

    /* The most up-to-date entry that node 1 may have stored. */
    uint32_t offered_index;
    uint64_t offered_term;

    bool is_disk_check_due;
    struct view disk;         /* what a power failure would leave, */
    uint64_t disk_version;    /* as of this c.disk_version */
    uint32_t calls_at_end;    /* call_count when node 1 last went down */
    uint32_t inspected_start; /* c.starts at the last check after a restart */
};

/* Whether an InstallSnapshot has no reply yet. */
bool follower_is_installing(const struct follower *f);

/* A reply to a call leaves node 1. */
void follower_check_reply(struct follower *f, const struct seen_frame *seen);

/* Checks the log of the running node; of a copy after a power failure. */
void follower_check_log(struct follower *f);
void follower_check_disk(struct follower *f);

/* How many entries of a leader's log node 1 must hold, given its promises. */
uint32_t follower_must_hold(const struct follower *f,
                            const struct promises *promises,
                            const struct log *log);

#endif
