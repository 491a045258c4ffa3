/*
 * backup_file.h - the bytes of a backup: one state of the store, in one file.
 *
 *     0          8         12     16        24      32     40
 *     +----------+---------+------+---------+-------+------+-------+----------+
 *     |"CNCLBACK"| version | kind | cluster | index | term | state | checksum |
 *     | 8 bytes  | u32     | u32  | u64     | u64   | u64  |       | u64      |
 *     +----------+---------+------+---------+-------+------+-------+----------+
 *
 * The state is what machine_snapshot_next produces (machine.h). The checksum is the
 * 64-bit FNV-1a of all bytes before it. It comes last, so that a node can send a
 * backup while it is still producing it.
 */
#ifndef CONCLAVE_BACKUP_FILE_H
#define CONCLAVE_BACKUP_FILE_H

#include <stdint.h>

#include "wire.h"

#define BACKUP_FILE_MAGIC        "CNCLBACK"
#define BACKUP_FILE_VERSION      1
#define BACKUP_FILE_HEADER_BYTES 40
#define BACKUP_FILE_SUM_BYTES    8
#define BACKUP_FILE_EMPTY_SUM    0xcbf29ce484222325u

/* Its name in the directory of NODE_TASK_EXPORT and NODE_TASK_IMPORT (host.h). */
#define BACKUP_FILE_NAME "backup"

/* NODE_TASK_IMPORT writes the number of restored keys to this file, as a u64. */
#define BACKUP_KEYS_NAME "backup.keys"

/* Which state machine wrote the state. */
enum backup_file_kind {
    BACKUP_OF_STORE = 1,      /* node-kv, node-lease */
    BACKUP_OF_MEMBERSHIP = 2, /* node-membership: the voters, then the store */
};

struct backup_file_header {
    uint32_t version;
    uint32_t kind;    /* enum backup_file_kind */
    uint64_t cluster; /* the number of the cluster that it was taken from */
    uint64_t index;   /* of the last entry that the state includes */
    uint64_t term;    /* of that entry */
};

void backup_file_put_header(struct buf *out,
                            const struct backup_file_header *header);

/* Reads the start of a file. OK, or BAD_BYTES if it is not a backup. */
int backup_file_get_header(struct bytes start,
                           struct backup_file_header *header);

/* Continues a checksum over more bytes. */
uint64_t backup_file_sum(uint64_t sum, struct bytes bytes);

#endif
