/*
 * muted.h - the probes that probes/entry.S handles without the recorder.
 *
 * In a loop that is not recorded in detail, most probes tell the recorder nothing
 * new after the first iteration. A muted probe is only counted.
 */
#ifndef CONCLAVE_SIM_MUTED_H
#define CONCLAVE_SIM_MUTED_H

#include <stdint.h>

/* Mutes the probe that returns to `pc`, unless too many are muted. */
void muted_add(uintptr_t pc, bool is_counted);
void muted_clear(void);

/* Lets muted probes run so many times; after that, they call the recorder. The
 * counted ones increment `*count`. Returns how many ran since the last call. */
uint64_t muted_allow(uint64_t times, uint64_t *count);

#endif
