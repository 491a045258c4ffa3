/*
 * kv_backup.h - the node's part in backup and restore (docs/running.md).
 *
 *     BACKUP START   the leader freezes a state that includes every write
 *                    acknowledged so far, and continues to serve
 *     BACKUP NEXT    the next bytes of the backup file (backup_file.h); an empty
 *                    string after the last
 *
 * A backup postpones snapshots. The node abandons it before the log becomes too long
 * for the log's files or for the disk; BACKUP NEXT then returns the reason.
 *
 * A restore runs the node offline (enum node_task in host.h), so that lab 4's own
 * code reads and writes the data directory, whatever its formats are.
 */
#ifndef CONCLAVE_KV_BACKUP_H
#define CONCLAVE_KV_BACKUP_H

#include "backup_file.h"

/*
 * Registers the command and the offline tasks. put_first_entry, which may be NULL,
 * makes the entry that is applied to a restored state before it is saved.
 */
void kv_backup_start(enum backup_file_kind kind,
                     void (*put_first_entry)(struct buf *entry));

#endif
