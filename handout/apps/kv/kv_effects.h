/*
 * kv_effects.h - PEEK, which shows what the log has done to this node's keys.
 *
 *     PEEK key   [the start of its value, its version], or nil
 *     PEEK       [keys, N, snapshot, INDEX, ineffective, [INDEX ...]]
 *
 * `ineffective` lists those of the latest applied entries that changed no key,
 * such as refused writes. PEEK appends no entry and sends no message, so its
 * reply may be stale. The demo polls with it.
 */
#ifndef CONCLAVE_KV_EFFECTS_H
#define CONCLAVE_KV_EFFECTS_H

#include "machine.h"

/* Registers PEEK. Returns the machine to use in place of the given one. */
const struct machine *kv_effects_watch(const struct machine *machine);

#endif
