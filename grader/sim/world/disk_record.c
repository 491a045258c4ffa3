/*
 * disk_record.c - see disk_record.h.
 */
#include "disk_record.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "../../../handout/runtime/outcome.h"
#include "../../net/alloc.h"
#include "disk_file.h"

/* A file name as one word of a line. */
struct word {
    char text[MAX_DISK_PATH_BYTES];
};

static struct word word_of(const char *name)
{
    struct word word = {"/"};

    if (!files_is_name(name))
        return word;
    for (size_t i = 0; name[i] != '\0'; i++)
        word.text[i] = name[i] > ' ' && name[i] < 127 ? name[i] : '?';
    return word;
}

[[gnu::format(printf, 2, 3)]]
static void record(const struct disk *disk, const char *format, ...)
{
    char line[DISK_RECORD_MAX_LINE];
    va_list args;

    if (disk->record == NULL)
        return;
    va_start(args, format);
    vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    disk->record(disk->record_arg, line);
}

void disk_record_start(struct disk *disk,
                       void (*fn)(void *arg, const char *line), void *arg)
{
    disk->record = fn;
    disk->record_arg = arg;
}

/* Keeps a data line for disk_record_data, unless the limit has been reached. */
static void keep_data(struct disk *disk, const uint8_t *bytes, size_t len)
{
    static const char digits[] = "0123456789abcdef";
    static const char prefix[] = "data ";
    static const uint8_t zeros[256];

    if (disk->data_bytes > DISK_RECORD_MAX_DATA_BYTES)
        return;
    while (len >= sizeof(zeros) &&
           memcmp(bytes + len - sizeof(zeros), zeros, sizeof(zeros)) == 0)
        len -= sizeof(zeros);
    while (len > 0 && bytes[len - 1] == 0)
        len--;
    disk->data_bytes += len;
    if (disk->data_bytes > DISK_RECORD_MAX_DATA_BYTES)
        return;

    size_t start = disk->unreported_len;

    disk->unreported_len += sizeof(prefix) + 2 * len;
    ALLOC_GROW(disk->unreported, disk->unreported_len,
               disk->unreported_capacity);
    char *at = strcpy(disk->unreported + start, prefix) + strlen(prefix);

    for (size_t i = 0; i < len; i++) {
        *at++ = digits[bytes[i] >> 4];
        *at++ = digits[bytes[i] & 15];
    }
    *at = '\0';
}

void disk_record_data(struct disk *disk)
{
    for (size_t at = 0; at < disk->unreported_len && disk->record != NULL;
         at += strlen(disk->unreported + at) + 1)
        disk->record(disk->record_arg, disk->unreported + at);
    disk->unreported_len = 0;
}

void disk_record_replaced(struct disk *disk, const char *name)
{
    const struct file *file = files_durable(disk, name);

    disk->original = NULL;
    if (disk->record == NULL)
        return;
    if (file == NULL) {
        record(disk, "drop %s", word_of(name).text);
        return;
    }
    record(disk, "put %s %zu", word_of(name).text, file->durable.len);
    if (file->durable.len > 0)
        keep_data(disk, file->durable.bytes, file->durable.len);
}

void disk_record_copy(struct disk *copy, const struct disk *original)
{
    copy->original = original;
}

void disk_record_recovered(struct disk *disk, const struct stored *stored)
{
    bool is_copy = disk->original != NULL;

    record(is_copy ? disk->original : disk, "recovered %s %" PRIu64 " %" PRIu64,
           is_copy ? "copy" : "node", stored->last_index, stored->last_term);
    disk->original = NULL;
}

static const char *kind_name(enum disk_kind kind)
{
    switch (kind) {
    case DISK_APPEND:
    case DISK_WRITE:
        return "write";
    case DISK_READ:
        return "read";
    case DISK_SIZE:
        return "stat";
    case DISK_SYNC:
    case DISK_SYNC_DIR:
        return "sync";
    case DISK_TRUNCATE:
        return "truncate";
    case DISK_RENAME:
        return "rename";
    case DISK_REMOVE:
        return "remove";
    case DISK_LIST:
        return "list";
    case DISK_ROOM:
        return "statfs";
    }
    return "operation";
}

/* An operation makes one change; a write to a new file creates it first. */
static void record_changes(struct disk *disk, const struct disk_op *op,
                           const struct disk_work *work, uint64_t before)
{
    bool is_write = op->kind == DISK_APPEND || op->kind == DISK_WRITE;
    bool is_in_file = is_write || op->kind == DISK_TRUNCATE;
    size_t len = is_write ? op->len : 0;
    uint64_t number = before + 1;

    if (is_write && (len == 0 || number < disk->changes))
        record(disk, "change %" PRIu64 " 0 create %s / 0 0", number++,
               word_of(op->path).text);
    if (number <= disk->changes)
        record(disk, "change %" PRIu64 " %" PRIu64 " %s %s %s %" PRIu64 " %zu",
               number, is_in_file ? files_find(disk, op->path)->number : 0,
               kind_name(op->kind), word_of(op->path).text,
               word_of(op->kind == DISK_RENAME ? op->to : NULL).text,
               op->kind == DISK_APPEND ? work->size - len : op->offset, len);
    if (number <= disk->changes && len > 0)
        keep_data(disk, op->data, len);
}

void disk_record_issued(struct disk *disk, const struct disk_op *op,
                        const struct disk_work *work, uint64_t before)
{
    if (disk->record == NULL)
        return;
    if (disk->counts.operations > DISK_RECORD_MAX_OPERATIONS) {
        record(disk, "overflow");
        disk->record = NULL;
        return;
    }
    if (work->is_sync)
        record(disk, "sync %" PRIu64 " %" PRIu64 " %" PRIu64 " %s", work->token,
               work->file, work->covers,
               word_of(work->file != 0 ? op->path : NULL).text);
    else if (work->outcome == DISK_FULL ||
             (work->outcome == DISK_ERROR && work->will_fail))
        record(disk, "error %s %s %s", kind_name(op->kind),
               word_of(op->path).text,
               work->outcome == DISK_FULL ? "full" : "injected");
    else if (work->outcome == DISK_NOT_FOUND || work->outcome == DISK_BAD_RANGE)
        record(disk, "refused %s %s DISK_%s", kind_name(op->kind),
               word_of(op->path).text,
               work->outcome == DISK_NOT_FOUND ? "NOT_FOUND" : "BAD_RANGE");
    else if (disk->changes > before)
        record_changes(disk, op, work, before);
}

void disk_record_synced(const struct disk *disk, const struct disk_work *work)
{
    record(disk, "synced %" PRIu64 " %s", work->token,
           work->outcome == OK          ? "ok"
           : work->outcome == DISK_FULL ? "full"
                                        : "failed");
}

void disk_record_crash(const struct disk *disk, bool is_power_failure)
{
    record(disk, "crash %s", is_power_failure ? "power" : "process");
}

void disk_record_lost(const struct disk *disk, uint64_t number,
                      size_t kept_bytes)
{
    record(disk, "lost %" PRIu64 " %zu", number, kept_bytes);
}

void disk_record_unsynced(const struct disk *disk)
{
    for (const struct file *file = disk->files; file != NULL; file = file->next)
        for (const struct change *at = file->changes; at != NULL; at = at->next)
            record(disk, "unsynced %" PRIu64, at->number);
    for (const struct step *at = disk->steps; at != NULL; at = at->next)
        record(disk, "unsynced %" PRIu64, at->number);
}
