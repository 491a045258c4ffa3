/*
 * drive_manual.c - see drive_manual.h.
 */
#include "drive_manual.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../world/manual.h"
#include "../world/raft_state.h"
#include "../world/report.h"

static char states[MAX_NODES][RAFT_STATE_BYTES]; /* by the host's index */

/* Returns whether any state differs from the previous reading. */
static bool read_states(struct world *world)
{
    bool has_changed = false;

    for (int i = 0; i < world->count; i++) {
        const char *state = raft_state_of(world, world->ids[i]);

        has_changed |= strcmp(states[i], state) != 0;
        strcpy(states[i], state);
    }
    return has_changed;
}

static void tick_until_change(struct world *world, int id, uint64_t left_us)
{
    uint64_t frames = world->counts.frames;

    do
        left_us -= manual_tick(world, id, left_us);
    while (left_us > 0 && world->counts.frames == frames &&
           !read_states(world));
}

static uint64_t term_of(struct world *world, int id)
{
    uint64_t term = 0;

    sscanf(raft_state_of(world, id), "%*s %" SCNu64, &term);
    return term;
}

/* Runs a node's clock until it asks for votes, and prints how long that took. */
static void print_timer(struct world *world, FILE *out, int id,
                        uint64_t limit_us)
{
    uint64_t term = term_of(world, id);
    int prevotes = manual_prevotes(world);

    for (uint64_t passed_us = 0; passed_us < limit_us;) {
        passed_us += manual_tick(world, id, limit_us - passed_us);
        if (term_of(world, id) > term || manual_prevotes(world) > prevotes) {
            fprintf(out, " %d %" PRIu64, id, passed_us);
            fflush(out);
            return;
        }
    }
}

/* No variable is the election timer of every design, so a copy of the simulator
 * lets each timer run out. A crash ends only that copy. */
static void answer_timers(struct world *world, FILE *out, uint64_t limit_us)
{
    pid_t child;

    fputs("ok", out);
    fflush(out);
    child = fork();
    if (child == 0) {
        report_start(NULL);
        world->watch = (struct world_watch){0};
        for (int i = 0; i < world->count; i++)
            for (int j = 0; j < world->count; j++)
                world->links[i][j].link.faults.is_cut = false;
        for (int i = 0; i < world->count; i++)
            if (states[i][0] != '\0' && strncmp(states[i], "leader", 6) != 0)
                print_timer(world, out, world->ids[i], limit_us);
        _exit(0);
    }
    while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR)
        ;
    fputc('\n', out);
}

static void answer(const struct world *world, FILE *out)
{
    int syncs[MAX_NODES] = {0};

    fprintf(out, "ok %" PRIu64, world->now_us);
    for (const struct event *one = world->held; one != NULL; one = one->next) {
        if (one->kind == EVENT_FRAME)
            fprintf(out, " %" PRIu64, one->number);
        syncs[one->host] += one->kind == EVENT_DISK;
    }
    for (int i = 0; i < world->count; i++)
        if (world->hosts[i].state == HOST_UP)
            fprintf(out, " | %d %" PRIu64 " %d %s", world->ids[i],
                    clock_now_us(&world->hosts[i]), syncs[i], states[i]);
    fputc('\n', out);
}

void drive_manual(struct world *world, FILE *out, const char *command)
{
    char verb[16] = "";
    uint64_t number = 0;
    int id = WORLD_ANYONE;

    sscanf(command, "%15s %" SCNu64 " %d", verb, &number, &id);
    if (strcmp(verb, "timers") == 0) {
        answer_timers(world, out, number);
        return;
    }
    if (strcmp(verb, "tick") == 0) {
        tick_until_change(world, id, number);
    } else if (strcmp(verb, "run") == 0) {
        manual_run(world, number);
    } else if (strcmp(verb, "deliver") == 0) {
        manual_deliver(world, number);
    } else if (strcmp(verb, "drop") == 0) {
        manual_drop(world, number);
    } else if (strcmp(verb, "duplicate") == 0) {
        manual_duplicate(world, number);
    } else if (strcmp(verb, "stall") == 0 && world_has(world, id)) {
        host_of(world, id)->is_stalled = number != 0;
    } else if (strcmp(verb, "sync") == 0 && world_has(world, (int)number)) {
        manual_sync(host_of(world, (int)number));
    } else if (strcmp(verb, "settle") != 0) {
        fprintf(out, "error invalid manual command '%.60s'\n", command);
        return;
    }
    manual_settle(world);
    read_states(world);
    judges_report(world);
    answer(world, out);
}
