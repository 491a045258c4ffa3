/*
 * host_watch_test.c - the watchdog (watch.h) ends a node only in grading.
 */
#define _GNU_SOURCE

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../../../handout/uv/uv_host.h"
#include "../../../handout/uv/watch.h"
#include "selftest.h"

#define TICKS 1000 /* each stands for 20 ms of CPU time */

static const char *running(void)
{
    return "applier";
}

/* The status of a process that gets SIGTERM during or after a long upcall. */
static int status_of(bool is_graded, bool upcall_ends)
{
    static const struct node_ops node = {.running = running};
    static volatile unsigned long upcalls = 1;
    int status = -1;

    if (fork() != 0) {
        wait(&status);
        return status;
    }
    close(STDERR_FILENO);
    signal(SIGTERM, SIG_IGN);
    watch_start(&node, &upcalls);
    if (!is_graded)
        watch_only_report();
    for (int i = 0; i < TICKS; i++)
        raise(SIGPROF);
    if (upcall_ends)
        watch_upcall_ended();
    raise(SIGTERM);
    _exit(0);
}

static void ends_only_in_grading(void)
{
    CHECK_INT(WEXITSTATUS(status_of(true, true)), EXIT_ENDLESS);
    CHECK_INT(status_of(false, true), 0);
}

static void can_be_stopped(void)
{
    CHECK_INT(WTERMSIG(status_of(false, false)), SIGTERM);
}

int main(void)
{
    TEST("a long upcall ends a node only in grading", ends_only_in_grading);
    TEST("SIGTERM ends a node that is in a loop", can_be_stopped);
    return selftest_end();
}
