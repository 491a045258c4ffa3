/*
 * kv_expiry.h - times in the words of Redis: from now on or since 1970, in
 * seconds or milliseconds.
 */
#ifndef CONCLAVE_KV_EXPIRY_H
#define CONCLAVE_KV_EXPIRY_H

#include "kv_ask.h"

#define KV_LONGEST_MS \
    (INT64_MAX / 4) /* a longer TTL is cut, so no sum overflows */

/* What a time in a client's words comes to. */
struct kv_expiry {
    uint64_t in_ms; /* from now on; 0: never */
    bool is_past;   /* it was before now: the key goes at once */
};

/*
 * Reads the time behind a word. False if that is none of EX, PX, EXAT, PXAT;
 * otherwise *wrong is what is wrong with the time, or NULL.
 */
bool kv_expiry_read(struct bytes unit, struct bytes time,
                    struct kv_expiry *expiry, const char **wrong);

/* The same for a request that may belong to a session. */
bool kv_expiry_read_for(const struct kv_ask *ask, struct bytes unit,
                        struct bytes time, struct kv_expiry *expiry,
                        const char **wrong);

/* Gives a request's key a new time, or removes it if that is over. */
struct kv_command *kv_add_expiry(struct kv_ask *ask, struct kv_list *list,
                                 const struct kv_expiry *expiry);

/* EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT key time [NX | XX | GT | LT]. Returns what
 * is wrong, or NULL. */
const char *kv_expire_read(struct kv_ask *ask, struct kv_list *list);

/* PERSIST key: if it has a time, that is taken away. */
const char *kv_persist_read(struct kv_ask *ask, struct kv_list *list);

/* Whether what stands in such a command's amount lets a key that has so much time
 * left (-1: it stays) have another. */
bool kv_may_expire(int64_t conditions, int64_t left_ms, int64_t in_ms);

#endif
