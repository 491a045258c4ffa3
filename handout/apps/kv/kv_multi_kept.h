/*
 * kv_multi_kept.h - what a connection has begun with MULTI or WATCH; for kv_multi.c
 * alone.
 */
#ifndef CONCLAVE_KV_MULTI_KEPT_H
#define CONCLAVE_KV_MULTI_KEPT_H

#include "client.h"

/* A key, and the version that it had. */
struct watched {
    struct watched *next; /* or NULL */
    uint64_t version;     /* 0: there was no such key */
    uint64_t token;       /* see conclave_watch.h; 0: none */
    struct bytes key;     /* behind the struct */
};

/* What a connection has begun. */
struct transaction {
    struct client_request *
        *kept;               /* each with its words in one piece of memory */
    int count;               /* of them */
    size_t kept_bytes;       /* of their words */
    size_t held_bytes;       /* memory of all that is kept here */
    bool is_open;            /* MULTI was said */
    bool is_spoilt;          /* a request was refused */
    struct watched *watched; /* keys */
    int watched_count;       /* of them */
};

/* What a connection has begun; it ends with the connection. */
struct transaction *multi_of(struct client *client);

/* No key is watched any more; nothing has been begun any more. */
void multi_unwatch(struct transaction *it);
void multi_forget(struct transaction *it);

/* A copy of a request whose words have so many bytes, in one piece of memory. */
struct client_request *multi_copy(const struct client_request *request,
                                  size_t len);

/* Zeroed memory, which the caller frees. Without any left, the node ends. */
void *multi_memory(size_t len);

#endif
