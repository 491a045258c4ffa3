/*
 * conclave_writer.c - see conclave_writer.h.
 */
#define _GNU_SOURCE

#include "conclave_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "trace.h"
#include "uv_host.h"

enum urgency { NOT_DUE, LATER, FIRST };

static const char *const names[CONCLAVE_HOST_FILES] = {
    [CONCLAVE_FILE_SETTINGS] = ".settings",
    [CONCLAVE_FILE_HISTORY] = ".history",
    [CONCLAVE_FILE_STARTS] = ".incarnation",
    [CONCLAVE_FILE_PLACE] = ".start",
    [CONCLAVE_FILE_VOTERS] = ".voters"};

static enum urgency waiting[CONCLAVE_HOST_FILES];
static struct buf latest_history;

/* Linux reports a failed sync once per open file. With the descriptor of disk.c, this
 * module could consume an error that a sync of the log's names must see. */
static int directory_fd;

/* The write in flight. It has copies of what the loop may change meanwhile. */
static struct {
    uv_work_t work;
    bool is_running;
    enum conclave_host_file file;
    struct buf history;
    struct folder_notes notes;
    int code; /* of the function of folder.h */
    char error[MAX_SENTENCE];
} job;

static void start_next(struct host *host);

/* ---- In the pool --------------------------------------------------------- */

static int write_history(void)
{
    int code = conclave_sync_history(directory_fd, job.history.data,
                                     job.history.len, job.error,
                                     sizeof job.error);

    if (code == -1) /* A full disk may still allow a write in place. */
        folder_write_history(directory_fd, job.history.data, job.history.len);
    return code;
}

static void run_write(uv_work_t *work)
{
    const struct host *host = work->data;

    if (job.file == CONCLAVE_FILE_SETTINGS)
        job.code = folder_record_settings(directory_fd, &host->config,
                                          host->self->id, job.error,
                                          sizeof job.error);
    else if (job.file == CONCLAVE_FILE_HISTORY)
        job.code = write_history();
    else if (job.file == CONCLAVE_FILE_STARTS)
        job.code = conclave_write_starts(directory_fd, host->start_count,
                                         host->unaccepted_starts, job.error,
                                         sizeof job.error);
    else if (job.file == CONCLAVE_FILE_PLACE)
        job.code = conclave_record_place(directory_fd, host->start.incarnation,
                                         job.error, sizeof job.error);
    else
        job.code = folder_note_voters(directory_fd, &job.notes, job.error,
                                      sizeof job.error);
}

/* ---- In the loop --------------------------------------------------------- */

static void on_written(uv_work_t *work, int status)
{
    if (job.code == CONCLAVE_DIRECTORY_UNSYNCED)
        trace_fatal("%s", job.error);
    if (job.code != 0) {
        trace_say("host", "%s is not synced: %s", names[job.file], job.error);
        trace_flush();
    }
    job.is_running = false;
    start_next(work->data);
}

/* Starts the most urgent write. There must be none in flight. */
static void start_next(struct host *host)
{
    enum conclave_host_file next = 0;

    for (int file = 0; file < CONCLAVE_HOST_FILES; file++)
        if (waiting[file] > waiting[next])
            next = (enum conclave_host_file)file;
    if (waiting[next] != FIRST)
        conclave_release_syncs(&host->disk);
    if (waiting[next] == NOT_DUE)
        return;
    job.file = next;
    job.is_running = true;
    waiting[next] = NOT_DUE;
    job.notes = host->notes;
    buf_clear(&job.history);
    put_bytes(&job.history, buf_span(&latest_history));
    job.work.data = host;
    uv_queue_work(host->loop, &job.work, run_write, on_written);
}

static void request_write(struct host *host, enum conclave_host_file file,
                          enum urgency urgency)
{
    if (waiting[file] < urgency)
        waiting[file] = urgency;
    if (!job.is_running)
        start_next(host);
}

void conclave_write_later(struct host *host, enum conclave_host_file file)
{
    request_write(host, file, LATER);
}

void conclave_write_first(struct host *host, enum conclave_host_file file)
{
    conclave_hold_syncs(&host->disk);
    request_write(host, file, FIRST);
}

void conclave_set_history(const void *data, size_t len)
{
    buf_clear(&latest_history);
    put_bytes(&latest_history, bytes_of(data, len));
}

int conclave_writer_start(struct host *host, char *error, size_t error_bytes)
{
    directory_fd = openat(host->folder_fd, ".",
                          O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory_fd >= 0)
        return 0;
    snprintf(error, error_bytes, "cannot open the data directory: %s",
             strerror(errno));
    return -1;
}
