/*
 * manifest.h - tells a complete copy of a data directory from an incomplete one.
 *
 * A node that shuts down cleanly lists its files in .manifest, so the check does not
 * depend on the names and formats that lab 4's code uses:
 *
 *     INCARNATION                  the start after which the list was written
 *     [+]SIZE CHECKSUM NAME        a line for each file; +: the node has used it
 *     end
 */
#ifndef CONCLAVE_UV_MANIFEST_H
#define CONCLAVE_UV_MANIFEST_H

#include <stddef.h>

enum manifest_verdict {
    MANIFEST_COMPLETE,   /* every listed file is as the node left it */
    MANIFEST_INCOMPLETE, /* one is missing or differs */
    MANIFEST_UNKNOWN,    /* there is no current list */
};

/* Lists the directory's files, which must not change any more. If that fails, there
 * is no list. */
void manifest_write(int folder_fd);

/* Like manifest_write, and marks the files that the node has read or written. */
struct host_disk;
void manifest_write_used(int folder_fd, struct host_disk *disk);

/* Must be called before the files change again. */
void manifest_remove(int folder_fd);

/* Compares the files with the list. reason explains MANIFEST_INCOMPLETE. */
enum manifest_verdict manifest_check(int folder_fd, char *reason,
                                     size_t reason_bytes);

/* The check of a node that starts. It ignores an operator's files, such as a pid
 * file, the output and the configuration. Returns 0, or -1 and a message. */
int manifest_admit(int folder_fd, const char *config_path, char *error,
                   size_t error_bytes);

#endif
