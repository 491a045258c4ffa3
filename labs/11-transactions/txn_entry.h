/*
 * txn_entry.h - given: what transactions put into the logs of groups, and what
 * shards answer. formats.md has the bytes. No function here suspends.
 */
#ifndef CONCLAVE_TXN_ENTRY_H
#define CONCLAVE_TXN_ENTRY_H

#include "shard_entry.h"

/*
 * Names a transaction. Of two stamps the one with the higher counter is higher;
 * of equal counters, the one with the higher writer. No two transactions ever
 * have the same stamp, whichever nodes coordinate them, and however often these
 * have been restarted. {0} is below all of them.
 */
struct stamp {
    uint64_t counter; /* at least 1 */
    uint64_t writer;  /* who has given it away */
};

/* Below 0, 0 or above 0, as the first stamp is lower, equal or higher. */
int stamp_compare(struct stamp a, struct stamp b);

void put_stamp(struct buf *out, struct stamp stamp);
struct stamp get_stamp(struct wire_in *in);

/* What holds a key. */
struct lock {
    struct stamp stamp; /* the transaction */
    int shard;          /* where the key is */
    int home;           /* the shard that decides what becomes of it */
};

/* ---- Entries ------------------------------------------------------------- */

enum txn_act { TXN_PREPARE = 1, TXN_END = 2, TXN_FORGET = 3 };

/* One step of a transaction, in one shard. */
struct txn_entry {
    enum txn_act act;      /* which of them */
    int shard;             /* 0 to SHARDS - 1 */
    struct stamp stamp;    /* the transaction's */
    int home;              /* TXN_PREPARE: its lowest shard */
    bool commits;          /* TXN_END: asks to commit it, or to abort it */
    struct bytes commands; /* TXN_PREPARE: put_kv_command of each; borrowed */
};

/* ---- Votes --------------------------------------------------------------- */

/* What a shard says to a Prepare, and what follows. */
enum vote {
    VOTE_YES = 0,     /* the commands' answers */
    VOTE_REFUSED = 1, /* the answer of the command that was refused */
    VOTE_LOCKED = 2,  /* the lock that is in the way */
    VOTE_OLD = 3,     /* the highest stamp that has ended in this shard */
};

void put_vote(struct buf *out, enum vote vote);
enum vote get_vote(struct wire_in *in);

void put_lock(struct buf *out, const struct lock *lock);
struct lock get_lock(struct wire_in *in);

/* Whether a command's answer says that it was not done: another version
 * (KV_CAS, KV_CHECK), no number, too long, no room. */
bool is_refusal(struct bytes answer);

#endif
