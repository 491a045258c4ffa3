/*
 * watchdog.c - see watchdog.h.
 */
#define _GNU_SOURCE

#include "watchdog.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "report.h"

#define CPU_LIMIT_S    (3 * REPORT_LIMIT_S) /* then it cannot tell of itself */
#define ASLEEP_LOOKS   300 /* so often asleep in a row, it will not wake */
#define UPCALLS_A_LOOK 256 /* at its memory, if it always answers soon */

#define TEXT_OF(number) #number
#define TEXT(number)    TEXT_OF(number)

static double cpu_seconds(pid_t pid)
{
    struct timespec used;
    clockid_t clock;

    if (clock_getcpuclockid(pid, &clock) != 0 ||
        clock_gettime(clock, &used) != 0)
        return 0;
    return (double)used.tv_sec + (double)used.tv_nsec / 1e9;
}

/* Pages that it really has; 0: unknown. */
static size_t pages_of(const struct watchdog *watchdog)
{
    char text[128];
    ssize_t len = watchdog->memory_fd < 0
                      ? 0
                      : pread(watchdog->memory_fd, text, sizeof(text) - 1, 0);
    char *second;

    if (len <= 0)
        return 0;
    text[len] = '\0';
    second = strchr(text, ' ');
    return second != NULL ? strtoull(second, NULL, 10) : 0;
}

/* Whether it waits for something or has been stopped: it does not run, and
 * does not want to. */
static bool is_asleep(pid_t pid)
{
    char path[64];
    char text[256];
    const char *state;
    FILE *file;

    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    file = fopen(path, "re");
    if (file == NULL)
        return false;
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    fclose(file);
    state = strrchr(text, ')');
    return state != NULL && (state[2] == 'S' || state[2] == 'T');
}

void watchdog_begin(struct watchdog *watchdog, pid_t pid)
{
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/statm", (int)pid);
    *watchdog = (struct watchdog){
        .pid = pid,
        .memory_fd = open(path, O_RDONLY | O_CLOEXEC),
        .began_s = -1,
    };
    watchdog->first_pages = pages_of(watchdog);
}

void watchdog_end(struct watchdog *watchdog)
{
    if (watchdog->memory_fd >= 0)
        close(watchdog->memory_fd);
    watchdog->memory_fd = -1;
}

static const char *look_at_memory(struct watchdog *watchdog)
{
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    size_t most = ((size_t)WATCHDOG_MEMORY_MB << 20) / page_bytes;

    watchdog->upcalls = 0;
    if (pages_of(watchdog) <= watchdog->first_pages + most)
        return NULL;
    return "asked for more than " TEXT(WATCHDOG_MEMORY_MB) " MB of memory";
}

const char *watchdog_upcall(struct watchdog *watchdog)
{
    watchdog->began_s = -1;
    watchdog->asleep = 0;
    return ++watchdog->upcalls < UPCALLS_A_LOOK ? NULL
                                                : look_at_memory(watchdog);
}

const char *watchdog_look(struct watchdog *watchdog)
{
    double now_s = cpu_seconds(watchdog->pid);

    if (watchdog->began_s < 0)
        watchdog->began_s = watchdog->seen_s = now_s;
    watchdog->is_looping = now_s - watchdog->began_s > CPU_LIMIT_S;
    if (watchdog->is_looping)
        return "endless loop: it has run for 15 s without waiting";
    if (now_s > watchdog->seen_s || !is_asleep(watchdog->pid))
        watchdog->asleep = 0;
    else
        watchdog->asleep++;
    watchdog->seen_s = now_s;
    if (watchdog->asleep >= ASLEEP_LOOKS)
        return "slept in the middle of an upcall, and did not wake";
    return look_at_memory(watchdog);
}
