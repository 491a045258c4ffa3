/*
 * history.h - clients who use a store, and whether one store explains what all of
 * them saw: it must be linearizable (grader/linear/lin.h).
 *
 * Each second has keys of its own, so that a history stays easy to judge however
 * many commands were never answered; reads also ask for the keys of seconds past.
 */
#ifndef CONCLAVE_SIM_HISTORY_H
#define CONCLAVE_SIM_HISTORY_H

#include "../world/world.h"
#include "load.h"
#include "talk.h"

#define HISTORY_KEYS      36 /* that there may be */
#define HISTORY_KEY_BYTES 16 /* of a question about one, at most */

struct history;

/* Nobody has said anything. words: how many of GET, SET, APPEND, INCRBY, GETM, DEL,
 * MGET, MSET and MULTI, in this order, the store knows for any keys. */
struct history *history_new(struct world *world, uint64_t seed, uint32_t words);
void history_free(struct history *history);

/* Names the load whose replies are recorded, and which numbers them. */
void history_follow(struct history *history, const struct load *load);

/* What its clients say, up to `burst` commands in a packet. */
struct talk history_talk(struct history *history, uint32_t burst);

/* Writes a GET of each key that there may be, and a PING behind them, NUL-ended. */
void history_ask_all(char *text, size_t size_bytes);

/* A time for a call or a reply. It is later than all that were returned before. */
uint64_t history_now_us(struct history *history);

/* When a command was said last, and as which attempt of the load. */
struct history_call {
    uint64_t at_us;
    uint64_t attempt;
};

/* For the command that the talk says now. */
struct history_call history_begin(struct history *history);

/* Adds a command whose reply has just arrived, or (NULL) never will. A NULL word
 * is nil. Returns false if that command never has such a reply. */
bool history_record(struct history *history, struct history_call call,
                    const char *const words[], size_t count,
                    const struct reply *reply);

/* Says why the reply that has just arrived is wrong. The first such reply counts. */
[[gnu::format(printf, 2, 3)]]
void history_reject(struct history *history, const char *format, ...);

/* What judging it took: as many upcalls of a world as take as long. */
uint64_t history_effort(const struct history *history);

/* The first reply that does not fit. The texts live as long as the history. */
struct wrong_reply {
    uint64_t at_us;
    uint64_t attempt; /* as in load.h */
    const char *why;  /* a sentence */
    const char
        *contradiction; /* lin_print_json, with attempts as clients; or "" */
};

/* Returns NULL if one store explains all replies. */
const struct wrong_reply *history_judge(struct history *history);

#endif
