/*
 * kv_stub.h - errors for the commands that a store does not implement yet.
 *
 * An unfinished store answers a command that it lacks with KV_NOTHING, or as if it
 * were another command. Clients would take that for 0 or OK. The kit therefore marks
 * each answer whose kind does not fit its command, and replies with an error that
 * names the step. A finished store's answers are never marked.
 *
 * The entry has been applied by then, and may have changed keys. The error is therefore
 * UNFINISHED, and not ERR, which promises that nothing was done.
 *
 * A write in a session gets the stored answer of the first request with its number.
 * That may have been another command, so its kind proves nothing. Such an answer is
 * marked only if it is KV_NOTHING and the table of sessions lacks the request.
 */
#ifndef CONCLAVE_KV_STUB_H
#define CONCLAVE_KV_STUB_H

#include "kv.h"

/* A marked answer has the kind KV_UNWRITTEN plus its command's op, or one of the
 * others. These values also extend enum proposed. */
enum {
    KV_UNWRITTEN = 128,
    KV_UNWRITTEN_SESSIONS = KV_UNWRITTEN,
    KV_UNWRITTEN_EXPIRY = KV_UNWRITTEN + KV_TICK,
};

/* Called for each answer, with the byte that holds its kind. `old_version` is
 * last_version before the command was proposed. */
void kv_stub_mark(const struct kv_command *command,
                  const struct kv_answer *answer, uint64_t old_version,
                  uint8_t *kind);

/* The kind of the first marked answer, or PROPOSED_OK if there is none. */
enum proposed kv_stub_find(struct bytes answers);

/* Writes the error for a marked kind. Returns false for any other kind. */
bool kv_stub_reply(int kind, struct buf *out);

#endif
