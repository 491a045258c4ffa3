/*
 * client_open.h - the connections that clients have, and what each makes this
 * node hold. For client.c, which moves their requests and replies.
 */
#ifndef CONCLAVE_CLIENT_OPEN_H
#define CONCLAVE_CLIENT_OPEN_H

#include "client_batch.h"
#include "list.h"

/* A connection. */
struct client {
    enum client_port port;              /* by which it came */
    uint64_t id;                        /* the host's */
    struct client_profile profile;      /* what it asked for */
    const struct client_command *queue; /* see client_batch.h */
    struct buf unparsed;                /* came and was not yet taken */
    struct list runs;                   /* unanswered, in order */
    int request_count;                  /* requests in them */
    size_t input_bytes;                 /* of their batches */
    size_t reply_bytes;                 /* of their replies */
    size_t held_bytes;                  /* all that it is known to hold */
    struct list link;                   /* in the table */
    struct list stall;                  /* in stalled */
    struct client_run *batch;           /* a batch command under way, or NULL */
    bool is_stalled;    /* something keeps unparsed from being taken */
    bool is_blocked;    /* the host did not take all of the first reply */
    bool is_unread;     /* the host does not read from it */
    bool has_ended;     /* sends no more: closes when all it sent is answered */
    bool is_ending;     /* takes nothing more, closes when all is answered */
    bool is_gone;       /* closed; replies are dropped */
    bool has_used_keys; /* it is not only a monitor */
    bool is_of_deposed; /* it is older than this node's loss of leadership */
    int moved_count;    /* how often it was told of the leader in a row, */
    uint64_t first_moved_us; /* since when, */
    uint64_t last_moved_us;  /* and when last */
    uint64_t unparsed_us;    /* when the first whole request in unparsed came */
    uint64_t arrived_us;     /* the same for the latest batch */
};

void client_open_start(void);

/* Delays a client's command. Meanwhile, its requests do not count toward the node's
 * limits, and do not delay a handover, so other clients do not wait for them. Returns
 * false if the command must not continue: it was cancelled, or a handover has begun. */
bool await_conclave_client_sleep(struct client *client, uint64_t delay_us);

/* The connection of that id, which the host chose, NULL if there is none; and a
 * new one. */
struct client *client_find(uint64_t id);
struct client *client_open(uint64_t id, enum client_port port);

/* The connection is over. What was taken goes on, its replies are dropped;
 * client.c frees the client in the end. */
void client_lose(struct client *client);
void client_free(struct client *client);

/* So many requests more have come, for client_counts(). */
void client_count_requests(int more);

/* Notes how many bytes a client makes the node hold now. */
void client_holds(struct client *client, size_t bytes);

/* The client that holds most, if all together hold more than
 * MAX_CLIENTS_BYTES; else NULL. */
struct client *client_too_large(void);

#endif
