/*
 * faulty_disk.c - a library for LD_PRELOAD that disturbs a serving node's disk.
 *
 * Each fault lasts while a file exists whose name is $FAULT_PREFIX and one of these words:
 *
 *     slow        every sync takes 20 ms longer
 *     stall       the sync of a host's own file does not end
 *     directory   the sync of the directory fails
 *     quota       a write of a host's own file is short, and the next one fails
 *
 * The library reports a stall, and any sync in the event loop, on standard error.
 */
#define _GNU_SOURCE

#include <errno.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static atomic_bool is_serving;

int puts(const char *line)
{
    if (strcmp(line, "ready") == 0)
        is_serving = true;
    return fputs(line, stdout) < 0 ? EOF : putchar('\n');
}

static bool has_fault(const char *word)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s%s", getenv("FAULT_PREFIX"), word);
    return is_serving && access(path, F_OK) == 0;
}

static bool is_hosts_file(int fd)
{
    char link[64], path[PATH_MAX] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/.new");
}

/* Avoids the stream stderr, which the event loop replaces during each upcall
 * (print_capture.h). A line that a pool thread writes to it can be lost. */
static void report(const char *line)
{
    dprintf(STDERR_FILENO, "%s\n", line);
}

static int disturb_sync(long call, int fd)
{
    struct stat file;

    if (is_serving && syscall(SYS_gettid) == getpid())
        report("a sync runs in the event loop");
    if (has_fault("slow"))
        usleep(20000);
    if (has_fault("stall") && is_hosts_file(fd)) {
        report("a sync stalls");
        while (has_fault("stall"))
            usleep(10000);
    }
    if (has_fault("directory") && fstat(fd, &file) == 0 &&
        S_ISDIR(file.st_mode)) {
        errno = EIO;
        return -1;
    }
    return (int)syscall(call, fd);
}

int fsync(int fd)
{
    return disturb_sync(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return disturb_sync(SYS_fdatasync, fd);
}

ssize_t write(int fd, const void *data, size_t len)
{
    if (!has_fault("quota") || !is_hosts_file(fd))
        return syscall(SYS_write, fd, data, len);
    if (lseek(fd, 0, SEEK_CUR) == 0)
        return syscall(SYS_write, fd, data, 1);
    errno = EDQUOT;
    return -1;
}
