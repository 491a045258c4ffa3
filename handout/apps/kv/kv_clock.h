/*
 * kv_clock.h - lab 5's time between two entries of the log.
 *
 * Time is in the log: each entry has a stamp, and the state's own time is the
 * latest of them. A leader's next stamp is that time and what has passed since, by
 * its steady clock: so a key lives as long as it was given, whoever leads, whatever
 * the clocks on the wall say, and however they jump.
 *
 *     stamps          1000         1400                 3900
 *     leader      ------|------------|--- dies
 *     the next          |            |--- 2500 ms pass --|-- leads
 *
 * A node that has been started knows of the entries on its disk, but not how long
 * ago they were made: for it no time has passed since the last one. So while keys
 * expire and nobody writes, the leader makes an entry for the time every few seconds.
 * Nor does a node that catches up know the age of the entries that it has missed. With
 * `pre_vote 1`, the leader therefore also makes an entry when a peer has started,
 * lacks entries, or answers again after a long silence.
 * What nobody has measured, because no node ran, does not count: a key may then live
 * longer than it was given.
 *
 * The stamps of such a node are lower than the others expect. So each entry of another
 * leader restarts a node's count, and a new leader's time stands still until it has
 * applied those. No key then expires early. Graded nodes (conclave_is_operated) leave out
 * the new leader's part.
 */
#ifndef CONCLAVE_KV_CLOCK_H
#define CONCLAVE_KV_CLOCK_H

#include "machine.h"

/* The same machine, whose entries kv_now_ms takes note of. It skips entries that
 * older kits have damaged (kv_entry_is_truncated). Called once. */
const struct machine *kv_clock_watch(const struct machine *machine);

/*
 * The wall clock's time minus the state's, for commands that name a point in time.
 * It changes only when the two have moved apart by more than a millisecond, so that
 * a point which is converted there and back stays the same.
 */
int64_t kv_wall_offset_ms(void);

/* The state's time at which the answers that are being replied were made. */
extern uint64_t kv_answered_ms;

#endif
