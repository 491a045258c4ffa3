/*
 * talk.h - what clients of a trial say: proposals.c, whose commands a log takes,
 * or history.c, whose commands a store executes. A command has a number, from 1.
 */
#ifndef CONCLAVE_SIM_TALK_H
#define CONCLAVE_SIM_TALK_H

#include <stdint.h>

#include "reply.h"

#define TALK_MAX_TEXT 100  /* bytes of a command in words, with its NUL */
#define TALK_READER   (-2) /* a client that reads what was written lately */
#define TALK_SURVEY   (-3) /* one that reads key number `len` (load_survey) */

struct talk {
    void *arg; /* given to all of these */

    /* A new command, of about so many bytes, for a client of that number (-1: for
     * nobody's): its number. */
    uint64_t (*invent)(void *arg, int client, size_t len);

    /* It is said to a node now: its bytes as the Redis protocol writes them, and
     * how many, up to talk.room() of them. */
    size_t (*say)(void *arg, uint64_t number, uint8_t *bytes);
    size_t (*room)(const void *arg, uint64_t number);

    /* A node's answer. False: it says that the command was not taken. */
    bool (*hear)(void *arg, int node, uint64_t number,
                 const struct reply *reply);

    /* The command for people. */
    void (*print)(const void *arg, uint64_t number, char text[TALK_MAX_TEXT]);

    /* How many commands one client says in one packet, at most. 0: each has a
     * packet of its own. */
    uint32_t burst;

    /* How many replies come before the answer (MULTI has some); NULL: none. */
    uint32_t (*queued)(const void *arg, uint64_t number);

    /* The size of the largest value in a reply, if values can be large. */
    size_t value_bytes;
};

/* These write a command, or one of its words, in the Redis protocol. They return
 * the number of bytes, and add a NUL after them. */
size_t talk_put_command(const char *const words[], size_t count,
                        uint8_t *bytes);
size_t talk_put_word(const char *word, uint8_t *bytes);

#endif
