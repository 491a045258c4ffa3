/*
 * sessions.h - opens sessions, and sends another talk's writes in them.
 *
 * Every SESSION must get a new number. A request in a session is sent again, by
 * any client and to any node, until it has a reply, and sometimes even after that.
 * The other talk sees it once, from the first call to the first reply, so a second
 * execution fails that talk's check. Every later reply must equal the first.
 */
#ifndef CONCLAVE_SIM_SESSIONS_H
#define CONCLAVE_SIM_SESSIONS_H

#include "history.h"

struct sessions;

/* The seed's value of `sessions_max`. */
uint32_t sessions_limit(uint64_t seed);

/* Wrong replies are reported to the history. Without `sends_requests`, sessions
 * are only opened. */
struct sessions *sessions_new(const struct talk *inner, struct history *history,
                              uint64_t seed, bool sends_requests);
void sessions_free(struct sessions *sessions);

struct talk sessions_talk(struct sessions *sessions);

#endif
