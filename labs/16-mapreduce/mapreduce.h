/*
 * mapreduce.h - runs a job on workers that share only their input and the network.
 *
 * A job is a 64-bit number that you pass on unchanged. Later jobs have higher
 * numbers, and none has 0.
 *
 * Keys, values and results are any bytes, including NUL, and may be empty. They are
 * not C strings. There is no limit on the number of pairs or keys.
 */
#ifndef CONCLAVE_MAPREDUCE_H
#define CONCLAVE_MAPREDUCE_H

#include <stddef.h>
#include <stdint.h>

#include "node.h"
#include "wire.h"

#define JOB_MAX_SPLITS     64     /* of one job */
#define JOB_MAX_ITEM_BYTES 262144 /* of one key, value or result */

/* You implement these four in job.c. They must not wait. */

/* Appends pairs for the words of a text, with job_put_pair. The text consists of
 * whole lines of the named file. */
void count_map(struct bytes file, struct bytes text, struct buf *pairs);

/* Gets all values that count_map emitted for a word, in any order. Appends how
 * often the word occurs to the result, as decimal digits. */
void count_reduce(struct bytes key, const struct bytes *values, size_t count,
                  struct buf *result);

/* Optional: like count_map, for a job of your own. */
void custom_map(struct bytes file, struct bytes text, struct buf *pairs);

/* Optional: like count_reduce, for a job of your own. */
void custom_reduce(struct bytes key, const struct bytes *values, size_t count,
                   struct buf *result);

/* You implement these two in mapreduce.c. */

/* Adds your messages and starts your coroutines. Every node calls it at each start,
 * before it connects to its peers. It must not wait. */
void mapreduce_start(void);

/* Runs a job, and appends one pair per key to the output, in any order. Only the
 * coordinator calls it, for one job at a time. Nothing cancels it. The output is
 * yours only until you return. */
void await_job(uint64_t job, struct buf *output);

/* The rest is provided. */

/* A key with a value, or with its result. */
struct job_pair {
    struct bytes key;   /* borrowed */
    struct bytes value; /* borrowed */
};

/* Appends a copy of a key and a value, as two spans (wire.h). Two sequences of
 * pairs can be joined with put_bytes. */
void job_put_pair(struct buf *pairs, struct bytes key, struct bytes value);

/* Reads the next pair, or returns false if no whole pair is left. The pair points
 * into the bytes that are read, so it is valid until they move or are freed. */
bool job_get_pair(struct wire_in *in, struct job_pair *pair);

/* Orders two keys by their bytes: negative, 0 or positive, like strcmp. */
int job_compare_keys(struct bytes a, struct bytes b);

/* The id of the coordinator, which is the lowest id in the cluster. */
int job_coordinator(void);

/* Fills in the workers' ids in rising order, and returns how many there are. Every
 * node but the coordinator is a worker, even while it is down. A cluster's only
 * node is both. Ids are below MAX_NODES, and may have gaps. */
int job_workers(int ids[MAX_NODES]);

/* The number of splits of a job, from 1 to JOB_MAX_SPLITS. Any node may ask. */
int job_splits(uint64_t job);

/*
 * Runs the job's map function on one split, counted from 0, and appends its pairs.
 * Every worker gets the same pairs, also after the job has ended. Only a worker may
 * call it. It takes time on the worker's one processor, so concurrent calls wait
 * in line. Returns OK, or why its wait was cancelled; it then appends nothing.
 */
int await_job_map(uint64_t job, int split, struct buf *pairs);

/*
 * Runs the job's reduce function on all values of one key, in any order, and
 * appends one pair: the key and its result. The key and the values must stay valid
 * until it returns. It uses the processor, and returns, like await_job_map.
 */
int await_job_reduce(uint64_t job, struct bytes key, const struct bytes *values,
                     size_t count, struct buf *output);

#endif
