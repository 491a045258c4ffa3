/*
 * raft_state.c - see raft_state.h.
 */
#define _GNU_SOURCE

#include "raft_state.h"

#include <errno.h>
#include <sys/wait.h>
#include <unistd.h>

#include "inside.h"
#include "report.h"

static char line[RAFT_STATE_BYTES]; /* the answer of the node that was asked */

static void *question_of(const struct host *host)
{
    if (!host->is_store_open || host->apart != NULL)
        return NULL;
    return image_symbol(host->image, "conclave_raft_state");
}

static void ask(struct host *host, void *unused)
{
    void (*write_state)(char *, size_t) = question_of(host);

    write_state(line, sizeof(line));
}

const char *raft_state_of(struct world *world, int id)
{
    struct host *host = host_of(world, id);

    if (host->state != HOST_UP || question_of(host) == NULL)
        return "";
    if (guest_run(host, ask, NULL))
        return line;
    host_bury_dying(host);
    return "";
}

void raft_state_each(struct world *world,
                     void (*fn)(void *arg, int id, const char *line), void *arg)
{
    int first = 0;
    pid_t child;

    while (first < world->count && question_of(&world->hosts[first]) == NULL)
        first++;
    if (first == world->count || (child = fork()) < 0)
        return;
    if (child > 0) {
        while (waitpid(child, NULL, 0) < 0 && errno == EINTR)
            ;
        return;
    }
    /* A crash or an endless loop ends this copy, and nothing is recorded. */
    report_start(NULL);
    world->watch = (struct world_watch){0};
    for (int i = first; i < world->count; i++) {
        struct host *host = &world->hosts[i];

        if (question_of(host) != NULL && guest_run(host, ask, NULL))
            fn(arg, host->id, line);
    }
    _exit(0);
}
