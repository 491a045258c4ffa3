/*
 * long_upcall.c - see long_upcall.h.
 */
#define _GNU_SOURCE

#include "long_upcall.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "inside.h"
#include "places.h"

static int pipe_fd = -1;
static bool takes_turns;
static volatile sig_atomic_t was_sent;     /* a notice, in this upcall */
static volatile sig_atomic_t lock_fd = -1; /* of NODE.so, during our turn */

void long_upcall_init(void)
{
    const char *number = getenv("CONCLAVE_LOOP_FD");

    pipe_fd = number != NULL ? atoi(number) : -1;
    takes_turns = getenv("CONCLAVE_LOOP_TURNS") != NULL;
}

bool long_upcall_wants_notices(void)
{
    return pipe_fd >= 0;
}

void long_upcall_notify(const struct host *host, void *const *frames, int count)
{
    char offsets[PLACES_MAX_MARKER_BYTES] = "";
    char line[PIPE_BUF]; /* A write of this size is atomic. */
    int saved_errno = errno;
    int len = 0;

    for (int i = 0; i < count && i < PLACES_MAX_FRAMES; i++) {
        unsigned long long offset = image_offset(host->image, frames[i]);

        if (offset != 0)
            len += snprintf(offsets + len, sizeof(offsets) - (size_t)len,
                            "%s%llx", len > 0 ? "," : "", offset);
    }
    len = snprintf(line, sizeof(line), "%d %d %s %s\n", (int)getpid(), host->id,
                   offsets, host->code->path);
    if (len < (int)sizeof(line) && write(pipe_fd, line, (size_t)len) == len)
        was_sent = true;
    errno = saved_errno;
}

void long_upcall_take_turn(const struct host *host)
{
    int saved_errno = errno;

    if (takes_turns && lock_fd < 0) {
        lock_fd = open(host->code->path, O_RDONLY | O_CLOEXEC);
        flock(lock_fd, LOCK_EX); /* If this fails, the node just runs on. */
    }
    errno = saved_errno;
}

void long_upcall_end(void)
{
    if (was_sent) {
        was_sent = false;
        dprintf(pipe_fd, "%d\n", (int)getpid());
    }
    if (lock_fd >= 0) {
        close(lock_fd);
        lock_fd = -1;
    }
}
