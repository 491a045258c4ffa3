/*
 * state.h - Lab 5, part A: the replicated state, and how it is read.
 *
 * For the files of this stage. Nothing here asks a clock.
 */
#ifndef CONCLAVE_STATE_H
#define CONCLAVE_STATE_H

#include "kv.h"

/* Answers a read from the state as it is. now_ms is the moment of the read, for
 * KV_TTL alone. Inside an entry, it is the state's time. */
void state_read(const struct kv_command *command, uint64_t now_ms,
                struct buf *answer);

/* The last version that was given to anything; sessions have them, too. */
extern uint64_t last_version;

/*
 * The state as bytes, a piece at a time, and back: what machine.h asks for
 * (state_image.c). Equal states make equal bytes.
 */
void state_snapshot(bool is_first, struct buf *piece);
int state_restore(bool is_first, struct bytes piece);

#endif
