/*
 * known.h - what a judge knows: shared by the files that hold the rules.
 *
 * Nothing is forgotten before the judge goes (JUDGE_MAX_MESSAGES). Nodes are named by their places
 * in the group, 0 to JUDGE_MAX_NODES - 1.
 */
#ifndef CONCLAVE_KNOWN_H
#define CONCLAVE_KNOWN_H

#include "judge.h"
#include "table.h"

#define NOBODY       (-1) /* no node's place */
#define REPORTED_MAX 64   /* violations in a run; more would repeat them */
#define REPEATS_MAX  4    /* of one rule, so that it cannot hide the others */

/* Numbers as printf wants them. */
#define U(number) ((unsigned long long)(number))

/* ---- Messages (requests.c) ---------------------------------------------- */

enum said_kind {
    ASKS_VOTE,  /* RequestVote */
    LEADS,      /* AppendEntries */
    INSTALLS,   /* InstallSnapshot */
    VOTES,      /* yes to RequestVote */
    REFUSES,    /* no to RequestVote */
    FOLLOWS,    /* yes to AppendEntries */
    MISMATCHES, /* no to AppendEntries */
    STORES,     /* the answer to InstallSnapshot */
};

/* An entry that AppendEntries brings. */
struct said_entry {
    uint64_t term;   /* its term */
    uint64_t hash;   /* of its bytes */
    uint32_t voters; /* who has votes: a bit a place; 0: it does not say */
};

/* A message of Raft's, as it leaves its sender; and what became of it. */
struct said {
    struct row row;       /* of a request: by its stream and call id */
    uint64_t frame;       /* number of its frame */
    uint64_t now_us;      /* when it was sent */
    int from;             /* who says it */
    int to;               /* to whom */
    enum said_kind kind;  /* which message */
    uint64_t term;        /* the sender's */
    struct said *answers; /* the request that it answers; NULL: a request, or
                             not known for sure */

    uint64_t prev_index;  /* LEADS: prevLogIndex; INSTALLS: lastIncludedIndex */
    uint64_t prev_term;   /* the term of that entry */
    uint64_t last_index;  /* ASKS_VOTE: lastLogIndex; else the last entry that
                             it brings, or prev_index */
    uint64_t last_term;   /* ASKS_VOTE: lastLogTerm */
    uint64_t commit;      /* the receiver knows then: so much is committed */
    uint64_t match_index; /* FOLLOWS, STORES: the logs match up to this entry;
                             0: none */
    uint64_t next_offset; /* INSTALLS: behind its piece; STORES: wanted next */
    bool is_done;         /* INSTALLS: the last piece */
    bool is_whole;        /* the same, and the piece is not empty */
    bool has_sequence;    /* its answer may be one that was remembered */
    bool is_unclear;      /* another request on its stream has the same id */

    uint64_t came_us;        /* when it first arrived; 0: not yet */
    uint64_t receiver_term;  /* the highest that its receiver had shown then */
    uint64_t waits_until_us; /* its sender gives it up then; 0: it has */
    uint64_t acked_before;   /* what its receiver had confirmed by then */

    uint32_t entry_count;        /* LEADS: entries that it brings */
    struct said_entry entries[]; /* the entries that LEADS brings */
};

static inline bool is_request(const struct said *said)
{
    return said->kind <= INSTALLS;
}

static inline bool is_from_leader(const struct said *said)
{
    return said->kind == LEADS || said->kind == INSTALLS;
}

static inline bool is_from_follower(const struct said *said)
{
    return said->kind >= FOLLOWS;
}

/* Decodes a frame; NULL: it is not one of the messages above. */
struct said *requests_read(struct judge *judge, const struct seen_frame *seen);

/* "RequestVote", "AppendEntries", "InstallSnapshot": for a request. */
const char *said_method(const struct said *said);

/* Who has a vote in the log up to an entry (voters.c). */
struct voters {
    struct row row; /* by the entry's index and term; 0: at first */
    const struct voters *before; /* the voters before it; NULL: not known */
    uint32_t who; /* whom it gives votes: a bit a place; 0: it does not say */
};

/* ---- Nodes and terms ---------------------------------------------------- */

/* Something that has come to a node and is not durable yet (durable.c). */
struct unsynced {
    struct unsynced *before; /* what came earlier */
    uint64_t index;   /* of the entry, or the last that a snapshot covers */
    uint64_t term;    /* its term */
    uint64_t issued;  /* syncs that the node had issued when it came */
    bool is_snapshot; /* it is a snapshot's last piece */
};

struct node {
    int id;               /* its id */
    bool is_judged;       /* it has been started */
    bool is_spoiled;      /* the test has changed its disk */
    uint64_t layout;      /* of its state: judge_layout */
    uint64_t incarnation; /* of its latest start */
    uint64_t life_us;     /* when the latest life began or ended */

    uint64_t term;            /* the highest that it has shown */
    uint64_t kept_term;       /* the same, before its latest start */
    uint64_t led_term;        /* the highest that it led; 0: none */
    uint64_t timer_us;        /* its election timer began anew then or later */
    uint64_t idle_us;         /* nothing held it up then */
    const struct said *heard; /* the latest leader's request that it answered in
                                 this life; or NULL */
    const struct said *told;  /* what told it of the highest term; or NULL */
    uint64_t told_us;         /* when that came */
    uint64_t unclear_term;    /* its votes are not known up to this term */
    bool has_sequences;       /* it calls followers with a sequence */
    const struct said *followed[JUDGE_MAX_NODES]; /* its latest request that
                                                     each other has obeyed */
    const struct said *voice; /* the latest leader's request that it answered,
                                 in whichever life; or NULL */
    uint64_t voice_us;        /* when it was ready, or may have noted a request
                                 of its leader, last */
    const struct said *unanswered; /* the latest of these requests; or NULL */
    uint64_t outer_term; /* the highest that it knew otherwise than by a
                                 RequestVote */

    uint64_t first_index;  /* the log that it was given ends with this entry, */
    uint64_t first_term;   /* of this term */
    uint64_t given_count;  /* entries of that log that were told */
    uint64_t given_last;   /* the term of the last of them */
    uint64_t known_commit; /* highest commit index that it may have heard */
    uint64_t applied;      /* by its machine, in this life */
    bool has_restored;     /* a snapshot, since the node last started */
    uint64_t
        snapshot_index; /* a snapshot that it may have covers all up to it */

    uint64_t stored_index; /* its store has brought back a log that ends so; */
    uint64_t stored_term;  /* UINT64_MAX: it may hold more by now */
    uint64_t opened_index; /* the same at its last start, */
    uint64_t opened_term;  /* whatever it has appended since */
    uint64_t issued;       /* syncs in this life */
    uint64_t synced;       /* the latest of them that has ended well */
    struct unsynced *unsynced; /* what waits for one, latest first */
    uint64_t heard_term;       /* the highest that has come in this life */
    uint64_t issued_term;      /* heard_term when it last issued a sync */
    uint64_t synced_term;      /* issued_term when a sync last ended well */
    uint32_t may_hold_vote;    /* a bit for the place of its last known vote,
                                  and for each sender of a request or of a
                                  higher term since */
    uint64_t opened_candidacy; /* the term of a recovered vote for itself */

    uint64_t stood_term;    /* the latest in which it asked for votes; */
    uint64_t stood_issued;  /* syncs issued before it did, */
    uint64_t stood_applied; /* and what its machine had applied */

    uint64_t asked_term; /* the latest in which it asked for votes, */
    const struct voters *stood_voters; /* and whose: NULL, not known */
};

struct term {
    struct term *before; /* the next lower one that is known */
    uint64_t number;     /* which */

    int vote[JUDGE_MAX_NODES];            /* for whom each has voted */
    uint64_t vote_frame[JUDGE_MAX_NODES]; /* that showed it */
    uint32_t votes[JUDGE_MAX_NODES];      /* that reached each: a bit a voter */

    int leader;            /* a judged one; NOBODY: none yet */
    uint64_t leader_frame; /* that showed it first */
    uint64_t commit;       /* highest leaderCommit that it announced */
    uint64_t low;          /* lowest index that it said to hold */
    uint64_t high;         /* highest one */
    uint64_t old_high;     /* highest one with an entry of an earlier term */
    uint64_t match_index[JUDGE_MAX_NODES]; /* confirmed to it, and arrived */
    uint64_t acked[JUDGE_MAX_NODES];       /* confirmed to it */
    uint64_t acked_frame[JUDGE_MAX_NODES]; /* that showed it */
};

/* What is known of an entry, or of the state after it. */
struct fact {
    struct row row;     /* by the index, and a term or 0 */
    uint64_t term;      /* of the entry */
    uint64_t prev_term; /* of the entry before it */
    uint64_t by_term;   /* it was committed in this term, or earlier */
    uint64_t hash;      /* of its bytes, or the state's; 0: not known */
    uint64_t frame;     /* that showed it; 0: an act did */
    int place;          /* who showed it */
    uint32_t arrived;   /* at whom: a bit for each place */
};

/* A violation, and for which term or index it was reported. */
struct reported {
    struct violation violation; /* what is told */
    uint64_t about;             /* the term or index */
};

struct judge {
    struct cited cited;                 /* for the next violation */
    struct node nodes[JUDGE_MAX_NODES]; /* by place */
    int count;                          /* nodes */
    uint64_t now_us;                    /* the moment */
    bool has_begun;                     /* judge_begin was called */
    uint64_t silence_us;                /* shortest election timeout */
    bool has_leases;                    /* judge_leases was called */
    bool has_unread_terms;              /* in frames that are not judged */
    struct term *terms;                 /* the latest first */

    bool is_open;               /* voters may come and go */
    int least_voters;           /* in the smallest membership seen */
    struct voters first_voters; /* where they may */
    bool has_entries;  /* logs may have changed since they were given */
    bool is_foreign;   /* a seat has led: nodes may hold what it made up */
    bool is_given_odd; /* no cluster could hold the logs that were given */

    uint64_t given_term;    /* highest in a log that was given */
    uint64_t top_term;      /* highest that was led */
    uint64_t top_commit;    /* highest index known to be committed */
    struct table requests;  /* struct said: by stream and call id */
    struct table answers;   /* struct said: by frame */
    struct table asked;     /* struct asked (durable.c) */
    struct table given;     /* facts of given logs: by index and term */
    struct table entries;   /* what they are: by index and term */
    struct table claims;    /* what leaders hold: by index and leader's term */
    struct table commits;   /* what is committed: by index and 0 */
    struct table voters;    /* by index and term */
    struct table snapshots; /* the state after an entry: by index and layout */

    struct reported reported[REPORTED_MAX]; /* what was found */
    int reported_count;                     /* violations in `reported` */
    int taken_count;                        /* of these, told by judge_found */
};

/* The place of an id. */
int judge_place(const struct judge *judge, int id);

/* What is known of a term; made if need be. */
struct term *term_of(struct judge *judge, uint64_t number);

/* The fewest that make a majority of the voters. */
int judge_quorum(const struct judge *judge);

/*
 * A node has broken a rule. The text is printf's and holds two sentences, what
 * is expected and what was seen, with " | " between. `about` is the term or
 * index for which it is reported once.
 */
#define broken(judge, node, rule, about, ...) \
    broken_at(judge, node, rule, about, 0, __VA_ARGS__)

/* The same for a text that is about one entry, whose history a report shows. */
[[gnu::format(printf, 6, 7)]]
void broken_at(struct judge *judge, const struct node *node, const char *rule,
               uint64_t about, uint64_t entry, const char *text, ...);

/* Adds a frame, unless it is 0, to those that prove the next violation. It
 * returns the number, so that it can be an argument of that violation's text. */
unsigned long long cite(struct judge *judge, uint64_t frame);

static inline uint64_t higher(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* ---- The rules ---------------------------------------------------------- */

/* elections.c: terms, votes, leaders, timers. */
void elections_sent(struct judge *judge, struct said *said);
void elections_came(struct judge *judge, struct said *said);
void elections_opened(struct judge *judge, struct node *node,
                      const struct stored *stored);

/* voters.c: whose votes and copies count, where voters come and go. */
void voters_sent(struct judge *judge, const struct said *said);

/* leases.c: what voters promise to leaders. */
void leases_sent(struct judge *judge, const struct said *said);
void leases_came(struct judge *judge, const struct said *said);

/* logs.c: what leaders say they hold, and followers confirm. */
void logs_sent(struct judge *judge, const struct said *said);
void logs_came(struct judge *judge, struct said *said);

/* A node begins to lead a term. */
void logs_led(struct judge *judge, const struct term *term);

/* Whether entries of these terms at one index may contradict each other, since
 * the logs that were given do. */
bool may_contradict(const struct judge *judge, uint64_t term, uint64_t other);

/* commits.c: what is committed. A leader of a term has sent AppendEntries: */
void commits_sent(struct judge *judge, const struct said *said,
                  struct term *term);

/* A node's frame (0: its state machine) shows that the entry of this index and
 * term is committed, in by_term or before. Returns what is known of that index.
 */
struct fact *entry_committed(struct judge *judge, int place, uint64_t frame,
                             uint64_t by_term, uint64_t index, uint64_t term);

/* A leader says to hold an entry where this one is committed. */
void leader_completeness(struct judge *judge, const struct fact *claim,
                         const struct fact *commit);

/* The index that a majority has confirmed to the leader of a term, itself
 * counted; UINT64_MAX if it needs nobody. */
uint64_t majority_index(const struct judge *judge, const struct term *term);

/* Writes, for a sentence, what each follower's replies have told the leader of a
 * term. Returns `text`. */
#define ACKNOWLEDGED_MAX_TEXT 140
const char *list_acknowledged(const struct judge *judge,
                              const struct term *term,
                              char text[ACKNOWLEDGED_MAX_TEXT]);

/* The index up to which the leader of a term may commit: by a majority for an entry
 * of its own term, or because every node has the entry (section 5.4.2). */
uint64_t committable_index(const struct judge *judge, const struct term *term);

/* The leader of a term commits up to index, as it says or applies. `how` begins
 * the sentence about that, and `frame` is where it said so, or 0. */
void own_disk(struct judge *judge, const struct term *term, uint64_t index,
              const char *how, uint64_t frame);

/* For a sentence about a log: "is empty", or with which entry it ends. */
struct log_end {
    char text[72];
};
struct log_end log_end(uint64_t index, uint64_t term);

/* durable.c: what is synced before it is shown. */
void durable_sent(struct judge *judge, const struct said *said);
void durable_came(struct judge *judge, const struct said *said);
void durable_opened(struct judge *judge, struct node *node,
                    const struct stored *stored);
void durable_ended(struct node *node);

#endif
