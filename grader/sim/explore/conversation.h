/*
 * conversation.h - what the two kinds of conversation share (peers.h).
 *
 *     conversation.c          frames, and checks of the node's state machine
 *     conversation_play.c     time, restarts, and the schedule
 *     conversation_inspect.c  the node's log: now, and after a power failure
 *
 * A role (follower.h, leader.h) executes its own commands and checks the node.
 */
#ifndef CONCLAVE_SIM_CONVERSATION_H
#define CONCLAVE_SIM_CONVERSATION_H

#include "../../net/message.h"
#include "peers.h"
#include "peers_log.h"
#include "trial_run.h"

#define NODE         1 /* the id of the real node */
#define FIRST_PEER   2
#define LAST_PEER    5     /* in the largest cluster */
#define PATIENT_MS   50000 /* the budget of a caller that waits */
#define HEARTBEAT_US (TRIAL_HEARTBEAT_MS * UINT64_C(1000))
#define WAIT_US      20000000 /* for anything that must happen */

#define ULL(number) ((unsigned long long)(number))

/* Adds a step to the report. The arguments are evaluated only for a report. */
#define TELL(c, ...)                           \
    do {                                       \
        if ((c)->run->trial->told != NULL)     \
            conversation_tell(c, __VA_ARGS__); \
    } while (0)

/* Fails the trial: the rule, what was expected, and printf's arguments. */
#define FAIL(c, rule, ...) run_fail((c)->run, rule, NODE, __VA_ARGS__)

/* What a kind of conversation does. Callbacks other than the first four may be
 * NULL. `sent` and `commits` run inside the node, and must not touch the world. */
struct role {
    size_t size_bytes; /* of its state, which begins with the conversation */

    /* Executes a command. Returns false if it is not one of the role's. */
    bool (*order)(struct conversation *c, const char *line);

    /* The faults have stopped: checks that the node makes progress. */
    void (*finish)(struct conversation *c);

    void (*sent)(struct conversation *c, const struct seen_frame *seen);
    void (*after_event)(struct conversation *c);

    /* Initialize and free the role's state. */
    void (*begin)(struct conversation *c);
    void (*end)(struct conversation *c);

    /* The node applies the entry after the last one known to be committed.
     * Returns whether that entry is committed. */
    bool (*commits)(struct conversation *c, uint32_t index, struct entry entry);

    /* A request has arrived at a peer. */
    void (*request)(struct conversation *c, int peer, uint64_t stream,
                    const struct frame *frame);
    void (*client)(struct conversation *c, uint64_t client, const void *data,
                   size_t len);
    void (*node_ended)(struct conversation *c);
};

extern const struct role follower_role;
extern const struct role leader_role;

/* A client of the test itself, and what it has received. */
struct probe {
    uint64_t client;
    bool is_closed;
    struct blob reply;
};

struct conversation {
    struct run *run;
    struct world *world;
    const struct role *role;
    struct world_watch inner; /* the trial's callbacks, which are called too */
    int nodes;                /* in the cluster */
    bool has_snapshots;       /* false in lab 3 */
    bool has_members;         /* true in lab 9 */
    uint64_t first_term;      /* set by the command `terms` */
    uint32_t command_bytes;   /* set by the command `entries` */
    bool is_stopped;          /* it ends without a verdict */
    bool is_quiet;            /* steps are left out of the report */

    struct log committed;  /* as far as the node can know */
    uint32_t applied;      /* by the node, since its last start */
    uint32_t highest_base; /* the node's log is compacted at most up to here */
    uint32_t starts;
    uint64_t disk_version; /* changes whenever the synced data may change */
    bool is_opened;        /* the node has read its disk since its last start */

    uint64_t streams[LAST_PEER + 1]; /* that each peer has dialled, or 0 */
    bool is_connected[LAST_PEER + 1];
    struct probe probe;
};

/* The node's log and voters, as the commands TAIL and MEMBERS show them. */
struct view {
    uint32_t base;   /* entries up to here are not shown */
    struct log log;  /* before the base: the committed entries, where known */
    uint32_t voters; /* in lab 9 only */
    uint64_t term;   /* that a copy recovered */
};

/* ---- conversation.c ---------------------------------------------------- */

bool conversation_is_over(const struct conversation *c);
[[gnu::format(printf, 2, 3)]]
void conversation_tell(const struct conversation *c, const char *format, ...);

/* Starts a frame in `out`. conversation_send completes it and sends it. */
void frame_begin_request(struct blob *out, uint16_t method, uint64_t call_id,
                         uint32_t budget_ms);
void frame_begin(struct blob *out, enum frame_type type, uint16_t method,
                 uint64_t call_id);
void conversation_send(struct world *world, int peer, uint64_t stream,
                       struct blob *frame);

/* Appends the RequestVote body of a candidate with this log. */
void conversation_put_vote(struct blob *out, uint64_t term, uint32_t candidate,
                           const struct log *log);

/* Appends an AppendEntries body. Its entries are those of `log` after prev. */
void conversation_put_append(const struct conversation *c, struct blob *out,
                             const struct append_request *head,
                             const struct log *log);

/* Sends words as one command on a new connection, and returns the connection. */
uint64_t conversation_ask(struct world *world, const char *words);

/* ---- conversation_play.c ----------------------------------------------- */

/* Like world_step, for the real node's world; it keeps disk_version current. */
bool conversation_world_step(struct conversation *c, uint64_t until_us);

/* Runs the next event that is due by a time. Returns false if there is none. */
bool conversation_step(struct conversation *c, uint64_t until_us);
void conversation_pass(struct conversation *c, uint64_t duration_us);

/* Starts the node if it is down, and waits until every peer is connected.
 * Returns false if the conversation is over. */
bool conversation_connect(struct conversation *c);

/* ---- conversation_inspect.c -------------------------------------------- */

void probe_received(struct probe *probe, uint64_t client, const void *data,
                    size_t len);

/* Lab 3: compacts the node's log. Returns the new base; 0 if the node went down. */
uint32_t conversation_compact(struct conversation *c);

/* Asks the running node. Returns false if it went down meanwhile. */
bool conversation_inspect(struct conversation *c, struct view *view);

/* Asks a copy of the node that starts from the node's synced data. Returns
 * false if the copy did not start, or violated a rule: the trial has failed. */
bool conversation_inspect_disk(struct conversation *c, struct view *view);

/* The snapshot of the committed entries up to an index. In lab 9, students
 * choose the format, so a copy of the node makes it. Returns false if the trial
 * has failed. */
bool conversation_snapshot(struct conversation *c, uint32_t index,
                           struct blob *out);

/* "the log [1 1 3]", or "a snapshot up to entry 2, followed by [3]". */
struct view_text {
    char text[LOG_MAX_TEXT + 60];
};
struct view_text view_text(const struct view *view);

#endif
