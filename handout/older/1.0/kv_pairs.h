/*
 * kv_pairs.h - as kit 1.0 had it: pairs that are found may be changed. (They may,
 * as long as nobody calls pairs_freeze, which a lab 5 of 1.0 does not.)
 */
#ifndef CONCLAVE_OLDER_KV_PAIRS_H
#define CONCLAVE_OLDER_KV_PAIRS_H

#include_next "kv_pairs.h"

static inline struct pair *pair_find_1_0(struct bytes key)
{
    return pair_find(key) ? pair_change(key) : NULL;
}

static inline struct pair *pair_make_1_0(struct bytes key)
{
    return pair_change(key);
}

static inline void pair_remove_1_0(struct pair *pair)
{
    pair_remove(pair->node.key);
}

#define pair_find   pair_find_1_0
#define pair_make   pair_make_1_0
#define pair_remove pair_remove_1_0

#endif
