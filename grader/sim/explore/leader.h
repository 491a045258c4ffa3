/*
 * leader.h - node 1 as the leader of any legal followers (peers.h).
 *
 *     leader_draw.c   generates the schedule
 *     leader.c        executes it
 *     leader_peers.c  the other nodes: a model of Figures 2 and 13
 *     leader_check.c  what node 1 may send, apply and tell its clients
 *
 * The peers hold real logs and follow Raft, so any schedule is legal. It decides
 * only what the network and the peers' disks do. By default, a peer replies at once.
 * Votes are never delayed. SET is a list of ids, such as 2,4.
 *
 *     hold SET        requests to these peers are delayed
 *     mute SET        they handle requests, but their replies are delayed
 *     limit SET N     they store at most N new entries of each request
 *     lag SET N       they acknowledge N entries fewer than they store
 *     resume SET      all of this ends, and what was delayed arrives in order
 *     restart SET     they lose their streams and any partial snapshot
 *     noise           replies also fill in the fields that have no meaning
 *
 * K selects one delayed call of each peer: 0 is the oldest, and -1 the newest.
 *
 *     answer SET K    it completes
 *     repeat SET K    its request arrives twice, and the second reply is first
 *     fail SET K      it is handled, but the reply is an error
 *     lose SET K      it never completes
 *
 *     rival ID N SET  a peer starts an election. If the other peers can elect it,
 *                     it appends N entries, and replicates its log to SET
 *     depose N        the latest rival sends node 1 up to N entries, or asks for
 *                     its vote if it has not won
 *     elect           waits for a while until node 1 is the latest leader
 *     propose N MS    N clients propose commands, and wait MS for the result
 *     confirm MS      a client asks whether node 1 leads. MS is 0 for no limit.
 */
#ifndef CONCLAVE_SIM_LEADER_H
#define CONCLAVE_SIM_LEADER_H

#include "conversation.h"

#define MAX_DELAYED   12  /* calls per peer; the network loses any more */
#define MAX_CLIENTS   100 /* in one conversation */
#define MAX_KNOWN     400 /* different entries in one conversation */
#define LOG_FULL      100 /* a longer log ends the conversation */
#define NO_LIMIT      UINT32_MAX
#define RIVAL_COMMAND 1000 /* the rivals' commands are numbered from here */

/* One call of node 1 to a peer. */
struct exchange {
    uint64_t stream;
    uint64_t call_id;
    enum message_method method;
    struct append_request append;
    struct snapshot_request chunk;
    bool is_handled;
    struct append_answer append_reply;
    struct snapshot_answer chunk_reply;
    struct entry entries[]; /* of an AppendEntries */
};

enum delay { DELAY_NOTHING, DELAY_REQUESTS, DELAY_REPLIES };

struct peer {
    int id;
    uint64_t term;
    uint32_t voted_for; /* 0: no vote in this term */
    struct log log;
    struct snapshot_request
        transfer; /* its offset: the bytes received so far */

    enum delay delay;
    uint32_t limit;
    uint32_t lag;
    struct exchange *delayed[MAX_DELAYED]; /* oldest first */
    int delayed_count;
};

/* The latest peer that started an election. */
struct rival {
    int id;        /* 0: there has been none */
    uint64_t term; /* of that election */
    bool has_won;
    bool has_contacted_node;
    struct log log;
    uint32_t commit;
    uint32_t match_index; /* the highest that node 1 has acknowledged */
};

struct test_client {
    uint64_t connection; /* 0: it has a reply, or the node went down */
    bool is_proposal;    /* its command has the client's number, from 1 */
    bool is_refused;     /* the reply says that the command was not taken */
    bool is_committed;   /* the reply says so */
    bool is_in_a_log;
};

/* An entry that has been in some log, and the term of the entry before it. */
struct known_entry {
    uint32_t index;
    struct entry entry;
    uint64_t prev_term;
};

struct leader {
    struct conversation c;
    struct peer peers[LAST_PEER + 1]; /* by id */
    struct rival rival;
    uint32_t rival_commands;
    bool has_noise;

    uint64_t node_term; /* the highest in node 1's requests */
    uint64_t led_term;  /* the latest that it led since its start; or 0 */
    bool is_behind;     /* a peer refused its vote because of its log */

    struct test_client clients[MAX_CLIENTS + 1];
    uint32_t client_count;
    struct known_entry known[MAX_KNOWN];
    uint32_t known_count;
    uint64_t committed_by[LOG_MAX_ENTRIES + 1]; /* in this term, or earlier */
    uint32_t own_copy_index; /* committed only if node 1's disk has it; or 0 */
    uint32_t acked_index;    /* just acknowledged to the rival; or 0 */
};

/* ---- leader_peers.c ---------------------------------------------------- */

/* The highest term of any node. */
uint64_t peers_top_term(const struct leader *l);

void peer_receive(struct conversation *c, int id, uint64_t stream,
                  const struct frame *frame);

enum call_end { CALL_ANSWERED, CALL_REPEATED, CALL_FAILED, CALL_LOST };

/* Ends a peer's delayed call, given as K above. */
void peer_release(struct leader *l, struct peer *peer, int position,
                  enum call_end outcome);
void peer_resume(struct leader *l, struct peer *peer);

void rival_campaign(struct leader *l, int id, uint32_t entries, uint32_t nodes);

/* Sends at most so many entries, after those that are applied or `matched`. */
void rival_contact_node(struct leader *l, uint32_t matched, uint32_t entries);

/* ---- leader_check.c ---------------------------------------------------- */

/* Records the entries of a rival's log, or the ones that it has committed. */
void leader_note_entry(struct leader *l, uint32_t index, struct entry entry,
                       uint64_t prev_term);
void leader_note_commit(struct leader *l, const struct log *log);

/* These are the callbacks of struct role. */
void leader_check_frame(struct conversation *c, const struct seen_frame *seen);
bool leader_check_commit(struct conversation *c, uint32_t index,
                         struct entry entry);
void leader_check_disk(struct conversation *c);
void leader_check_reply(struct conversation *c, uint64_t connection,
                        const void *data, size_t len);

#endif
