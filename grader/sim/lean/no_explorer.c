/*
 * no_explorer.c - replaces the randomized tests in a lean simulator.
 *
 * A student's first checks are scripted, so the first build leaves out
 * explore/ and linear/ (see is_lean in make/labs.mk). This file defines every
 * function of theirs that the rest of the simulator refers to.
 */
#include <stdio.h>
#include <stdlib.h>

static void refuse(void)
{
    fputs("sim: the randomized tests are not built yet; run `make sim`\n",
          stderr);
    exit(2);
}

/* The replay of a scripted test reads a plan too, but does not use it. */
struct plan;
struct code;
bool plan_read(struct plan *, const struct code *, int, char **);

bool plan_read(struct plan *plan, const struct code *code, int argc,
               char **argv)
{
    if (argc > 0)
        refuse();
    return true;
}

#define LEFT_OUT(name)       \
    [[gnu::alias("refuse")]] \
    void name(void)

LEFT_OUT(bench_run);
LEFT_OUT(explore_main);
LEFT_OUT(plan_draw);
LEFT_OUT(plan_try);
LEFT_OUT(schedule_free);
LEFT_OUT(shrink_main);
LEFT_OUT(tell_main);
