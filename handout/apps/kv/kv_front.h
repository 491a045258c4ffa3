/*
 * kv_front.h - a store's commands in the words of Redis (kv_words.c lists them).
 */
#ifndef CONCLAVE_KV_FRONT_H
#define CONCLAVE_KV_FRONT_H

#include "kv.h"

/* Registers the commands. What they ask is given to await_kv (kv.h). */
void kv_front_start(void);

/* Transactions: MULTI, EXEC, DISCARD, WATCH, UNWATCH. */
void kv_multi_start(void);

/* What goes over all keys: SCAN, KEYS, RANDOMKEY; and what
 * needs to know how long values are. For a node that keeps them in kv_pairs.h. */
void kv_keyspace_start(void);

/* What tools ask about a key: OBJECT, MEMORY USAGE; and WAIT. */
void kv_object_start(void);

/* How long a key's value is now, as far as this node knows. */
extern size_t (*kv_length_of)(struct bytes key);

/* Answers reads from what this node holds, whoever leads; NULL: it cannot.
 * kv_keyspace_start sets it. */
extern void (*kv_read_here)(const struct kv_command commands[], uint32_t count,
                            struct buf *answers);

#endif
