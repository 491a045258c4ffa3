/*
 * txn_app.h - between the files of the elective `transactions` that are given.
 */
#ifndef CONCLAVE_TXN_APP_H
#define CONCLAVE_TXN_APP_H

#include "machine.h"
#include "transactions.h"

/* txn_entry.c: a step as an entry; and whether an entry is one. If so, its time
 * has been given to the state. */
void put_txn_entry(struct buf *out, const struct txn_entry *step);
bool get_txn_entry(struct bytes entry, struct txn_entry *step);

/* A lane (txn_lanes.h) is its node's id times LANES_PER_NODE, plus a number. */
#define LANES_PER_NODE 256
#define MAX_LANES      (MAX_NODES * LANES_PER_NODE)
#define NO_LANE        (-1)

/* A step, and what the provided code sends with a Prepare. */
struct txn_request {
    struct txn_entry step; /* what lab code sees */
    int lane;              /* or NO_LANE */
    bool may_wait;     /* in the leader's queue (txn_queue.h); not in the log */
    uint64_t age_us;   /* if so: the time since the transaction started */
    bool is_overdraft; /* set by the leader that proposes it (txn_room.h) */
};

/* txn_entry.c: get_txn_request returns false unless the bytes are a valid step.
 * It changes no state. */
void put_txn_request(struct buf *out, const struct txn_request *request);
bool get_txn_request(struct bytes entry, struct txn_request *request);

/* The most bytes of commands in one Prepare, which is one entry. */
#define MAX_PREPARE_BYTES (MAX_COMMAND_BYTES - 32)

/* txn_entry.c: whether a step that a client has put together may be proposed. Its
 * commands must be within the limits, and name only keys of its shard. */
bool txn_step_is_valid(const struct txn_entry *step);

/* In place of a vote: an older request waits for one of the keys. await_shard
 * resends the Prepare, so lab code never sees this. */
#define VOTE_QUEUED 4

/* txn_machine.c: the elective sharding's state machine, with transactions. */
const struct machine *txn_machine(void);

/* txn_ask.c: prepares await_lock. */
void txn_ask_start(void);

/* txn_route.c: await_shard, for a request that already has its lane. */
int await_txn_request(const struct txn_request *request, struct buf *answer);

/* txn_front.c: what clients ask waits for locks, and may need a transaction. */
void txn_front_start(void);

/* txn_status.c: TXN RECENT, and what it must be told of each applied step. */
struct client_request;
void txn_status_put(struct client_request *request);
void txn_status_note_vote(const struct txn_entry *step, enum vote vote);
void txn_status_note_end(const struct txn_entry *step, bool has_committed);

/* txn_status.c: CONCLAVE.COORDINATED, which must be told of each sent step. */
void conclave_txn_status_put_coordinated(struct client_request *request);
void conclave_txn_status_note_sent(const struct txn_entry *step);

/* txn_rate.c: applies write_rate to transactions. Call it after txn_queue_start. */
void conclave_txn_rate_start(void);

/* txn_words.c: TXN ... */
void txn_words_start(void);

#endif
