/*
 * manifest.c - see manifest.h.
 */
#define _GNU_SOURCE

#include "manifest.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "conclave_advice.h"
#include "disk_names.h"
#include "folder.h"
#include "wire.h"

#define MANIFEST    ".manifest"
#define LAST_LINE   "end\n"
#define BLOCK_BYTES (64u << 10)
#define LINE_BYTES  320 /* two numbers and the longest name */

struct summary {
    uint64_t size_bytes;
    uint64_t checksum;
};

static FILE *open_file(int folder_fd, const char *name, int flags)
{
    int fd = openat(folder_fd, name, flags | O_CLOEXEC, FOLDER_FILE_MODE);
    FILE *file = fd < 0 ? NULL : fdopen(fd, flags == O_RDONLY ? "r" : "w");

    if (fd >= 0 && !file)
        close(fd);
    return file;
}

/* Reads a whole file. On failure, errno says why. */
static bool summarize(int folder_fd, const char *name, struct summary *summary)
{
    static uint8_t block[BLOCK_BYTES];
    FILE *file = open_file(folder_fd, name, O_RDONLY);
    size_t len;

    if (!file)
        return false;
    *summary = (struct summary){0};
    while ((len = fread(block, 1, sizeof block, file)) > 0) {
        summary->size_bytes += len;
        summary->checksum = bytes_hash(summary->checksum, bytes_of(block, len));
    }
    bool is_read = !ferror(file);
    fclose(file);
    return is_read;
}

static bool list_files(int folder_fd, struct host_disk *disk, FILE *manifest)
{
    int fd = openat(folder_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *directory = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *entry;
    struct summary summary;
    struct stat facts;
    bool is_listed = directory != NULL;

    while (is_listed && (entry = readdir(directory)) != NULL) {
        const char *name = entry->d_name;
        if (name[0] == '.' || (fstatat(folder_fd, name, &facts, 0) == 0 &&
                               !S_ISREG(facts.st_mode)))
            continue;
        const struct disk_file *file = disk ? disk_find(disk, name) : NULL;
        if (file && file->is_used)
            fputc('+', manifest);
        is_listed = summarize(folder_fd, name, &summary) &&
                    fprintf(manifest, "%" PRIu64 " %" PRIx64 " %s\n",
                            summary.size_bytes, summary.checksum, name) > 0;
    }
    if (directory)
        closedir(directory);
    return is_listed;
}

/* The list needs no sync: one that lacks its last line proves nothing. */
void manifest_write_used(int folder_fd, struct host_disk *disk)
{
    FILE *manifest = open_file(folder_fd, MANIFEST,
                               O_WRONLY | O_CREAT | O_TRUNC);

    if (!manifest)
        return;
    fprintf(manifest, "%" PRIu64 "\n", folder_incarnation(folder_fd));
    if (list_files(folder_fd, disk, manifest))
        fputs(LAST_LINE, manifest);
    fclose(manifest);
}

void manifest_write(int folder_fd)
{
    manifest_write_used(folder_fd, NULL);
}

void manifest_remove(int folder_fd)
{
    (void)unlinkat(folder_fd, MANIFEST, 0);
}

/* Whether a listed file holds the node's data. The lists of older kits and of a
 * restore have no marks, so the reference solution's names always count. */
static bool is_data(const char *line, const char *name)
{
    int len = 0;

    sscanf(name, "wal.%*[0-9a-f]%n", &len);
    return line[0] == '+' || name[len] == 0 || strcmp(name, "snapshot") == 0;
}

/* Whether a file is the program or its output. */
static bool is_operators(int folder_fd, const char *name)
{
    const char *paths[] = {"/proc/self/exe", "/dev/stdout", "/dev/stderr",
                           NULL};
    struct stat file, other;

    if (fstatat(folder_fd, name, &file, 0) != 0)
        return false;
    for (int i = 0; paths[i]; i++)
        if (stat(paths[i], &other) == 0 && other.st_dev == file.st_dev &&
            other.st_ino == file.st_ino)
            return true;
    return false;
}

/* Checks the file that one line names. */
static enum manifest_verdict check_file(int folder_fd, const char *line,
                                        bool is_start, char *reason,
                                        size_t reason_bytes)
{
    struct summary listed, found;
    char name[256], end;

    if (sscanf(line, "%" SCNu64 " %" SCNx64 " %255[^/\n]%c", &listed.size_bytes,
               &listed.checksum, name, &end) != 4 ||
        end != '\n')
        return MANIFEST_UNKNOWN;
    if ((is_start && !is_data(line, name)) || is_operators(folder_fd, name))
        return MANIFEST_COMPLETE;
    if (!summarize(folder_fd, name, &found))
        snprintf(reason, reason_bytes, "cannot read %.64s: %s", name,
                 strerror(errno));
    else if (found.size_bytes != listed.size_bytes)
        snprintf(reason, reason_bytes,
                 "%.64s has %" PRIu64 " bytes instead of %" PRIu64, name,
                 found.size_bytes, listed.size_bytes);
    else if (found.checksum != listed.checksum)
        snprintf(reason, reason_bytes,
                 "%.64s differs from the file that the node left", name);
    else
        return MANIFEST_COMPLETE;
    return MANIFEST_INCOMPLETE;
}

static enum manifest_verdict check_lines(int folder_fd, FILE *manifest,
                                         bool is_start, char *reason,
                                         size_t reason_bytes)
{
    char line[LINE_BYTES];
    uint64_t incarnation;

    /* A kit before 1.5 may have run here since, and does not remove the list. */
    if (!fgets(line, sizeof line, manifest) ||
        sscanf(line, "%" SCNu64, &incarnation) != 1 ||
        incarnation < folder_incarnation(folder_fd))
        return MANIFEST_UNKNOWN;
    while (fgets(line, sizeof line, manifest)) {
        if (strcmp(line, LAST_LINE) == 0)
            return MANIFEST_COMPLETE;
        enum manifest_verdict verdict = check_file(folder_fd, line, is_start,
                                                   reason, reason_bytes);
        if (verdict != MANIFEST_COMPLETE)
            return verdict;
    }
    return MANIFEST_UNKNOWN;
}

static enum manifest_verdict check(int folder_fd, bool is_start, char *reason,
                                   size_t reason_bytes)
{
    FILE *manifest = open_file(folder_fd, MANIFEST, O_RDONLY);

    if (!manifest)
        return MANIFEST_UNKNOWN;
    enum manifest_verdict verdict = check_lines(folder_fd, manifest, is_start,
                                                reason, reason_bytes);
    fclose(manifest);
    return verdict;
}

enum manifest_verdict manifest_check(int folder_fd, char *reason,
                                     size_t reason_bytes)
{
    return check(folder_fd, false, reason, reason_bytes);
}

int manifest_admit(int folder_fd, const char *config_path, char *error,
                   size_t error_bytes)
{
    char reason[LINE_BYTES];

    if (check(folder_fd, true, reason, sizeof reason) != MANIFEST_INCOMPLETE)
        return 0;
    snprintf(
        error, error_bytes,
        "the data directory is incomplete or damaged: %s. Copy it again if "
        "you can. If no other node has the data, use --restore with "
        "--allow-incomplete. " CONCLAVE_DIRECTORY_ADVICE,
        reason);
    return -1;
}
