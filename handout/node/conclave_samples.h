/*
 * conclave_samples.h - describes parts of this node's log to a peer, and checks a peer's
 * description against it. boot_compare.c decides what a difference means.
 *
 *     a bound    term u64, is_exact u8: the term of an entry, or an upper bound if a
 *                snapshot covers the entry
 *     a sample   index u64, term u64, digest u64
 *     a fact     0 u64, key u64, value u64. It is a sample of an index that no log has, so
 *                a node ignores the keys that it does not know
 *
 * No function here suspends.
 */
#ifndef CONCLAVE_NODE_SAMPLES_H
#define CONCLAVE_NODE_SAMPLES_H

#include <stdint.h>

#include "wire.h"

struct conclave_bound {
    uint64_t term; /* 0: nothing is known */
    bool is_exact; /* else the entry's term is at most this */
};

void conclave_put_bound(struct buf *out, uint64_t index);
struct conclave_bound conclave_get_bound(struct wire_in *in);

/* Whether this node's term at an index is known to differ from the peer's. */
bool conclave_term_differs(struct conclave_bound theirs, uint64_t index);

/* Appends samples of the last entries that a log with this last entry may have too. */
void conclave_put_samples(struct buf *out, uint64_t last_index,
                          uint64_t last_term);

/* Whether the log has an entry with a sample's index and term, but with other contents. */
bool conclave_entry_differs(struct bytes samples);

void conclave_put_fact(struct buf *samples, uint64_t key, uint64_t value);

/* A fact's value; 0 if the peer does not say. */
uint64_t conclave_fact_in(struct bytes samples, uint64_t key);

#endif
