/*
 * sizes.h - the sizes of a seed in the plans of chapter.h.
 *
 * Consecutive seeds cycle through the orders of magnitude, so any 47 of them
 * cover commands from 32 bytes up to the limits that the headers state. Large
 * commands cost time, so a seed with large ones has few of them, on few nodes.
 */
#ifndef CONCLAVE_SIM_SIZES_H
#define CONCLAVE_SIM_SIZES_H

#include "../../net/rng.h"
#include "trial.h"

#define SIZES_MAX_COMMAND_BYTES (1048576 - 32 - 52) /* replication.h */
#define SIZES_MAX_VALUE_BYTES   (512 * 1024)        /* kv.h */
#define SIZES_MAX_KEY_BYTES     1024                /* kv.h */
#define SIZES_SMALL_BYTES       80 /* the most that a steady client proposes */

/* A number from `low` to just below `low << doublings`. Every power of two in
 * that range is equally likely. */
uint64_t sizes_any_magnitude(struct rng *chance, uint64_t low,
                             uint32_t doublings);

/* The bytes of the seed's largest command; in a store, of its largest value. */
uint32_t sizes_largest_bytes(enum trial_kind kind, uint64_t seed);

/* The seed's number of nodes, if it would usually have `nodes`. */
int sizes_nodes(enum trial_kind kind, uint64_t seed, int nodes);

/* The seed's value for a key of the configuration that would be `usual`. */
unsigned sizes_config(const struct trial *trial, const char *key,
                      unsigned usual);

/* Gives the schedule's `propose` commands the seed's sizes. */
void sizes_apply(struct schedule *schedule, const struct trial *trial);

#endif
