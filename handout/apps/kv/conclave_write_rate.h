/*
 * conclave_write_rate.h - limits the commands that a leader writes per second, with
 * `write_rate` in the configuration.
 *
 * The limit is a token bucket that holds one second of writes. A write takes a token
 * for each of its commands, and waits for the last of them. If the first is not free within
 * a second of its arrival, or if it needs more than the bucket holds, it is refused before
 * anything is done. The invariant: no token is promised for more than two seconds ahead.
 *
 * A new leader's bucket is empty, so that an election allows no extra burst.
 *
 * Only the front end asks for tokens. Reads, heartbeats, expiry, backups and shard
 * moves never do. The await_ functions return PROPOSED_OK or one of the two below.
 */
#ifndef CONCLAVE_WRITE_RATE_H
#define CONCLAVE_WRITE_RATE_H

#include "kv_ask.h"

/* Nothing was done, because the write would have waited too long for a token. */
#define CONCLAVE_PROPOSED_THROTTLED ((enum proposed)104)

/* Nothing was done, because the write needs more tokens than the bucket holds. */
#define CONCLAVE_PROPOSED_OVER_RATE ((enum proposed)105)

/* What a sharded store sets before it starts. */
struct conclave_rate_hooks {
    /* Whether another group serves a command's keys. It then needs no token here. */
    bool (*is_elsewhere)(const struct kv_command *command);

    /* Takes a transaction's tokens from the leaders of its groups, as
     * conclave_rate_reserve does. It may also return why a group did not answer. */
    enum proposed (*await_groups)(const struct kv_list *list,
                                  uint64_t deadline_us, uint64_t *wait_us);
};
extern struct conclave_rate_hooks conclave_rate_hooks;

void conclave_rate_start(void);

/* Whether a command needs a token. */
bool conclave_rate_counts(const struct kv_command *command);

/* Takes tokens at this leader, and sets how long the caller must wait before it
 * writes. Returns false, and takes none, if the first is not free within max_wait_us. */
bool conclave_rate_reserve(uint32_t tokens, uint64_t max_wait_us,
                           uint64_t *wait_us);

/* Waits until the first of `*count` requests may run, or refuses them. Shortens *count
 * and the list to the requests for which the result holds; at least one remains. */
enum proposed await_conclave_rate_batch(const struct kv_ask asks[], int *count,
                                        struct kv_list *list);

/* Waits until one request of a client may write so many commands. */
enum proposed await_conclave_rate(struct client *client, uint32_t tokens);

/* The same for commands that become one entry of this group. */
enum proposed await_conclave_rate_entry(struct client *client,
                                        const struct kv_list *list);

/* The same for a transaction, which may span several groups. */
enum proposed await_conclave_rate_transaction(struct client *client,
                                              const struct kv_list *list);

#endif
