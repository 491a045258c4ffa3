/*
 * witness.c - see witness.h. A command is "n17" and filler up to its length.
 */
#include "witness.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../../net/alloc.h"

/* What stands at an index. */
struct fixed {
    uint64_t term;    /* 0: nothing yet */
    uint64_t command; /* its number; 0: an empty one */
};

/* A command that clients gave. */
struct command {
    size_t len;       /* bytes */
    uint64_t index;   /* where it stands; 0: nowhere yet */
    bool is_answered; /* a client has heard that it does */
};

struct witness {
    struct fixed *fixed;       /* by index */
    size_t room;               /* of those */
    struct command *commands;  /* by number */
    uint64_t command_count;    /* the highest number */
    size_t command_room;       /* of those */
    uint64_t at[MAX_NODES];    /* by id, minus 1: how far a machine is */
    uint64_t highest;          /* index applied */
    uint64_t highest_answered; /* index answered */
    uint64_t answers;          /* commands answered */
    struct wrong wrong;        /* the first thing */
};

struct witness *witness_new(void)
{
    return alloc_new(sizeof(struct witness));
}

void witness_free(struct witness *witness)
{
    if (witness == NULL)
        return;
    free(witness->fixed);
    free(witness->commands);
    free(witness);
}

void witness_copy(struct witness *to, const struct witness *from)
{
    struct fixed *fixed = alloc_new((from->room + 1) * sizeof(*fixed));
    struct command *commands = alloc_new((from->command_room + 1) *
                                         sizeof(*commands));

    if (from->room > 0)
        memcpy(fixed, from->fixed, from->room * sizeof(*fixed));
    if (from->command_room > 0)
        memcpy(commands, from->commands,
               from->command_room * sizeof(*commands));
    free(to->fixed);
    free(to->commands);
    *to = *from;
    to->fixed = fixed;
    to->commands = commands;
    memset(to->at, 0, sizeof(to->at));
}

[[gnu::format(printf, 5, 6)]]
static void fail(struct witness *witness, const char *rule, int node,
                 const char *expected, const char *observed, ...)
{
    struct wrong *wrong = &witness->wrong;
    va_list args;

    if (wrong->rule != NULL)
        return;
    wrong->rule = rule;
    wrong->node = node;
    snprintf(wrong->expected, sizeof(wrong->expected), "%s", expected);
    va_start(args, observed);
    vsnprintf(wrong->observed, sizeof(wrong->observed), observed, args);
    va_end(args);
}

const struct wrong *witness_wrong(const struct witness *witness)
{
    return witness->wrong.rule != NULL ? &witness->wrong : NULL;
}

/* ---- Commands ---------------------------------------------------------- */

uint64_t witness_command(struct witness *witness, size_t len)
{
    uint64_t number = ++witness->command_count;

    ALLOC_GROW(witness->commands, number + 1, witness->command_room);
    if (len < COMMAND_MIN_BYTES)
        len = COMMAND_MIN_BYTES;
    if (len > COMMAND_MAX_BYTES)
        len = COMMAND_MAX_BYTES;
    witness->commands[number] = (struct command){.len = len};
    return number;
}

size_t witness_len(const struct witness *witness, uint64_t number)
{
    return witness->commands[number].len;
}

void witness_bytes(const struct witness *witness, uint64_t number,
                   uint8_t *bytes)
{
    size_t len = witness->commands[number].len;
    int used = snprintf((char *)bytes, COMMAND_MIN_BYTES, "n%llu ",
                        (unsigned long long)number);

    memset(bytes + used, '.', len - (size_t)used);
}

/* The number of a command, from its bytes; false: no client gave it. */
static bool find_number(const struct witness *witness, const uint8_t *data,
                        size_t len, uint64_t *number)
{
    size_t at = 1;

    *number = 0;
    if (len == 0)
        return true;
    if (data[0] != 'n')
        return false;
    for (; at < len && data[at] >= '0' && data[at] <= '9' && at < 20; at++)
        *number = *number * 10 + (uint64_t)(data[at] - '0');
    if (at == len || data[at++] != ' ' || *number == 0 ||
        *number > witness->command_count ||
        witness->commands[*number].len != len)
        return false;
    while (at < len && data[at] == '.')
        at++;
    return at == len;
}

bool witness_is_answered(const struct witness *witness, uint64_t number)
{
    return witness->commands[number].is_answered;
}

uint64_t witness_answers(const struct witness *witness)
{
    return witness->answers;
}

/* ---- What is applied --------------------------------------------------- */

void witness_started(struct witness *witness, int node)
{
    witness->at[node - 1] = 0;
}

uint64_t witness_at(const struct witness *witness, int node)
{
    return witness->at[node - 1];
}

uint64_t witness_highest(const struct witness *witness)
{
    return witness->highest;
}

uint64_t witness_highest_answered(const struct witness *witness)
{
    return witness->highest_answered;
}

/* Nothing stood there, so far. */
static void fix(struct witness *witness, int node, uint64_t index,
                struct fixed *fixed, uint64_t term, uint64_t number)
{
    struct command *command = &witness->commands[number];

    *fixed = (struct fixed){.term = term, .command = number};
    if (index > witness->highest)
        witness->highest = index;
    if (number == 0)
        return;
    if (command->index != 0 && command->index != index)
        fail(witness, "applied-once", node,
             "a command that was proposed once takes effect once",
             "node %d applied command n%llu at index %llu, but the command was "
             "already applied at index %llu",
             node, (unsigned long long)number, (unsigned long long)index,
             (unsigned long long)command->index);
    command->index = index;
}

static void check_applied(struct witness *witness, int node, uint64_t index,
                          uint64_t term, const void *data, size_t len)
{
    struct fixed *fixed;
    uint64_t number;

    if (index == 0 || index > WITNESS_MAX_ENTRIES)
        return; /* out of order: rules/machine.c says so */
    if (!find_number(witness, data, len, &number)) {
        fail(witness, "invented", node,
             "nodes apply only commands that a client proposed",
             "node %d applied %zu bytes at index %llu that no client proposed",
             node, len, (unsigned long long)index);
        return;
    }
    witness->at[node - 1] = index;
    ALLOC_GROW_ZEROED(witness->fixed, index + 1, witness->room);
    fixed = &witness->fixed[index];
    if (fixed->term == 0)
        fix(witness, node, index, fixed, term, number);
}

void witness_act(struct witness *witness, const struct act *act)
{
    if (act->kind == ACT_APPLY)
        check_applied(witness, act->node, act->index, act->term, act->data,
                      act->len);
    else if (act->kind == ACT_RESTORE)
        witness->at[act->node - 1] = act->index;
}

void witness_answered(struct witness *witness, int node, uint64_t number,
                      uint64_t index, uint64_t term)
{
    const struct fixed none = {0};
    const struct fixed *fixed = index < witness->room ? &witness->fixed[index]
                                                      : &none;

    if (fixed->term == term && fixed->command == number) {
        witness->answers++;
        witness->commands[number].is_answered = true;
        if (index > witness->highest_answered)
            witness->highest_answered = index;
        return;
    }
    fail(witness, "seen-commit", node,
         "PROPOSE returns the index and term at which the command was applied",
         "node %d answered index %llu, term %llu for command n%llu; %s", node,
         (unsigned long long)index, (unsigned long long)term,
         (unsigned long long)number,
         fixed->term == 0 ? "no node has applied an entry at that index"
                          : "a different entry was applied at that index");
}

/* ---- The ledger -------------------------------------------------------- */

void witness_ledger(const struct witness *witness, uint64_t index,
                    uint64_t *count, uint64_t *digest)
{
    *count = *digest = 0;
    for (uint64_t i = 1; i <= index && i < witness->room; i++) {
        uint64_t number = witness->fixed[i].command;
        uint8_t *bytes;
        size_t len;

        if (number == 0)
            continue;
        len = witness_len(witness, number);
        bytes = alloc_new(len);
        witness_bytes(witness, number, bytes);
        *digest ^= UINT64_C(0xcbf29ce484222325);
        for (size_t b = 0; b < len; b++)
            *digest = (*digest ^ bytes[b]) * UINT64_C(0x100000001b3);
        ++*count;
        free(bytes);
    }
}
