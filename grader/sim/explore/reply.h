/*
 * reply.h - what a node answers a client, as the Redis protocol writes it.
 *
 *     if ((size = reply_read(heard, &reply)) > 0) ...   // the first has come
 */
#ifndef CONCLAVE_SIM_REPLY_H
#define CONCLAVE_SIM_REPLY_H

#include <stddef.h>

#define REPLY_WORDS    8   /* of an array that are kept */
#define REPLY_MAX_TEXT 200 /* bytes of a reply for people */

/* One word: a number, bytes, no value ('_'), or an error. */
struct reply_word {
    char type;         /* ':', '$', '+', '_' or '-' */
    const char *bytes; /* in what was read */
    size_t len;        /* how many */
};

/* A reply: one word, or an array of words. */
struct reply {
    bool is_array;                        /* the latter */
    size_t count;                         /* words that are kept */
    struct reply_word words[REPLY_WORDS]; /* of those */
};

/* Reads the first reply of a text: its bytes; 0: it has not come whole. Arrays
 * hold words alone. */
size_t reply_read(const char *text, struct reply *reply);

/* Whether it is an error whose text starts with `name`. */
bool reply_is_error(const struct reply *reply, const char *name);

/* Whether it is an error that leaves open what became of the command. */
bool reply_is_lost(const struct reply *reply);

/* The reply for people: [7, 2], nil, -MOVED 0 sim:2001. */
void reply_print(const struct reply *reply, char text[REPLY_MAX_TEXT]);

#endif
