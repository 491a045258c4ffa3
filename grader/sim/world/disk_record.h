/*
 * disk_record.h - reports what a simulated disk does, one line per event.
 *
 *     change N FILE KIND NAME TO OFFSET LEN
 *                        change number N is visible, but not durable yet. KIND
 *                        is write, truncate, create, rename or remove.
 *     error KIND NAME WHY   an operation failed; WHY is injected or full
 *     refused KIND NAME OUTCOME   it returned DISK_NOT_FOUND or DISK_BAD_RANGE
 *     sync ID FILE N NAME   a sync was issued; it covers changes up to N
 *     synced ID RESULT      it has completed: ok, failed or full
 *     crash power|process   the node has ended; `process` loses nothing
 *     lost N KEPT           the failed sync or crash above has undone change N,
 *                           except for its first KEPT bytes
 *     unsynced N            change N is not durable (disk_record_unsynced)
 *     put NAME LEN          the test has replaced a file's content
 *     drop NAME             the test has removed a file
 *     data HEX              the bytes of the oldest write or put that lacks
 *                           them, without trailing zeros (disk_record_data)
 *     recovered WHO INDEX TERM   the last entry of the log that the store has
 *                           recovered; WHO is node, or copy (disk_record_copy)
 *     overflow              nothing more will be recorded
 *
 * FILE identifies a file across renames; 0 is the directory. "/" stands for a
 * missing name. Recording changes nothing on the disk and draws no random number.
 */
#ifndef CONCLAVE_SIM_DISK_RECORD_H
#define CONCLAVE_SIM_DISK_RECORD_H

#include "disk.h"

#define DISK_RECORD_MAX_LINE       256    /* bytes with the NUL; not for data */
#define DISK_RECORD_MAX_OPERATIONS 100000 /* of one disk */
#define DISK_RECORD_MAX_DATA_BYTES (2u << 20) /* of one disk */

/* Sends every later event to fn. */
void disk_record_start(struct disk *disk,
                       void (*fn)(void *arg, const char *line), void *arg);

/* Reports every change that a power failure could undo now. */
void disk_record_unsynced(const struct disk *disk);

/* Reports the bytes that were written since the last call. Only a failure's
 * report needs them, so they wait in memory until then. */
void disk_record_data(struct disk *disk);

/* The node's store has opened the disk. */
void disk_record_recovered(struct disk *disk, const struct stored *stored);

/* `copy` now holds the synced data of `original`, which must outlive it. The
 * next recovery from the unchanged copy appears in the original's record. */
void disk_record_copy(struct disk *copy, const struct disk *original);

/* For the disk itself. `before` is the number of the last earlier change. */
void disk_record_issued(struct disk *disk, const struct disk_op *op,
                        const struct disk_work *work, uint64_t before);
void disk_record_synced(const struct disk *disk, const struct disk_work *work);
void disk_record_crash(const struct disk *disk, bool is_power_failure);
void disk_record_lost(const struct disk *disk, uint64_t number,
                      size_t kept_bytes);
void disk_record_replaced(struct disk *disk, const char *name);

#endif
