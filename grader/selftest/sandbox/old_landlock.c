/*
 * old_landlock.c - makes grader/confine see a kernel whose Landlock has the
 * version VERSION, or none for 0. Link with -Wl,--wrap=syscall.
 *
 * The real kernel enforces the rules, and allows whatever they do not mention.
 */
#include <errno.h>
#include <stdint.h>

#define CREATE_RULESET 444
#define ASK_VERSION    1

long __real_syscall(long number, long a, long b, long c, long d, long e);

/* Whether a ruleset has only rights of this version: files, ports, scopes. */
static int is_known(const uint64_t *rights, long size)
{
    int file_bits = 13 + (VERSION >= 2) + (VERSION >= 3) + (VERSION >= 5);

    return (VERSION > 7 || rights[0] >> file_bits == 0) &&
           (VERSION >= 4 || size <= 8 || rights[1] == 0) &&
           (VERSION >= 6 || size <= 16 || rights[2] == 0);
}

long __wrap_syscall(long number, long a, long b, long c, long d, long e)
{
    if (number != CREATE_RULESET)
        return __real_syscall(number, a, b, c, d, e);
    errno = ENOSYS;
    if (VERSION == 0)
        return -1;
    if ((unsigned)c == ASK_VERSION)
        return VERSION;
    errno = EINVAL;
    if (!is_known((const uint64_t *)a, b))
        return -1;
    return __real_syscall(number, a, b, c, d, e);
}
