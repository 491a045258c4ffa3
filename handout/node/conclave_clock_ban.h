/*
 * conclave_clock_ban.h - makes a clock wrong where lab code must not read it.
 *
 * A state machine must not depend on its node's clock (machine.h). One that does
 * usually gets away with it, because the clocks nearly agree. In the simulator,
 * kv_now_ms and node_wall_us are therefore a century ahead while the machine runs,
 * and differ between nodes. Other coroutines and real processes get the true time.
 *
 * node_now_us stays true, because timers use it. It has a different origin on
 * each node anyway.
 */
#ifndef CONCLAVE_CLOCK_BAN_H
#define CONCLAVE_CLOCK_BAN_H

#include <stdint.h>

#include "co.h"

struct conclave_clock_ban {
    const char *during; /* such as "a restore"; nullptr: there is no ban */
    struct co *co;      /* the only one that the ban applies to */
};

/* Bans the clocks for the current coroutine, and returns the former ban. While an
 * entry's coroutine waits, another may begin a ban if it ends it without waiting. */
[[nodiscard("conclave_end_clock_ban needs it")]]
struct conclave_clock_ban conclave_ban_clocks(const char *during);
void conclave_end_clock_ban(struct conclave_clock_ban former);

/* What the function named `clock` must add to its result. Logs it unless it is 0. */
uint64_t conclave_clock_error_ms(const char *clock);

#endif
