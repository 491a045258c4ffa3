/*
 * process_calls.c - see process_calls.h.
 */
#define _GNU_SOURCE

#include "process_calls.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "../../../handout/uv/call_names.h"
#include "../../confine/filter.h"
#include "asan.h"

#define MAX_FILES 8 /* that it may have open: its code, and three */
#define DATA_BYTES \
    ((rlim_t)6 << 30) /* memory it may reserve, stacks for the most */

#define MAX_CALL       1024       /* above every system call's number */
#define NAME_A_MAPPING 0x53564d41 /* PR_SET_VMA, which older headers lack */

/* What is always needed, the most frequent first. */
static const struct filter_rule always[] = {
    ALLOWED(futex),
    ALLOWED_IF(write, 1, UINT32_MAX, STDOUT_FILENO),
    ALLOWED_IF(write, 1, UINT32_MAX, STDERR_FILENO),
    ALLOWED_IF(writev, 1, UINT32_MAX, STDOUT_FILENO),
    ALLOWED_IF(writev, 1, UINT32_MAX, STDERR_FILENO),
    ALLOWED(brk),
    ALLOWED(mmap),
    ALLOWED(munmap),
    ALLOWED(mprotect),
    ALLOWED(mremap),
    ALLOWED(madvise),
    ALLOWED(rt_sigreturn),
    ALLOWED(rt_sigaction),
    ALLOWED(rt_sigprocmask),
    ALLOWED(sigaltstack),
    ALLOWED(restart_syscall),
    ALLOWED(setitimer),
#ifdef SYS_alarm
    ALLOWED(alarm),
#endif
    ALLOWED(clock_gettime),
    ALLOWED(clock_getres),
    ALLOWED(gettimeofday),
#ifdef SYS_time
    ALLOWED(time),
#endif
    ALLOWED(getpid),
    ALLOWED(gettid),
    ALLOWED(getrandom),
    ALLOWED(sched_yield),
    ALLOWED(sched_getaffinity),
    ALLOWED(exit),
    ALLOWED(exit_group),
    ALLOWED(fstat),
    REFUSED(lseek), /* where a file is read outlives whoever has read it */
    ALLOWED(close),
};

/* Harmless uses of calls that otherwise stop the node. */
static const struct filter_rule harmless[] = {
    {SYS_prlimit64, FILTER_ABSENT, 3, UINT32_MAX, 0, false}, /* getrlimit() */
    {SYS_prctl, FILTER_ABSENT, 1, UINT32_MAX, NAME_A_MAPPING, false},
};

/* To load a shared object: the loader reads, and nobody writes. */
static const struct filter_rule loading[] = {
    ALLOWED_IF(openat, 3, O_ACCMODE | O_CREAT | O_TRUNC, O_RDONLY),
#ifdef SYS_open
    ALLOWED_IF(open, 2, O_ACCMODE | O_CREAT | O_TRUNC, O_RDONLY),
#endif
    ALLOWED(read),
    ALLOWED(pread64),
    ALLOWED(newfstatat),
    ALLOWED(readlinkat),
#ifdef SYS_access
    ALLOWED(access),
    ALLOWED(readlink),
#endif
};

/* libc looks for time zones and processors, and does without. */
static const struct filter_rule loaded[] = {
    REFUSED(openat),
#ifdef SYS_open
    REFUSED(open),
#endif
    REFUSED(newfstatat),
    /* abort() alone; that it is to itself, the filter before has seen to. */
    ALLOWED_IF(tgkill, 3, UINT32_MAX, SIGABRT),
};

static size_t add(struct filter_rule *all, size_t count,
                  const struct filter_rule *rules, size_t more)
{
    memcpy(all + count, rules, more * sizeof(*rules));
    return count + more;
}

/* The calls that have a name are those with which a node tries to leave the
 * simulator. They stop it, unless an earlier rule has decided otherwise. */
static size_t add_traps(struct filter_rule *all, size_t count)
{
    for (int call = 0; call < MAX_CALL && count < FILTER_MAX_RULES; call++) {
        if (call_name(call) != NULL)
            all[count++] = (struct filter_rule){call, FILTER_TRAP, 0,
                                                0,    0,           false};
    }
    return count;
}

void process_bar(bool may_load)
{
#ifdef WITH_ASAN
    (void)always; /* a sanitizer makes calls of its own */
    (void)loading;
    (void)loaded;
    (void)harmless;
    (void)add;
    (void)add_traps;
#else
    const struct filter_rule own = ALLOWED_IF(tgkill, 1, UINT32_MAX,
                                              (uint32_t)getpid());
    struct filter_rule all[FILTER_MAX_RULES];
    size_t count = add(all, 0, always, sizeof(always) / sizeof(always[0]));

    if (!filter_works())
        return;
    if (may_load) {
        count = add(all, count, loading, sizeof(loading) / sizeof(loading[0]));
        count = add(all, count, &own, 1);
        /* The second filter has to be installed through the first. */
        count = add(
            all, count,
            (const struct filter_rule[]){ALLOWED(prctl), ALLOWED(seccomp)}, 2);
    } else {
        count = add(all, count, loaded, sizeof(loaded) / sizeof(loaded[0]));
    }
    count = add(all, count, harmless, sizeof(harmless) / sizeof(harmless[0]));
    count = add_traps(all, count);
    /* Where the kernel says no, `confine --probe` has said so. */
    if (filter_install(all, count, FILTER_ABSENT) != 0)
        perror("sim: cannot install the system call filter");
#endif
}

static void limit(__rlimit_resource_t what, rlim_t most)
{
    struct rlimit now;

    if (getrlimit(what, &now) == 0 && now.rlim_max > most)
        setrlimit(what, &(struct rlimit){most, most});
}

void process_shut(void)
{
    int nothing = open("/dev/null", O_RDONLY);

    dup2(nothing, STDIN_FILENO);
#ifdef SYS_close_range
    if (syscall(SYS_close_range, STDERR_FILENO + 1, UINT_MAX, 0) != 0)
#endif
        for (int fd = STDERR_FILENO + 1; fd < (int)sysconf(_SC_OPEN_MAX); fd++)
            close(fd);
#ifndef WITH_ASAN
    limit(RLIMIT_NOFILE, MAX_FILES);
    limit(RLIMIT_NPROC, 0);
    limit(RLIMIT_DATA, DATA_BYTES);
#endif
    limit(RLIMIT_CORE, 0);
}
