/*
 * sized_values.h - commands with keys and values of any size, and with versions.
 *
 * Steady clients compete for two short keys with GETM and CAS. The `propose`
 * commands of a schedule write values of their size to three other keys, whose
 * length the seed draws. All of these commands join the history of history.h, so
 * they must be linearizable.
 */
#ifndef CONCLAVE_SIM_SIZED_VALUES_H
#define CONCLAVE_SIM_SIZED_VALUES_H

#include "history.h"

#define SIZED_VALUES_KEYS 5

struct sized_values;

struct sized_values *sized_values_new(struct history *history, uint64_t seed);
void sized_values_free(struct sized_values *values);

struct talk sized_values_talk(struct sized_values *values);

/* Adds the writes that got no reply to the history, before that is judged. */
void sized_values_finish(struct sized_values *values);

#endif
