/*
 * witness.h - what was seen committed, and whether it stays.
 *
 * Commands are numbered, so that each is known by its bytes wherever it turns
 * up. What a node gives to its state machine is committed (Figure 2, All
 * Servers, rule 1); the first to do so with an index fixes what stands there
 * for ever; that others apply the same there, rules/machine.c judges. Found
 * wrong is
 *
 *     applied-once    one command at two indexes
 *     invented        a command that no client gave
 *     seen-commit     a client was told of an index and a term that its command
 *                     does not have, or of one that is not applied yet
 *
 *     number = witness_command(witness, 40);    // a client is about to say it
 *     witness_act(witness, &act);               // node 1 applies it at index 7
 *     witness_answered(witness, 1, number, 7, 2);
 *     if (witness_wrong(witness) != NULL) ...
 */
#ifndef CONCLAVE_SIM_WITNESS_H
#define CONCLAVE_SIM_WITNESS_H

#include <stddef.h>
#include <stdint.h>

#include "../../../handout/runtime/host.h"
#include "../../rules/judge.h"

#define WITNESS_MAX_TEXT    256       /* a sentence, with its NUL */
#define COMMAND_MIN_BYTES   24        /* room for its number */
#define COMMAND_MAX_BYTES   (4 << 20) /* more is never proposed */
#define WITNESS_MAX_ENTRIES 1000000   /* an index above is no index */

/* The first thing that went wrong. */
struct wrong {
    const char *rule;                /* its name, as above */
    int node;                        /* who did it, or NO_NODE */
    char expected[WITNESS_MAX_TEXT]; /* a sentence */
    char observed[WITNESS_MAX_TEXT]; /* a sentence */
    struct cited cited;
    const char *symptom; /* see explore.h; usually NULL */
};

struct witness; /* of nodes with the ids 1 to MAX_NODES */

struct witness *witness_new(void);
void witness_free(struct witness *witness);

/* A new command of so many bytes: its number, from 1. Its bytes. */
uint64_t witness_command(struct witness *witness, size_t len);
void witness_bytes(const struct witness *witness, uint64_t number,
                   uint8_t *bytes);
size_t witness_len(const struct witness *witness, uint64_t number);

/* A node's life begins: its state machine is empty. */
void witness_started(struct witness *witness, int node);

/* An entry takes effect; the state is replaced by that after an entry. */
void witness_act(struct witness *witness, const struct act *act);

/* A client of a node heard that its command stands there. */
void witness_answered(struct witness *witness, int node, uint64_t number,
                      uint64_t index, uint64_t term);

/* Whether some client has heard so of a command. */
bool witness_is_answered(const struct witness *witness, uint64_t number);
uint64_t witness_answers(const struct witness *witness);

/* How far a node's machine is; the highest index ever applied anywhere, and
 * answered to anybody. */
uint64_t witness_at(const struct witness *witness, int node);
uint64_t witness_highest(const struct witness *witness);
uint64_t witness_highest_answered(const struct witness *witness);

/* What the ledger of a machine holds after an index: how many commands, and
 * their digest (handout/apps/ledger/ledger.c). */
void witness_ledger(const struct witness *witness, uint64_t index,
                    uint64_t *count, uint64_t *digest);

/* Takes over what another has seen, but for how far nodes are: for a second
 * world (powercut.h). */
void witness_copy(struct witness *to, const struct witness *from);

/* What went wrong first, or NULL. */
const struct wrong *witness_wrong(const struct witness *witness);

#endif
