/*
 * conclave_writer.h - rewrites the host's own files (folder.h) while the node serves.
 *
 * These files change around elections, when the node must send and answer heartbeats. They
 * are therefore replaced in libuv's pool, one at a time, each with its latest contents.
 *
 * The invariant: a crash leaves some version of each file, and never an older one after a
 * newer one. Most versions only add knowledge, so an older one is still true. If the log
 * could make the older version false, the new one is written *first*: the node's later
 * syncs wait for it, but the event loop does not.
 *
 * A write keeps the loop alive, so a clean shutdown finishes all of them. If the sync of the
 * directory fails, the node exits. Any other failure is logged.
 */
#ifndef CONCLAVE_UV_WRITER_H
#define CONCLAVE_UV_WRITER_H

#include <stddef.h>

struct host;

/* Files that wait together are written in this order. */
enum conclave_host_file {
    CONCLAVE_FILE_SETTINGS, /* from host->config */
    CONCLAVE_FILE_HISTORY,  /* from conclave_set_history */
    CONCLAVE_FILE_STARTS,   /* records that this start was accepted */
    CONCLAVE_FILE_PLACE,    /* records that the directory is no longer a copy */
    CONCLAVE_FILE_VOTERS,   /* from host->notes */
    CONCLAVE_HOST_FILES
};

/* Called once, when the data directory is open. Returns 0, or -1 with a message in error. */
int conclave_writer_start(struct host *host, char *error, size_t error_bytes);

/* Copies the contents for the next write of .history. */
void conclave_set_history(const void *data, size_t len);

/* Has a file written in the background. */
void conclave_write_later(struct host *host, enum conclave_host_file file);

/* The same, and no sync of the node's files starts until that write has ended. */
void conclave_write_first(struct host *host, enum conclave_host_file file);

#endif
