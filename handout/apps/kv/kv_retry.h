/*
 * kv_retry.h - optimistic updates: requests whose writes depend on the keys' values
 * in a way that the state machine does not know.
 *
 *     GET a | TTL a              "1.5", version 7
 *        | decide
 *        v
 *     CHECK a 7 | SET a "2"      if another client wrote a meanwhile: start again
 */
#ifndef CONCLAVE_KV_RETRY_H
#define CONCLAVE_KV_RETRY_H

#include "kv_ask.h"

/* A key as it was read. */
struct kv_seen {
    uint64_t version; /* 0: the key does not exist */
    struct buf value; /* empty if it does not */
    int64_t left_ms;  /* until it expires; negative: never */
};

/* One attempt at an update. */
struct kv_update {
    struct kv_ask *ask;         /* the request */
    const struct kv_seen *seen; /* one for each key */
    struct kv_list *writes; /* decide adds to it with kv_add, or not at all */
    struct buf value;       /* memory for a value that decide computes */
    struct buf reply;       /* decide writes it; it is sent on success */
    void *arg;              /* the caller's */
};

/* Reads the keys, calls decide, and executes its writes unless a key has changed.
 * Retries while kv_may_retry allows it, and writes the request's reply. */
void await_kv_update(struct kv_ask *ask, const struct bytes keys[], int count,
                     void (*decide)(struct kv_update *update), void *arg);

#endif
