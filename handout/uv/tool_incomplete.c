/*
 * tool_incomplete.c - recognizes an unfinished copy of a data directory; see tool.h.
 *
 * Recovery finds missing files at the start or in the middle of a log. A missing end
 * looks like a shorter log, except for this: a node creates its next log file in
 * advance, so a whole copy ends with a file of full length that has no batch yet.
 * Only a node that was killed while it created that file, or had no space for it,
 * leaves the same picture as an unfinished copy.
 *
 * Logs in another format than that of docs/protocol.md are not examined.
 */
#define _GNU_SOURCE

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tool.h"

#define BATCH_MAGIC    "CWL1"
#define SEGMENT_OFFSET 16 /* of the file's number in a batch */
#define NAME_BYTES     32

struct log_file {
    char name[NAME_BYTES];
    bool exists;
    bool has_batch; /* it starts with a batch that bears the file's number */
    off_t size_bytes;
};

/* The highest number of a log file, or 0. */
static uint64_t last_number(const char *path)
{
    DIR *directory = opendir(path);
    const struct dirent *entry;
    uint64_t last = 0, number;
    char rest;

    if (!directory)
        tool_fail("cannot read %s: %s", path, strerror(errno));
    while ((entry = readdir(directory)) != NULL)
        if (sscanf(entry->d_name, "wal.%" SCNu64 "%c", &number, &rest) == 1 &&
            number > last)
            last = number;
    closedir(directory);
    return last;
}

static struct log_file examine(const char *directory, uint64_t number)
{
    struct log_file file = {0};
    char path[TOOL_PATH_BYTES];
    uint8_t start[SEGMENT_OFFSET + 8] = {0};
    struct stat facts;

    snprintf(file.name, sizeof file.name, "wal.%08" PRIu64, number);
    int fd = open(tool_join(path, directory, file.name), O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return file;
    if (fd < 0 || fstat(fd, &facts) != 0 || read(fd, start, sizeof start) < 0)
        tool_fail("cannot read %s: %s", path, strerror(errno));
    close(fd);

    struct wire_in in = wire_in(bytes_of(start + SEGMENT_OFFSET, 8));
    file.exists = true;
    file.size_bytes = facts.st_size;
    file.has_batch = memcmp(start, BATCH_MAGIC, strlen(BATCH_MAGIC)) == 0 &&
                     get_u64(&in) == number;
    return file;
}

/* A file may be longer than the others, for a large batch, but never shorter. */
static bool is_cut_short(const struct log_file *file,
                         const struct log_file *other, uint32_t segment_bytes)
{
    return file->size_bytes < other->size_bytes &&
           file->size_bytes < (off_t)segment_bytes;
}

bool tool_copy_is_incomplete(const char *directory, uint32_t segment_bytes,
                             char reason[TOOL_REASON_BYTES])
{
    char path[TOOL_PATH_BYTES];
    uint64_t number = last_number(directory);

    if (number == 0) {
        snprintf(reason, TOOL_REASON_BYTES,
                 "it has a snapshot but no log files");
        return access(tool_join(path, directory, "snapshot"), F_OK) == 0;
    }
    struct log_file last = examine(directory, number);
    struct log_file before = examine(directory, number - 1);

    if (last.has_batch) {
        snprintf(reason, TOOL_REASON_BYTES,
                 "the log files after %s are missing", last.name);
        return true;
    }
    if (last.size_bytes == 0 ||
        (before.has_batch && is_cut_short(&last, &before, segment_bytes))) {
        snprintf(reason, TOOL_REASON_BYTES, "%s is too short", last.name);
        return true;
    }
    snprintf(reason, TOOL_REASON_BYTES, "%s is too short", before.name);
    return before.has_batch && is_cut_short(&before, &last, segment_bytes);
}
