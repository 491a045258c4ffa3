/*
 * kv_ask.h - the words of Redis over the few commands of lab 5's state machine.
 *
 *     SET lock me NX PX 3000
 *        | kv_words.c reads the arguments into commands; kv_request.c checks them
 *        v
 *     KV_CAS lock, "me", version 0, expires in 3000 ms
 *        | await_kv, together with others of the connection: kv_front.c
 *        v
 *     KV_DONE
 *        | kv_reply.c
 *        v
 *     +OK
 *
 * One word may need several commands of the state machine (GETDEL: a GET and a
 * DEL). They stand in one entry, so nothing comes between them; and a KV_CHECK
 * in front of them makes them conditional.
 */
#ifndef CONCLAVE_KV_ASK_H
#define CONCLAVE_KV_ASK_H

#include "client.h"
#include "kv.h"
#include "resp.h"

#define KV_KEY_TOO_LONG "ERR a key has at most 1024 bytes"
#define KV_WRONG_COUNT  "ERR wrong number of arguments for '%s' command"

/* Like PROPOSED_BUSY, but because the request may not be retried any longer. */
#define PROPOSED_CONTENDED ((enum proposed)100)

/* A replica group has not answered in time. Nothing was done; or that is unknown. */
#define PROPOSED_GROUP_DOWN ((enum proposed)102)
#define PROPOSED_GROUP_LOST ((enum proposed)103)

struct kv_ask;

/* Commands of the state machine: a list that grows. */
struct kv_list {
    struct kv_command *all; /* count of them */
    uint32_t count;         /* how many */
    uint32_t room;          /* allocated */
    struct client *client;  /* who asked; NULL: no client */
};

/* One word of Redis. */
struct kv_word {
    const char *name; /* in small letters */
    int least, most;  /* words, the name included; most 0: no upper bound */
    int keys[3];   /* where its keys stand: first, last, step; 0: it has none */
    bool is_write; /* it may change something */
    enum kv_op op; /* what it does, if that is one command */

    /* Adds its commands. Returns what is wrong with the words (a format whose %s
     * is the name, or wrong_word), or NULL. */
    const char *(*read)(struct kv_ask *ask, struct kv_list *list);

    /* Reads their answers and writes the reply. */
    void (*reply)(const struct kv_ask *ask, struct wire_in *answers,
                  struct buf *out);
};

/* A request on its way. */
struct kv_ask {
    struct client_request *request; /* as it came */
    const struct kv_word *word;     /* which one it is */
    int argc;                       /* words, the name included */
    const struct bytes *argv;       /* the words, without those of REQ */
    uint64_t session;               /* of REQ; 0: none */
    uint64_t sequence;              /* the same */
    const char *wrong;              /* what is wrong with it, or NULL */
    struct bytes wrong_word; /* which word is; data NULL: no single one */
    const char *wrong_time;  /* GETEX: said if there is such a key */
    uint32_t first;          /* its first command in the list */
    uint32_t count;          /* how many it has there */
    bool wants_old;          /* SET ... GET: the value that was there */
    bool may_replace;        /* RENAME, COPY ... REPLACE: the other key */

    /* If the reader sets this, it executes the request and writes the reply. The
     * reader's commands then only show the checks what it may do to which keys. */
    void (*await_alone)(struct kv_ask *ask);

    size_t entry_bytes; /* about what its commands add to an entry */
    bool is_refused;    /* wrong, and Redis might not have reported it */
};

/*
 * What stands below the front: lab 5's store, unless an elective's node has set
 * another before it starts.
 */
struct kv_below {
    /* Executes commands, as await_kv does (kv.h). Only kv_await calls it. */
    enum proposed (*await)(const struct kv_command commands[], uint32_t count,
                           struct buf *answers);

    /* What is wrong with an ask here, though its words are right; or NULL. The
     * function may be NULL, too. */
    const char *(*refuse)(const struct kv_ask *ask);

    /* Replies to an ask that was answered by KV_ELSEWHERE. */
    void (*put_elsewhere)(const struct kv_ask *ask, struct buf *out);

    /*
     * Executes commands at one moment, whoever serves their keys, or none of them:
     * *is_refused, and the one answer says why. Each has keys, which
     * count_together has let it have: it says how many of the first keys one
     * command may name. Both are NULL where one entry holds all that is asked.
     */
    enum proposed (*await_together)(const struct kv_command commands[],
                                    uint32_t count, struct buf *answers,
                                    bool *is_refused);
    int (*count_together)(const struct bytes keys[], int count);

    /* Adds a command that makes the next `count` ones succeed or fail together.
     * NULL: they always do. */
    void (*add_guard)(struct kv_ask *ask, struct kv_list *list, int count);

    /* With shards: the group that last made a request miss its deadline. */
    int silent_group;

    /* With shards: the key of the shard map, which is not a client's key. */
    struct bytes own_key;
};
extern struct kv_below kv_below;

/* All words; the last has no name. */
extern const struct kv_word kv_words[];

/* The word of that name, or NULL. */
const struct kv_word *kv_find_word(struct bytes name);

/* Reads and checks a request: its commands are added to the list, or ask->wrong
 * says why there are none. Every request that names a key starts here. */
void kv_ask_read(struct kv_ask *ask, struct client_request *request,
                 struct kv_list *list);

/* The same for a word that is not in kv_words, and that outlives the ask. */
void kv_ask_read_as(struct kv_ask *ask, struct client_request *request,
                    const struct kv_word *word, struct kv_list *list);

/* Returns the error for the first limit that a command exceeds. Otherwise returns
 * NULL, and sets *entry_bytes as in struct kv_ask. */
const char *kv_check_limits(const struct kv_command commands[], uint32_t count,
                            size_t *entry_bytes);

/* Whether a request may be part of a transaction. */
bool kv_fits_transaction(const struct kv_ask *ask, const struct kv_list *list);

/* Executes commands with kv_below. PROPOSED_TOO_LARGE if no entry can hold one. */
enum proposed kv_await(const struct kv_command commands[], uint32_t count,
                       struct buf *answers);

/* A request is retried until its client, which may be NULL, has gone, or for
 * CLIENT_DEADLINE_MS. */
struct kv_retry {
    struct client *client;
    uint64_t deadline_us;
};
struct kv_retry kv_retry_start(struct client *client);
bool kv_may_retry(const struct kv_retry *retry);

/* The length of a key's value on this node; 0 if there is none. */
size_t kv_stored_length(struct bytes key);

/* The reader of words that read a value and write another (kv_rewrite.c). */
const char *kv_rewrite_read(struct kv_ask *ask, struct kv_list *list);

/* Adds a command with keys to an ask's. Valid until the next is added. */
struct kv_command *kv_add(struct kv_ask *ask, struct kv_list *list,
                          enum kv_op op, const struct bytes *keys, int count);

/* Writes what is wrong with an ask, or why its commands were not executed. */
void kv_reply_wrong(const struct kv_ask *ask, struct buf *out);
void kv_reply_refusal(const struct kv_ask *ask, enum proposed proposed,
                      struct buf *out);

/* Whether a command hangs on how long its key still lives: EXPIRE ... NX
 * (kv_conditions.c). */
bool kv_has_condition(const struct kv_command *command);

/* kv_await for commands some of which may have such a condition. */
enum proposed kv_await_list(const struct kv_list *list, struct buf *answers);

/* Whether reads of a client are answered from what this node holds. */
bool kv_is_replica_read(struct client *client);

/* Whether all commands are reads. */
bool kv_is_read(const struct kv_command commands[], uint32_t count);

/* Whether this node leads, and too few have room on their disks for what is written:
 * then writes are refused (kv_store.c). */
bool kv_lacks_room(void);

/* Whether this store is not being graded. The labs' tests run without `pre_vote`, and
 * judge lab code without the kit's further protections. */
bool conclave_is_operated(void);

/* Proposes an entry that the kit applies itself, and that has no answers. */
enum proposed await_conclave_kit_entry(struct bytes entry);

/* The number of a KV_SHARD_FULL that is about the leader's disk. */
#define CONCLAVE_DISK_IS_FULL 1

/* Starts to watch for a lack of room. */
void kv_store_start(void);

/* Checks the store's answers, which begin at the offset `start`, and marks those of
 * unwritten commands (kv_stub.h). An extra or missing answer stops the node,
 * because clients would receive the replies to other commands. */
void kv_check_answers(const struct kv_command commands[], uint32_t count,
                      struct buf *answers, size_t start, uint64_t old_version);

/* How many calls of await_kv appended replies although they failed. The kit
 * discards those replies, and INFO shows the count. */
uint64_t kv_stray_replies(void);

/* How long the answers to an ask's reads will be, as far as can be known. */
size_t kv_answer_bytes(const struct kv_ask *ask, const struct kv_list *list);

/* Whether put_kv_answer has left out a value in this upcall (kv_codec.c). */
bool kv_has_left_out(void);

/* Whether this upcall has answered so much that an entry's values may be left out. */
bool kv_has_answered_much(void);

/* Whether answers become part of the replicated state just now: then no value is
 * left out, or replicas would differ. */
extern bool kv_keeps_answers;

/* Nil, in the protocol of whoever asks. */
void kv_put_null(const struct kv_ask *ask, struct buf *out);

/* Reads the answers to an ask's commands and writes its reply. */
void kv_reply(const struct kv_ask *ask, struct wire_in *answers,
              struct buf *out);

/* Writes an answer that means the same for every word. False: it is none. */
bool kv_reply_error(const struct kv_ask *ask, const struct kv_answer *answer,
                    struct buf *out);

/* Replies, as struct kv_word has them (kv_reply.c). */
typedef void kv_reply_fn(const struct kv_ask *ask, struct wire_in *answers,
                         struct buf *out);
kv_reply_fn kv_reply_done;    /* OK, or nil if a condition did not hold */
kv_reply_fn kv_reply_set;     /* the same, or the old value */
kv_reply_fn kv_reply_value;   /* a value, or nil; then whatever was done */
kv_reply_fn kv_reply_values;  /* an array of them */
kv_reply_fn kv_reply_version; /* GETM: [value, version] */
kv_reply_fn kv_reply_number;  /* a number */
kv_reply_fn kv_reply_sum;     /* several numbers, added */
kv_reply_fn kv_reply_whether; /* 1 if all was done, else 0 */
kv_reply_fn kv_reply_length;  /* a value's length */
kv_reply_fn kv_reply_range;   /* GETRANGE: a part of it */
kv_reply_fn kv_reply_type;    /* string, or none */
kv_reply_fn kv_reply_time;    /* TTL and its kind */
kv_reply_fn kv_reply_written; /* CAS: the new version */

#endif
