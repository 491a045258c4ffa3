/*
 * expiring_keys.h - commands for keys with a time to live, and their check.
 *
 * The linearizability checker knows nothing about time, so these keys have a
 * check of their own. Each key is set once, and then read, renewed or made
 * permanent. Times to live range from milliseconds to 2^61, where the kit caps them.
 *
 * No verdict depends on the exact moment of an expiry. The state's time may lag
 * and then catch up (handout/apps/kv/kv_clock.h), but it cannot advance by much
 * more than the whole trial has lasted. So a key must not be missing, or report
 * another time to live, unless some write that may be its last one explains that.
 * A key that was seen to have expired must never come back.
 */
#ifndef CONCLAVE_SIM_EXPIRING_KEYS_H
#define CONCLAVE_SIM_EXPIRING_KEYS_H

#include "history.h"

struct expiring_keys;

/* Wrong replies are reported to the history. */
struct expiring_keys *expiring_keys_new(struct world *world,
                                        struct history *history, uint64_t seed);
void expiring_keys_free(struct expiring_keys *keys);

struct talk expiring_keys_talk(struct expiring_keys *keys);

/* The number of keys so far, for TALK_SURVEY. */
size_t expiring_keys_count(const struct expiring_keys *keys);

#endif
