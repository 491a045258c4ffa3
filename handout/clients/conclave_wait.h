/*
 * conclave_wait.h - which nodes a replica group waits for, in words (client_wait.c).
 *
 * Error replies, INFO and the log all take their text from here. Only a deployed node knows of
 * a wait, so the replies of graded nodes never change. No function here suspends.
 */
#ifndef CONCLAVE_CLIENTS_WAIT_H
#define CONCLAVE_CLIENTS_WAIT_H

#include <stdint.h>

#include "wire.h"

/* Each set has the bit 1 << id of its nodes. All are empty if the group can serve. */
struct conclave_wait {
    uint32_t absent;        /* they must start, or become reachable */
    uint32_t refilling;     /* they do not vote without the absent ones */
    uint32_t uninitialized; /* they need their data, or --init */
};

/* Finds the wait of this node's group. boot_wait.c sets it on a deployed node. */
extern struct conclave_wait (*conclave_find_wait)(void);

/* "" if there is no wait, and otherwise its description after `before`. The text is valid until
 * the next call of a function here. */
const char *conclave_describe_wait(const char *before);

/* The same for another group, of which this node knows only the connections. */
const char *conclave_describe_group_wait(const char *before, int group);

/* Appends the wait's fields of INFO. */
void conclave_put_wait_fields(struct buf *out);

#endif
