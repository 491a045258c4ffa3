/*
 * conclave_start.h - founding a cluster, and telling a deployed node's starts apart.
 *
 * Every start replaces the file .start, which has one line:
 *
 *     INCARNATION PLACE
 *
 * The *incarnation* must not repeat on a new disk, so it counts quarters of a second since
 * 2025, which fit in 32 bits until 2059. A node waits until the clock has reached its number.
 * If the clock has been set back, the number still rises as long as the disk lasts.
 *
 * The *place* is a hash of that file's own inode number and time of birth, which no copy of
 * the file shares. A directory with another place is a copy, and stays one until the cluster
 * has accepted its start (belong.h). By then, the node's record says that it is refilling.
 */
#ifndef CONCLAVE_UV_START_H
#define CONCLAVE_UV_START_H

#include <stddef.h>
#include <stdint.h>

struct config;

struct conclave_start {
    uint64_t incarnation;
    bool is_copy;
};

/* Each function returns 0, or a code of folder.h with a message in error. */

/* Does the work of --init: notes that a directory is empty on purpose (conclave_refill.h).
 * Refuses one whose node has all its data. */
[[nodiscard("the directory may have data")]]
int conclave_initialize(int folder_fd, const struct config *config, int node,
                        char *error, size_t error_bytes);

/* Identifies a new start, and records it durably. Called before folder_count_start.
 * It blocks for up to a quarter of a second. */
[[nodiscard("the incarnation may repeat")]]
int conclave_begin_start(int folder_fd, int64_t wall_offset_ms,
                         struct conclave_start *start, char *error,
                         size_t error_bytes);

/* Records that the directory is no longer a copy. */
[[nodiscard("the write may fail")]]
int conclave_record_place(int folder_fd, uint64_t incarnation, char *error,
                          size_t error_bytes);

#endif
