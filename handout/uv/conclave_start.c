/*
 * conclave_start.c - see conclave_start.h.
 */
#define _GNU_SOURCE

#include "conclave_start.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "conclave_note.h"
#include "config.h"
#include "folder.h"
#include "host.h"
#include "node.h"

constexpr char START_FILE[] = ".start";
constexpr int64_t EPOCH_MS = 1'735'689'600'000; /* 2025-01-01 UTC */
constexpr int64_t TICK_MS = 250;
constexpr uint64_t NO_PLACE = 0;

/* Leaves room for this many starts after the clock's range has ended. */
constexpr int64_t LAST_TICK = UINT32_MAX - 1'000'000;

/* ---- Founding ------------------------------------------------------------ */

/* A node that has only waited has created files too, and an operator may keep others here. */
static bool has_used_data(int folder_fd)
{
    uint64_t starts = folder_incarnation(folder_fd);
    bool is_restored = starts == 0 &&
                       faccessat(folder_fd, ".manifest", F_OK, 0) == 0;

    return conclave_holds_files(folder_fd) &&
           (is_restored || starts > conclave_unaccepted_starts(folder_fd));
}

int conclave_initialize(int folder_fd, const struct config *config, int node,
                        char *error, size_t error_bytes)
{
    uint8_t old[CONCLAVE_MAX_NOTE_BYTES];
    struct bytes record = bytes_of(
        old, folder_read_history(folder_fd, old, sizeof old));
    bool is_repeated = conclave_take_line(&record, CONCLAVE_INIT_LINE);
    struct buf note = {};

    if (has_used_data(folder_fd) && !is_repeated &&
        !conclave_record_is_refilling(record)) {
        snprintf(error, error_bytes,
                 "the data directory already has data, and --init is only for "
                 "one without; start this node without --init");
        return -1;
    }
    if (folder_claim(folder_fd, config->cluster, node, error, error_bytes) != 0)
        return -1;
    if (!config->pre_vote || !conclave_is_store()) /* It needs no --init. */
        return 0;
    put_bytes(&note, bytes_text(CONCLAVE_INIT_LINE));
    put_bytes(&note, record);
    int code = conclave_sync_history(folder_fd, note.data, note.len, error,
                                     error_bytes);
    buf_free(&note);
    return code;
}

/* ---- The place ----------------------------------------------------------- */

/* Some file systems report no time of birth. */
static uint64_t place_of(int folder_fd, const char *name)
{
    struct statx file = {};

    (void)statx(folder_fd, name, 0, STATX_INO | STATX_BTIME, &file);
    uint64_t facts[] = {file.stx_ino, (uint64_t)file.stx_btime.tv_sec,
                        file.stx_btime.tv_nsec};
    return bytes_hash(0, bytes_of(facts, sizeof facts));
}

static int write_start(int folder_fd, uint64_t incarnation, uint64_t place,
                       char *error, size_t error_bytes)
{
    char line[CONCLAVE_LINE_BYTES];

    snprintf(line, sizeof line, "%" PRIu64 " %" PRIx64 "\n", incarnation,
             place);
    return conclave_write_line(folder_fd, START_FILE, line, error, error_bytes);
}

int conclave_record_place(int folder_fd, uint64_t incarnation, char *error,
                          size_t error_bytes)
{
    /* The write below renames this file, and reports why it cannot be created. */
    int fd = openat(folder_fd, CONCLAVE_NEW_FILE,
                    O_WRONLY | O_CREAT | O_CLOEXEC, FOLDER_FILE_MODE);

    if (fd >= 0)
        close(fd);
    return write_start(folder_fd, incarnation,
                       place_of(folder_fd, CONCLAVE_NEW_FILE), error,
                       error_bytes);
}

/* ---- The incarnation ----------------------------------------------------- */

[[gnu::weak]]
bool conclave_counts_from_one(void)
{
    return false;
}

static int64_t ms_since_epoch(int64_t wall_offset_ms)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1'000'000 +
           wall_offset_ms - EPOCH_MS;
}

/* A forgotten start may have used the current tick. Returns 0 if only the clock could rule
 * out a repetition, and it is wrong. */
static uint64_t next_incarnation(uint64_t last, bool may_have_forgotten,
                                 int64_t wall_offset_ms)
{
    int64_t now_ms = ms_since_epoch(wall_offset_ms);

    if (now_ms < 0 || now_ms / TICK_MS >= LAST_TICK)
        return may_have_forgotten ? 0 : last + 1;
    uint64_t tick = (uint64_t)(now_ms / TICK_MS);
    if (tick < last)
        return last + 1;
    if (tick > last && !may_have_forgotten)
        return tick;
    uv_sleep((unsigned)(TICK_MS - now_ms % TICK_MS));
    return tick + 1;
}

/* ---- A start ------------------------------------------------------------- */

/* An earlier kit has written no .start, and --restore has counted no start either. */
static struct conclave_start read_last_start(int folder_fd)
{
    char line[CONCLAVE_LINE_BYTES];
    uint64_t starts = folder_incarnation(folder_fd);
    uint64_t incarnation, place;

    if (conclave_read_line(folder_fd, START_FILE, line) != 0 ||
        sscanf(line, "%" SCNu64 " %" SCNx64, &incarnation, &place) != 2 ||
        incarnation >= UINT32_MAX)
        return (struct conclave_start){
            .incarnation = starts,
            .is_copy = starts == 0 && conclave_holds_files(folder_fd)};
    return (struct conclave_start){.incarnation = incarnation,
                                   .is_copy = place !=
                                              place_of(folder_fd, START_FILE)};
}

int conclave_begin_start(int folder_fd, int64_t wall_offset_ms,
                         struct conclave_start *start, char *error,
                         size_t error_bytes)
{
    struct conclave_start last = read_last_start(folder_fd);

    start->is_copy = last.is_copy;
    if (conclave_counts_from_one())
        start->incarnation = last.incarnation + 1;
    else
        start->incarnation = next_incarnation(
            last.incarnation, last.incarnation == 0 || last.is_copy,
            wall_offset_ms);
    if (start->incarnation == 0) {
        snprintf(error, error_bytes,
                 "the wall clock is not between the years 2025 and 2058. A "
                 "node on a new or copied data directory numbers its start by "
                 "that clock, so set it, and start the node again");
        return -1;
    }
    if (start->is_copy)
        return write_start(folder_fd, start->incarnation, NO_PLACE, error,
                           error_bytes);
    return conclave_record_place(folder_fd, start->incarnation, error,
                                 error_bytes);
}
