/*
 * host_disk_contract_test.c - the real host and the simulator keep one contract.
 *
 * Both disks run the same random operations. Each of the real host's system calls
 * fails in turn, and the simulator then fails the same operation. After every
 * operation, the results, the visible files and the durable files must be equal.
 * Only a failed sync may stop the real host instead. With some seeds, a rename or
 * removal finds the disk full, and the node must not notice.
 */
#define _GNU_SOURCE

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>

#include "../../../handout/uv/uv_host.h"
#include "../../sim/world/disk.h"
#include "host_disk_life.h"

#define SEEDS      12
#define OPERATIONS 40
#define FILES      3

static const char *const names[FILES] = {"log", "snapshot", "snapshot.taken"};

/* Shared with the process that uses the disks. */
static struct fault {
    int calls_left;      /* the call that brings this to 0 fails */
    bool is_armed;       /* calls count only during the tested operations */
    enum disk_kind kind; /* of the current operation */
    bool has_struck;     /* during that operation */
    int name_error;      /* the errno of a failed rename or removal */
    int error;           /* the errno of the call that has failed */
} *fault;

static struct disk *simulated;

static bool call_fails(int error)
{
    if (!fault->is_armed || --fault->calls_left != 0)
        return false;
    fault->has_struck = true;
    errno = fault->error = error;
    return true;
}

/* selftest.mk makes the linker send the host's system calls here. */
#define WRAP(type, name, parameters, error, call) \
    type __real_##name parameters;                \
    type __wrap_##name parameters;                \
    type __wrap_##name parameters                 \
    {                                             \
        return call_fails(error) ? -1 : (call);   \
    }

WRAP(int, fsync, (int fd), EIO, 0)
WRAP(int, fdatasync, (int fd), EIO, 0)
WRAP(int, ftruncate, (int fd, off_t len), EIO, __real_ftruncate(fd, len))
WRAP(ssize_t, pread, (int fd, void *data, size_t len, off_t at), EIO,
     __real_pread(fd, data, len, at))
WRAP(ssize_t, pwrite, (int fd, const void *data, size_t len, off_t at), EIO,
     __real_pwrite(fd, data, len, at))
WRAP(int, openat, (int fd, const char *name, int flags, mode_t mode), EIO,
     __real_openat(fd, name, flags, mode))
WRAP(int, renameat, (int fd, const char *name, int to_fd, const char *to),
     fault->name_error, __real_renameat(fd, name, to_fd, to))
WRAP(int, unlinkat, (int fd, const char *name, int flags), fault->name_error,
     __real_unlinkat(fd, name, flags))

static struct disk_op draw_operation(void)
{
    static const enum disk_kind kinds[] = {
        DISK_APPEND, DISK_APPEND, DISK_WRITE,   DISK_WRITE, DISK_READ,
        DISK_SIZE,   DISK_SYNC,   DISK_SYNC,    DISK_SYNC,  DISK_TRUNCATE,
        DISK_RENAME, DISK_REMOVE, DISK_SYNC_DIR};
    struct disk_op op = {0};

    op.kind = kinds[(size_t)rand() % (sizeof kinds / sizeof kinds[0])];
    op.path = names[rand() % FILES];
    op.to = names[rand() % FILES];
    op.offset = (uint64_t)(rand() % 8);
    op.data = &"abcdefghijklmnopqrstuvwxyz"[rand() % 16];
    op.len = (size_t)(rand() % 10);
    return op;
}

static void compare_operation(struct disk_op op, bool may_fail)
{
    char error[DISK_MAX_ERROR];

    fault->is_armed = may_fail;
    fault->kind = op.kind;
    fault->has_struck = false;
    finish(op);
    fault->is_armed = false;
    if (fault->has_struck && result.outcome != OK)
        disk_set(simulated, "error_at=1,1", error);
    struct disk_work *work = disk_issue(simulated, &op, 0);
    disk_finish(simulated, work);
    check_number("the simulator stops the node", false, disk_stops_node(work));
    check_number("outcome", work->outcome, result.outcome);
    check_number("size", (int64_t)work->size, (int64_t)result.size);
    check_bytes("data", work->len > 0 ? (char *)work->data : "", work->len);
    disk_work_free(work);
}

static void compare_durable(const char *name)
{
    size_t len = 0;
    bool exists = false;
    const uint8_t *expected = disk_bytes(simulated, name, &len, &exists);
    int fd = openat(disk.folder_fd, name, O_RDONLY, 0);

    check_number("a durable name", exists, fd >= 0);
    if (fd < 0)
        return;
    result.len = (size_t)read(fd, result.data, MAX_RESULT_BYTES - 1);
    check_bytes("durable data", len > 0 ? (const char *)expected : "", len);
    close(fd);
}

static void use_disks(const char *directory, unsigned seed)
{
    srand(seed);
    simulated = disk_new(seed, 1);
    open_disk(directory);
    disk.waits_for_room = true;
    for (int step = 0; step < OPERATIONS && !has_failed; step++) {
        compare_operation(draw_operation(), true);
        compare_operation(on_path(DISK_LIST, NULL), false);
        for (int i = 0; i < FILES; i++) {
            compare_operation((struct disk_op){.kind = DISK_READ,
                                               .path = names[i],
                                               .len = MAX_RESULT_BYTES - 1},
                              false);
            compare_durable(names[i]);
        }
    }
}

/* Runs the operations in a new process, and returns its exit status. */
static int run(const char *directory, unsigned seed, int failing_call)
{
    char path[256];
    int status;

    for (int i = 0; i < FILES; i++) {
        snprintf(path, sizeof path, "%s/%s", directory, names[i]);
        unlink(path);
    }
    *fault = (struct fault){.calls_left = failing_call,
                            .name_error = seed % 4 == 0 ? ENOSPC : EIO};
    if (fork() == 0) {
        use_disks(directory, seed);
        fflush(stdout);
        _exit(has_failed);
    }
    wait(&status);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

int main(void)
{
    char directory[] = "/tmp/conclave-contract-XXXXXX";
    int stops = 0, survived_faults = 0, waits = 0;

    test = "disk contract";
    setenv("UV_THREADPOOL_SIZE", "1", 1);
    fault = mmap(NULL, sizeof *fault, PROT_READ | PROT_WRITE,
                 MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (fault == MAP_FAILED || !mkdtemp(directory))
        return 1;
    for (unsigned seed = 1; seed <= SEEDS && !has_failed; seed++) {
        for (int call = 1; !has_failed; call++) {
            int status = run(directory, seed, call);
            bool is_sync = fault->kind == DISK_SYNC ||
                           fault->kind == DISK_SYNC_DIR;

            if (status == EXIT_FATAL && is_sync && fault->has_struck &&
                fault->error != ENOSPC) {
                stops++;
            } else if (status != 0) {
                printf("FAIL seed %u, call %d: status %d\n", seed, call,
                       status);
                has_failed = true;
            } else if (fault->calls_left > 0) {
                break;
            } else {
                survived_faults++;
                waits += fault->error == ENOSPC;
            }
        }
    }
    remove_folder(directory);
    printf("%d faults stopped the host, and it survived %d\n", stops,
           survived_faults);
    return has_failed || stops == 0 || survived_faults == 0 || waits == 0;
}
