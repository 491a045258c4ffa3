/*
 * operator.h - trials of the configuration that docs/running.md recommends
 * (`operated=1` in explore.h). No lab is graded this way.
 *
 * The nodes have `pre_vote 1`, and with half of the seeds `min_room_mb`. In addition
 * to the usual faults, an operator stops nodes with SIGTERM, so that leaders hand
 * over, and takes backups of a store. Schedules have three more commands:
 *
 *     backup start ID    closes the last backup's connection, and starts a backup
 *     backup next        reads the next chunk
 *     backup close       closes the connection
 *
 * A backup must include every entry that any node had applied when the backup was
 * requested. The other nodes take snapshots at about the same time, so the rule
 * snapshot-equal checks the contents of a backup whenever the indexes match.
 */
#ifndef CONCLAVE_SIM_OPERATOR_H
#define CONCLAVE_SIM_OPERATOR_H

#include "trial.h"

#define OPERATOR_REPLY_BYTES 64 /* enough for "+OK" and a backup's header */

struct run;

struct operator_state {
    uint64_t applied_index; /* the highest that any node has applied */
    uint64_t connection;    /* of the current backup; 0: there is none */
    int node;               /* that was asked for the backup */
    uint64_t least_index;   /* applied_index at that time */
    size_t reply_len;
    char reply[OPERATOR_REPLY_BYTES + 1]; /* the first bytes, and a NUL */
};

/* Adds the operator's actions to a seed's schedule. */
void operator_draw(struct schedule *schedule, enum trial_kind kind,
                   uint64_t seed, int nodes);

/* The lines that a seed adds to the configuration. */
const char *operator_config(uint64_t seed);

/* Executes a `backup` command. Returns false, with a message, if it is invalid. */
bool operator_order(struct run *run, const char *line, char *error);

/* Must be called for every applied entry, and for all bytes sent to clients. */
void operator_applied(struct run *run, uint64_t index);
void operator_received(struct run *run, uint64_t connection, const void *data,
                       size_t len);

#endif
