/*
 * lin_history.h - a history being checked: lin.c's own state, shared with the
 * files that read requests, search and explain.
 */
#ifndef CONCLAVE_LIN_HISTORY_H
#define CONCLAVE_LIN_HISTORY_H

#include "lin_search.h"

#define MAX_BLAMED 10 /* operations, with the wrong one */

/* Why a history is not linearizable. */
struct lin_violation {
    /* The last one has the wrong reply. The others are in an order in which they
     * can have taken effect; a reply after the wrong one is LIN_NEVER here. */
    struct search_item culprits[MAX_BLAMED];
    uint32_t count;      /* of them */
    struct lin_word key; /* about which that reply is wrong */
    char *state;         /* for people: the key's value there; NULL: unknown */
    uint32_t total;      /* operations on that key and those connected to it */
    uint32_t key_count;  /* of those keys */
};

struct lin {
    struct values values; /* strings stored */
    struct values keys;   /* names of keys, numbered from 1 */
    uint32_t *groups;     /* by key: a key of the same group (union-find) */
    uint32_t *slots;      /* by key: its place in its group's state */
    uint32_t key_room;    /* keys that fit in the two */
    struct lin_op *ops;   /* the operations that say something */
    uint32_t op_count;    /* of them */
    uint32_t op_room;     /* that fit */
    uint32_t added;       /* operations added, with those that say nothing */
    uint64_t bytes;       /* in all their words */
    uint64_t steps;       /* made by searches */
    uint64_t remembered;  /* configurations, by searches */
    char padding;         /* see lin_hide_padding; or NUL */
    struct lin_violation violation; /* after LIN_BAD */
};

/* Words for people. The caller frees the text. */
char *text_of_words(const struct lin *lin, const struct lin_word *words,
                    size_t count);

/* The same for a key's state, with the details that a step's reply depends on. */
char *text_of_state(const struct lin *lin, const struct step *step,
                    const struct key_state *state);

/* An APPEND replies with a length, which includes any hidden padding. So if one
 * is among the culprits, the texts of all their writes get their lengths. */
void text_add_lengths(struct lin *lin);

/* The number of a key that a request names. */
uint32_t lin_key(struct lin *lin, const struct lin_word *word);

/* Puts two keys into one group: an operation touches both. */
void lin_join(struct lin *lin, uint32_t a, uint32_t b);

/* Reads a request and its answer into an operation. 0, LIN_E_*, or
 * WORDS_NOTHING: it says nothing. What it owns is the caller's. */
#define WORDS_NOTHING 1
int words_read(struct lin *lin, const struct lin_call *call, struct lin_op *op);

/* Searches and adds to the effort; the caller frees result->order. */
void lin_search(struct lin *lin, const struct search_task *task,
                struct search_result *result);

/* Fills in lin->violation. `verdict` is the search that found no order. */
void blame_find(struct lin *lin, const struct search_task *task,
                const struct search_result *verdict);

#endif
