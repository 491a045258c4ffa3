/*
 * shard_growth.h - predicts how commands change the sizes of shards.
 */
#ifndef CONCLAVE_SHARD_GROWTH_H
#define CONCLAVE_SHARD_GROWTH_H

#include "shard_entry.h"

#define SHARD_PAIR_BYTES 24 /* of a pair, besides its key and its value */

/* The bytes that each shard gains; negative if it shrinks. */
struct shard_growth {
    int64_t bytes[SHARDS];
};

/* The growth if these encoded commands were executed now. It changes no state. */
struct shard_growth shard_growth_of(struct bytes commands);

#endif
