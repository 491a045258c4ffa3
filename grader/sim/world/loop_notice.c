/*
 * loop_notice.c - see loop_notice.h.
 */
#define _GNU_SOURCE

#include "loop_notice.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "inside.h"
#include "places.h"

static int pipe_fd = -1;
static volatile sig_atomic_t was_sent; /* in this upcall */

void loop_notice_init(void)
{
    const char *number = getenv("CONCLAVE_LOOP_FD");

    pipe_fd = number != NULL ? atoi(number) : -1;
}

bool loop_notice_is_wanted(void)
{
    return pipe_fd >= 0;
}

void loop_notice_send(const struct host *host, void *const *frames, int count)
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

void loop_notice_withdraw(void)
{
    if (!was_sent)
        return;
    was_sent = false;
    dprintf(pipe_fd, "%d\n", (int)getpid());
}
