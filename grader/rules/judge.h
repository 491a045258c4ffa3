/*
 * judge.h - whether a replica group keeps Raft's rules in the simulated world.
 *
 * Nobody sees a node's state. The judge knows what a node has shown: frames,
 * syncs, what its store brings back, what its machine applies. All of it is
 * told at the moment and in the order in which it happens:
 *
 *     said = judge_sent(judge, &seen);     // a node sends a frame
 *     ...
 *     judge_came(judge, said, now_us);     // just before it is handed over
 *     while (judge_found(judge, &violation))
 *         report(&violation);
 *
 * Each replica group has elections and a log of its own, so each has a judge.
 * What nodes of different groups send each other is none of Raft's.
 *
 * A node is judged once it has been started. A seat that the test plays is not:
 * it may do what it likes, and its frames count as what others have heard.
 * Nodes are named by their ids. The rules in words are in rule.c.
 */
#ifndef CONCLAVE_JUDGE_H
#define CONCLAVE_JUDGE_H

#include <stdint.h>

#include "../../handout/runtime/host.h"
#include "../net/frame.h"
#include "state_bytes.h"

#define JUDGE_MAX_NODES      16  /* in a replica group */
#define VIOLATION_MAX_TEXT   256 /* a sentence, with its NUL */
#define VIOLATION_MAX_FRAMES 3

/* In a run: what five nodes under load send in four virtual minutes. What nodes
 * do beyond is not judged, so that those which send without end cannot take all
 * memory. */
#define JUDGE_MAX_MESSAGES 500000

/* The beginning of what a node has sent to a client. */
struct client_reply {
    uint64_t client; /* the connection's number, from 1 */
    size_t len;
    uint8_t bytes[128];
};

/* The numbers of the frames that prove a violation. */
struct cited {
    uint64_t frames[VIOLATION_MAX_FRAMES];
    int count;
};

/* A rule that was broken. */
struct violation {
    int node;         /* the id of the node that broke it */
    const char *rule; /* its name in rule.c */
    uint64_t entry;   /* the index that it is about, or 0 */
    struct cited cited;
    struct client_reply
        reply; /* that violates it; its client is 0 if none does */
    char expected[VIOLATION_MAX_TEXT]; /* a sentence */
    char observed[VIOLATION_MAX_TEXT]; /* a sentence */
};

struct judge;
struct said; /* a message of Raft's; the judge's own */

/* A judge of the nodes with these ids, 1 to JUDGE_MAX_NODES of them. */
struct judge *judge_new(const int *ids, int count);
void judge_free(struct judge *judge);

/* Takes out the next violation. Each rule is reported once for the same node
 * and term or entry. */
bool judge_found(struct judge *judge, struct violation *violation);

/* Whether the latest leader has sent no entry of its own term. This violates no
 * rule, but it explains why nothing is committed. */
bool judge_lacks_no_op(const struct judge *judge);

/* ---- The cluster -------------------------------------------------------- */

/* Nothing is judged before this: the shortest election timeout, and the rate of
 * the fastest clock (below 1 counts as 1). */
void judge_begin(struct judge *judge, uint32_t election_min_ms,
                 double fastest_rate);

/* Its nodes have lab 6: voters make promises to leaders, who may answer from
 * their state for as long. */
void judge_leases(struct judge *judge);

/* A node has no vote at first, so voters come and go. */
void judge_spare(struct judge *judge, int id);

/* A node's state is laid out as that of the nodes with the same number, 0 at
 * first; only their snapshots are compared. */
void judge_layout(struct judge *judge, int id, uint64_t number);

/*
 * The log that a node is given before its first start: first each entry's term,
 * then its last entry. Logs that no Raft cluster could hold, or whose entries
 * are not told, are not held against the nodes.
 */
void judge_given(struct judge *judge, int id, uint64_t term);
void judge_first_log(struct judge *judge, int id, uint64_t last_index,
                     uint64_t last_term);

/* The same nodes go on in another world, from what their disks held in the one
 * that was judged before: what they have shown there still holds. */
void judge_recall(struct judge *judge, const struct judge *before);

/* ---- A node's life ------------------------------------------------------ */

void judge_started(struct judge *judge, int id, uint64_t incarnation,
                   uint64_t now_us);
void judge_ended(struct judge *judge, int id, uint64_t now_us);

/* What its store has brought back, before the node sent anything (host.h). */
void judge_opened(struct judge *judge, int id, uint64_t now_us,
                  const struct stored *stored);

/* The test has changed the node's disk. */
void judge_spoiled(struct judge *judge, int id);

/* It issues a sync of a file: the sync's number, for when it has ended well. */
uint64_t judge_sync_issued(struct judge *judge, int id);
void judge_synced(struct judge *judge, int id, uint64_t number);

/*
 * A look at a node, every few milliseconds. longest_us: for how long it may be
 * without a leader, in virtual time. 0: its election timer may have begun anew,
 * since the node was paused, or waited for its disk, or had no stream on which
 * it could show that it stands for election.
 */
void judge_look(struct judge *judge, int id, uint64_t now_us,
                uint64_t longest_us);

/* ---- What nodes say and do ---------------------------------------------- */

/* A node sends a frame to another of the group. What comes back is for
 * judge_came, and lives as long as the judge; NULL: that need not be told. */
struct said *judge_sent(struct judge *judge, const struct seen_frame *seen);

/* It arrives (each copy of it). */
void judge_came(struct judge *judge, struct said *said, uint64_t now_us);

/* The node answers a client from its state alone, as only a leader may. The
 * question came at a time when so many frames had been sent in the world. */
void judge_answered(struct judge *judge, int id, uint64_t now_us,
                    uint64_t frames_before, uint64_t asked_us,
                    const struct client_reply *reply);

/* What a node's state machine does. */
enum machine_act {
    ACT_APPLY,    /* an entry takes effect */
    ACT_SNAPSHOT, /* a snapshot is taken */
    ACT_RESTORE,  /* a snapshot replaces the state */
    ACT_PARTIAL,  /* the state that a failed restore has left is used */
};

struct act {
    enum machine_act kind; /* which of them */
    uint64_t time_us;      /* when */
    int node;              /* the id of the node */
    uint64_t index;        /* of the entry, or the last one covered */
    uint64_t term;         /* its term */
    uint64_t hash; /* of the entry's bytes, or the state's: judge_hash */
    struct state_bytes state; /* of a snapshot */
    const char *name;         /* of the kind, as in the trace */
    const void *data;         /* the entry's bytes, or the state's summary */
    size_t len;               /* of the data */
};

void judge_act(struct judge *judge, const struct act *act);

/* A hash of some bytes, never 0. */
uint64_t judge_hash(const void *data, size_t len);

#endif
