/*
 * child.c - see child.h. A result travels through a pipe as it is in memory: it
 * is the same program at both ends.
 */
#define _GNU_SOURCE

#include "child.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../../net/alloc.h"
#include "../world/fork_server.h"
#include "../world/report.h"

#define CHILD_FAILED 4 /* exit status: the simulator itself went wrong */

static int to_parent = -1;         /* the child's end of the pipe */
static struct trial_result result; /* of the trial that runs, or was read */

/* ---- The child --------------------------------------------------------- */

static void send_result(void)
{
    const char *at = (const char *)&result;
    size_t left = sizeof(result);

    while (left > 0) {
        ssize_t n = write(to_parent, at, left);

        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            _exit(CHILD_FAILED);
        at += n;
        left -= (size_t)n;
    }
}

static void on_crashed(int id, enum world_end end, const char *how)
{
    trial_crash(&result, id, end, how);
    send_result();
}

[[noreturn]]
static void be_child(const struct batch *batch)
{
    dup2(STDERR_FILENO, STDOUT_FILENO); /* what nodes print */
    report_start(on_crashed);
    for (uint64_t i = 0; i < batch->count; i++) {
        memset(&result, 0, sizeof(result));
        batch->run(batch->arg, batch->first + i, &result);
        send_result();
    }
    _exit(0);
}

/* ---- The parent -------------------------------------------------------- */

/* Where nodes have processes of their own, whatever they do is done there; and
 * their fork server is ours alone. */
static uint64_t run_here(const struct batch *batch)
{
    bool is_wanted = true;
    uint64_t done = 0;

    for (; is_wanted && done < batch->count; done++) {
        memset(&result, 0, sizeof(result));
        batch->run(batch->arg, batch->first + done, &result);
        is_wanted = batch->take(batch->arg, batch->first + done, &result);
    }
    return done;
}

uint64_t child_run(const struct batch *batch)
{
    bool is_wanted = true;
    uint64_t done = 0;
    int status = 0;
    int ends[2];
    FILE *results;
    pid_t child;

    if (fork_server_is_here())
        return run_here(batch);
    fflush(stdout);
    if (pipe(ends) != 0 || (child = fork_patiently()) < 0)
        alloc_refused("cannot start a process for the randomized test");
    if (child == 0) {
        close(ends[0]);
        to_parent = ends[1];
        be_child(batch);
    }
    close(ends[1]);
    results = fdopen(ends[0], "r");
    while (is_wanted && fread(&result, sizeof(result), 1, results) == 1) {
        is_wanted = batch->take(batch->arg, batch->first + done, &result);
        done++;
    }
    if (!is_wanted)
        kill(child, SIGKILL);
    fclose(results);
    while (waitpid(child, &status, 0) < 0 && errno == EINTR)
        ;
    if (done < batch->count && is_wanted &&
        !(WIFEXITED(status) && WEXITSTATUS(status) == REPORT_CRASHED)) {
        fprintf(stderr,
                "sim: the child process died in trial %llu with status %d\n",
                (unsigned long long)(batch->first + done), status);
        exit(WEXITSTATUS(status) > REFUSED_STATUS ? WEXITSTATUS(status)
                                                  : CHILD_FAILED);
    }
    return done;
}
