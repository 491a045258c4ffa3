/*
 * conclave_flow.h - what the provided files of lab 19 share.
 */
#ifndef CONCLAVE_FLOW_APP_H
#define CONCLAVE_FLOW_APP_H

#include "cancel.h"
#include "client.h"
#include "event.h"
#include "flow.h"

/* ---- flow_queue.c ---- */

#define QUEUE_COUNT FLOW_MAX_ENDS

enum queue_kind { QUEUE_UNUSED, QUEUE_CHAN, QUEUE_FLOW, QUEUE_PLAIN };

/* The sends or the receives of a queue. */
struct queue_side {
    uint64_t done; /* with OK */
    int outcome;   /* of the last one */
    bool is_busy;  /* a job or a command is using this side of a flow */
};

struct queue {
    enum queue_kind kind;
    struct chan *chan;
    struct flow *flow;
    int peer;        /* NO_NODE for a channel, and for an accepted flow */
    uint32_t label;  /* the same at both nodes */
    uint64_t stored; /* items that plain calls have brought */
    struct queue_side sends, receives;
    struct cond changed;
};

void conclave_queues_start(void);
struct queue *conclave_queue(uint64_t number);
void conclave_queue_set_kind(struct queue *queue, enum queue_kind kind);

/* These call the lab's functions, and record that in the journal. */
int await_conclave_send(struct queue *queue, struct bytes item);
int await_conclave_receive(struct queue *queue, struct buf *item);
void conclave_close(struct queue *queue);

/* Fires the token of the call with this number, if it has not returned. */
void conclave_cancel_call(uint64_t number);

/* ---- flow_jobs.c ---- */

#define JOB_UNSET     UINT64_MAX
#define MAX_JOB_ITEMS 10000000
#define NAMED_ITEM_BYTES \
    16 /* From this size on, an item starts with its number. */

/* A producer or a consumer; flow_app.c describes the options. */
struct job {
    struct queue *queue;
    bool is_producer;
    uint64_t count;
    uint64_t after_ms, pause_ms, burst, bytes, timeout_ms, close_ms;
};

void conclave_jobs_start(void);
struct job conclave_job(struct queue *queue, bool is_producer, uint64_t count);
void conclave_job_spawn(struct job job);
void conclave_jobs_halt(void);

/* ---- flow_journal.c ---- */

enum journal_kind {
    JOURNAL_SEND,    /* a send starts, with this item */
    JOURNAL_RECEIVE, /* a receive starts */
    JOURNAL_FIRE,    /* a call's token fires, for this reason */
    JOURNAL_RETURN,  /* a call returns; a receive, with this item */
    JOURNAL_CLOSE,
    JOURNAL_ACCEPT,
};

/* `number` is a call's, or an accepted flow's label. */
void conclave_journal_add(enum journal_kind kind, size_t queue, uint32_t number,
                          int outcome, struct bytes item);
void conclave_journal_start(void);

#endif
