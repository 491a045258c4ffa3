/*
 * libc_calls.c - calls every libc function that a node may use, under the system
 * call filter of a simulated node. See test_libc_calls.py.
 *
 * Each call runs in a new process, because libc makes most of its system calls
 * when a function is first used. The exit status is the number of calls that
 * failed, and file descriptor 3 lists them.
 */
#define _GNU_SOURCE

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "../../sim/world/process_calls.h"

#define REPORT_FD    3
#define UNKNOWN_CALL 1000      /* no kernel has it yet */
#define MANY         (1 << 16) /* elements, so that qsort asks for memory */
#define LAST_SYSCONF 255

/* Runs an expression in a filtered child, which must survive it. */
#define CALL(...) CHECK(((__VA_ARGS__), 1), #__VA_ARGS__, 0)

/* The same; the expression must be true, or the child must die of a signal. */
#define CHECK(holds, name, signal)    \
    do {                              \
        if (in_filtered_child())      \
            _exit(finish(!!(holds))); \
        await_child(name, signal);    \
    } while (0)

/* Volatile, so that the compiler cannot replace the calls by their results. */
#define VALUE(...)   CALL(sink = (long double)(__VA_ARGS__))
#define POINTER(...) CALL(pointer = (__VA_ARGS__))
static volatile long double sink;
static const void *volatile pointer;
static const char *volatile text = "12.5 apples";
static volatile double real = 2.5;
static volatile int number = 'a';
static volatile size_t size = 4;

static char buffer[256] = "a b";
static int numbers[MANY];
static int failures;

static int in_filtered_child(void)
{
    if (fork() != 0)
        return 0;
    process_shut();
    process_bar(true);
    process_bar(false);
    return 1;
}

static int finish(int holds)
{
    return fflush(NULL) != 0 || !holds;
}

static void await_child(const char *name, int signal)
{
    int status = -1;

    wait(&status);
    if (signal == 0 ? status != 0
                    : !WIFSIGNALED(status) || WTERMSIG(status) != signal) {
        dprintf(REPORT_FD, "%s: wait status %d\n", name, status);
        failures++;
    }
}

static int compare(const void *one, const void *other)
{
    return *(const int *)one - *(const int *)other;
}

static void with_list(int which, const char *format, ...)
{
    va_list list;

    va_start(list, format);
    sink = which == 0   ? vprintf(format, list)
           : which == 1 ? vfprintf(stderr, format, list)
           : which == 2 ? vsprintf(buffer, format, list)
           : which == 3 ? vsnprintf(buffer, size, format, list)
                        : vsscanf(text, format, list);
    va_end(list);
}

static void jump(void)
{
    static jmp_buf place;

    if (setjmp(place) == 0)
        longjmp(place, 1);
}

static void ask_everything(void)
{
    for (int name = 0; name <= LAST_SYSCONF; name++)
        sink = sysconf(name);
}

static void call_output(void)
{
    VALUE(printf("%s %f\n", text, real));
    VALUE(fprintf(stderr, "%s %d\n", text, number));
    VALUE(puts(text) + fputs(text, stdout));
    VALUE(putchar(number) + putc(number, stdout) + fputc(number, stderr));
    VALUE(fwrite(numbers, 1, sizeof numbers, stdout));
    CALL(perror(text));
    POINTER(strerror(ENOENT));
    VALUE(sprintf(buffer, "%f", real) + snprintf(buffer, size, "%s", text));
    VALUE(sscanf(text, "%d", numbers));
    for (int which = 0; which < 4; which++)
        CALL(with_list(which, "%d\n", number));
    CALL(with_list(4, "%d", numbers));
}

static void call_strings(void)
{
    char *rest = buffer;

    VALUE(atoi(text) + atol(text) + atoll(text) + atof(text));
    VALUE(strtod(text, NULL) + strtold(text, NULL));
    VALUE(strtol(text, NULL, 0) + strtoll(text, NULL, 0));
    VALUE(strtoul(text, NULL, 0) + strtoull(text, NULL, 0));
    VALUE(isalnum(number) + isalpha(number) + isblank(number));
    VALUE(iscntrl(number) + isdigit(number) + isgraph(number));
    VALUE(islower(number) + isprint(number) + ispunct(number));
    VALUE(isspace(number) + isupper(number) + isxdigit(number));
    VALUE(tolower(number) + toupper(number));
    VALUE(memcmp(text, buffer, size) + bcmp(text, buffer, size));
    VALUE(strcmp(text, buffer) + strncmp(text, buffer, size));
    VALUE(strcasecmp(text, buffer) + strncasecmp(text, buffer, size));
    VALUE(strlen(text) + strnlen(text, size));
    VALUE(strspn(text, buffer) + strcspn(text, buffer));
    CALL(bzero(buffer, size), explicit_bzero(buffer, size));
    POINTER(memcpy(buffer, text, size), mempcpy(buffer, text, size));
    POINTER(memmove(buffer, text, size), memccpy(buffer, text, '.', size));
    POINTER(memset(buffer, number, size));
    POINTER(memchr(text, number, size));
    POINTER(memrchr(text, number, size));
    POINTER(rawmemchr(text, number));
    POINTER(memmem(text, size, buffer, 2));
    POINTER(strcpy(buffer, text), stpcpy(buffer, text));
    POINTER(strncpy(buffer, text, size), stpncpy(buffer, text, size));
    POINTER(strcat(buffer, text), strncat(buffer, text, size));
    POINTER(strchr(text, number));
    POINTER(strrchr(text, number));
    POINTER(strchrnul(text, number));
    POINTER(strpbrk(text, buffer));
    POINTER(strstr(text, buffer));
    POINTER(strtok(buffer, " "), strtok_r(buffer, " ", &rest));
    POINTER(strsep(&rest, " "));
}

static void call_numbers(void)
{
    unsigned seed = 1;
    time_t moment = 86400;
    struct tm date = {.tm_year = 100, .tm_mday = 1};

    VALUE(abs(number) + labs(number) + llabs(number));
    VALUE(div(number, 3).rem + ldiv(number, 3).rem + rand_r(&seed));
    VALUE(cbrt(real) + sqrt(real) + pow(real, real) + hypot(real, real));
    VALUE(ceil(real) + floor(real) + trunc(real) + rint(real) + fabs(real));
    VALUE(round(real) + lround(real) + llround(real));
    VALUE(sin(real) + cos(real) + tan(real) + ldexp(real, number));
    VALUE(exp(real) + exp2(real) + expm1(real) + fmod(real, real));
    VALUE(log(real) + log2(real) + log10(real) + log1p(real));
    VALUE(fmin(real, real) + fmax(real, real));
    CALL(qsort(numbers, MANY, sizeof *numbers, compare));
    POINTER(bsearch(numbers, numbers, MANY, sizeof *numbers, compare));
    VALUE(difftime(moment, number) + timegm(&date));
    POINTER(gmtime_r(&moment, &date));
    VALUE(strftime(buffer, sizeof buffer, "%c %s %Z", &date));
    CALL(jump());
    CALL(ask_everything());
}

int main(void)
{
    call_output();
    call_strings();
    call_numbers();

    /* What a future libc may try must fail without stopping the node. */
    CHECK(syscall(UNKNOWN_CALL) == -1 && errno == ENOSYS, "a new call", 0);
    CHECK(ioctl(1, FIOCLEX) == -1 && errno == ENOSYS, "any ioctl", 0);
    CHECK(syscall(SYS_getuid) == -1 && errno == ENOSYS, "an unlisted call", 0);
    /* An attempt to leave the simulator must still stop it. */
    CHECK(fork() >= 0, "fork", SIGSYS);
    CHECK(write(0, "", 0) == 0, "write", SIGSYS);
    return failures;
}
