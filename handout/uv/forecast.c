/*
 * forecast.c - see forecast.h.
 */
#define _GNU_SOURCE

#include "forecast.h"

#include <limits.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "uv_host.h"

#define MAX_CPU_US   100000 /* of a copy */
#define MAX_LIFE_S   2      /* of one that blocks */
#define MAX_TIMEOUTS 3      /* times election_max_ms: how far it looks ahead */

static uint64_t copy_us; /* the copy's clock */

static uint64_t copy_now_us(struct host *host)
{
    return copy_us;
}

static uint64_t open_nothing(struct host *host, int peer)
{
    static uint64_t stream = UINT64_MAX;
    return stream--;
}

static int write_nothing(struct host *host, uint64_t stream, const void *data,
                         size_t len)
{
    return 0;
}

static void close_nothing(struct host *host, uint64_t stream)
{
}

static void issue_nothing(struct host *host, const struct disk_op *op)
{
}

static void close_descriptors(const struct host *host)
{
#ifdef SYS_close_range
    if (syscall(SYS_close_range, 0, UINT_MAX, 0) == 0)
        return;
#endif
    for (int fd = 0; fd < host->file_limit; fd++)
        close(fd);
}

static void isolate_copy(struct host *host, struct host_ops *ops)
{
    close_descriptors(host);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, 0});
    prctl(PR_SET_DUMPABLE, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    for (int number = 1; number < NSIG; number++)
        signal(number, SIG_DFL);
    setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_usec = MAX_CPU_US},
              NULL);
    alarm(MAX_LIFE_S);
    ops->now_us = copy_now_us;
    ops->stream_open = open_nothing;
    ops->stream_write = write_nothing;
    ops->stream_close = close_nothing;
    ops->disk = issue_nothing;
}

static uint64_t run_timers(struct host *host)
{
    struct clock *clock = &host->clock;
    uint64_t campaigns = host->node->campaigns();

    copy_us = clock_now_us(clock);
    uint64_t limit_us = copy_us +
                        MAX_TIMEOUTS * 1000ull * host->config.election_max_ms;
    while (clock->alarm_us < limit_us) {
        copy_us = clock->alarm_us > copy_us ? clock->alarm_us : copy_us + 1;
        clock->alarm_us = UINT64_MAX;
        host->node->alarm_rang();
        if (host->node->campaigns() != campaigns)
            return copy_us - CLOCK_START_US + clock->zero_us;
    }
    return 0;
}

bool host_forecast(struct host *host, struct host_ops *ops,
                   struct pace_report *report)
{
    static pid_t copy;

    if (copy > 0 && waitpid(copy, NULL, WNOHANG) == 0)
        return false;
    copy = 0;
    if (!host->ending && host->node->campaigns() != UINT64_MAX) {
        signal(SIGCHLD, SIG_IGN); /* A copy leaves no zombie. */
        copy = fork();
        if (copy == 0) {
            report->campaign_us = 0; /* in case it crashes or loops */
            isolate_copy(host, ops);
            report->campaign_us = run_timers(host);
            _exit(0);
        }
    }
    if (copy <= 0)
        report->campaign_us = 0;
    return true;
}
