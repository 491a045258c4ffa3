/*
 * shrink.c - from a schedule that fails to a short one that fails by the same
 * rule. See explore.h.
 *
 * The initial terms and logs become small first, while that changes little else.
 * What came after the failure goes next; then ever smaller runs of actions are
 * left out, as long as the rest still fails; then the times between actions are
 * halved. Every candidate is a trial in a child of its own.
 */
#define _GNU_SOURCE

#include <stdlib.h>
#include <string.h>

#include "child.h"
#include "explore.h"
#include "peers.h"
#include "sizes.h"

#define SHRINK_MAX_TRIALS 3000    /* candidates tried */
#define SHRINK_MAX_EFFORT 2000000 /* of all: large clusters get fewer */
#define SMALL_TERM        20

/* A schedule while it is shrunk. */
struct shrinking {
    const struct plan *plan;      /* whose seed */
    struct schedule best;         /* the shortest that fails */
    struct trial_result failure;  /* how it does */
    const struct schedule *tried; /* the candidate */
    struct trial_result result;   /* what came of it */
    int trials;                   /* candidates so far */
    uint64_t effort;              /* in them, as in trial.h */
};

static void run(void *arg, uint64_t seed, struct trial_result *result)
{
    const struct shrinking *s = arg;

    plan_try(s->plan, seed, s->tried, result);
}

static bool take(void *arg, uint64_t seed, const struct trial_result *result)
{
    struct shrinking *s = arg;

    s->result = *result;
    return true;
}

/* Tries a candidate; if it fails by the same rule it is the best. Takes it. */
static bool try(struct shrinking *s, struct schedule *candidate)
{
    bool is_better = false;

    if (s->trials++ < SHRINK_MAX_TRIALS && s->effort < SHRINK_MAX_EFFORT) {
        s->tried = candidate;
        child_run(&(struct batch){.run = run,
                                  .take = take,
                                  .arg = s,
                                  .first = s->plan->seed,
                                  .count = 1});
        s->effort += s->result.effort;
        is_better = s->result.has_failed &&
                    (s->failure.rule[0] == '\0' ||
                     strcmp(s->result.rule, s->failure.rule) == 0);
    }
    if (is_better) {
        schedule_copy(&s->best, candidate);
        s->failure = s->result;
    }
    schedule_free(candidate);
    return is_better;
}

/* What ends a fault, or starts nodes. */
static bool is_healing(const char *order)
{
    size_t len = strlen(order);

    return strcmp(order, "heal") == 0 || strcmp(order, "start *") == 0 ||
           strcmp(order, "resume *") == 0 ||
           strncmp(order, "disk * torn=0 ", 14) == 0 ||
           strcmp(order, "clients 0 1") == 0 ||
           (strncmp(order, "crash ", 6) == 0 &&
            strcmp(order + len - 2, " 0") == 0);
}

/* Rules about what must come once all is well. */
static bool is_of_the_end(const char *rule)
{
    return strcmp(rule, "progress") == 0 || strcmp(rule, "calm") == 0 ||
           strcmp(rule, "commits") == 0 || strcmp(rule, "state") == 0 ||
           strcmp(rule, "served") == 0 || strcmp(rule, "member") == 0 ||
           strcmp(rule, "damage-noticed") == 0;
}

/* What has to stay: a cluster that is not started, or not healed in the end,
 * has no leader anyway. */
static bool is_pinned(const struct shrinking *s, size_t at)
{
    const char *order = s->best.actions[at].order;

    if (!is_of_the_end(s->failure.rule) || !is_healing(order) ||
        trial_has_peers(s->plan->kind))
        return false;
    if (&s->best.actions[at] == schedule_find(&s->best, "start"))
        return true;
    for (size_t i = at + 1; i < s->best.count; i++)
        if (strcmp(s->best.actions[i].order, order) == 0)
            return false;
    return true;
}

/* The best without count actions from first on, but for the pinned ones. */
static bool try_without(struct shrinking *s, size_t first, size_t count)
{
    struct schedule candidate = {0};

    for (size_t i = 0; i < s->best.count; i++)
        if (i < first || i >= first + count || is_pinned(s, i))
            schedule_add(&candidate, s->best.actions[i].at_us, "%s",
                         s->best.actions[i].order);
    if (candidate.count == s->best.count) {
        schedule_free(&candidate);
        return false;
    }
    return try(s, &candidate);
}

/* Unfinished code makes no progress even without faults. Each of its trials waits
 * for the whole time limit, so one candidate should find that. */
static void try_without_faults(struct shrinking *s)
{
    struct schedule candidate = {0};

    for (size_t i = 0; i < s->best.count; i++)
        if (is_pinned(s, i))
            schedule_add(&candidate, s->best.actions[i].at_us > 0 ? 1000 : 0,
                         "%s", s->best.actions[i].order);
    if (candidate.count > 0)
        try(s, &candidate);
}

static void drop_the_rest(struct shrinking *s)
{
    size_t first = 0;

    while (first < s->best.count &&
           s->best.actions[first].at_us <= s->failure.at_us)
        first++;
    if (first < s->best.count)
        try_without(s, first, s->best.count - first);
}

/* Leaves out what can be left out; true: something could. */
static bool drop_actions(struct shrinking *s)
{
    size_t before = s->best.count;

    for (size_t size = s->best.count / 2 + 1; size > 0; size /= 2) {
        size_t first = 0;

        while (first < s->best.count)
            if (!try_without(s, first, size))
                first += size;
    }
    return s->best.count < before;
}

/* Moves an action and all behind it towards the one before. */
static bool try_sooner(struct shrinking *s, size_t from)
{
    struct schedule candidate = {0};
    uint64_t gap_us = s->best.actions[from].at_us -
                      (from > 0 ? s->best.actions[from - 1].at_us : 0);
    uint64_t by_us = gap_us / 2 / 1000 * 1000;

    if (by_us == 0)
        return false;
    for (size_t i = 0; i < s->best.count; i++)
        schedule_add(&candidate,
                     s->best.actions[i].at_us - (i >= from ? by_us : 0), "%s",
                     s->best.actions[i].order);
    return try(s, &candidate);
}

static void shorten_times(struct shrinking *s)
{
    for (size_t i = 0; i < s->best.count; i++)
        while (try_sooner(s, i))
            ;
}

/* Halves the size or the number of the commands of a `propose`. */
static bool try_smaller(struct shrinking *s, size_t at, bool halves_size)
{
    struct schedule candidate = {0};
    char node[32];
    unsigned count;
    unsigned len;

    if (sscanf(s->best.actions[at].order, "propose %31s %u %u", node, &count,
               &len) != 3 ||
        (halves_size ? len <= SIZES_SMALL_BYTES : count <= 1))
        return false;
    schedule_copy(&candidate, &s->best);
    snprintf(candidate.actions[at].order, ACTION_MAX_BYTES, "propose %s %u %u",
             node, halves_size ? count : count / 2,
             halves_size ? len / 2 : len);
    return try(s, &candidate);
}

static void shrink_proposals(struct shrinking *s)
{
    for (size_t i = 0; i < s->best.count; i++)
        while (try_smaller(s, i, true) || try_smaller(s, i, false))
            ;
}

/* A conversation's terms and logs can shrink too (peers.h). */
static bool simplify(struct shrinking *s)
{
    bool is_simpler = false;

    for (int attempt = PEERS_SIMPLIFICATIONS - 1; attempt >= 0; attempt--) {
        struct schedule candidate = {0};

        if (peers_simplify(&s->best, attempt, &candidate))
            is_simpler |= try(s, &candidate);
    }
    return is_simpler;
}

/* Lowers the number of the schedule's `terms` or `logs` command. */
static bool try_setting(struct shrinking *s, const char *verb, uint64_t value)
{
    const struct action *action = schedule_find(&s->best, verb);
    struct schedule candidate = {0};

    if (action == NULL ||
        strtoull(action->order + strlen(verb), NULL, 10) <= value)
        return false;
    schedule_copy(&candidate, &s->best);
    snprintf(candidate.actions[action - s->best.actions].order,
             ACTION_MAX_BYTES, "%s %llu", verb, (unsigned long long)value);
    return try(s, &candidate);
}

/* A node without a log starts at term 0, and the failure may need it to be far
 * behind the others. So a small gap is tried too. */
static void shrink_start(struct shrinking *s)
{
    if (!try_setting(s, "terms", 0))
        try_setting(s, "terms", SMALL_TERM);
    for (uint64_t count = 0; count < TRIAL_MAX_ENTRIES; count++)
        try_setting(s, "logs", count);
}

int shrink_main(const struct code *code, int argc, char **argv)
{
    struct shrinking s = {0};
    struct schedule first = {0};
    struct plan plan;

    if (!plan_read(&plan, code, argc, argv))
        return 2;
    s.plan = &plan;
    plan_draw(&plan, plan.seed, &first);
    if (!try(&s, &first)) {
        printf("PASS seed=%llu\n", (unsigned long long)plan.seed);
        schedule_free(&plan.fixed);
        return 1;
    }
    try_without_faults(&s);
    shrink_start(&s);
    drop_the_rest(&s);
    while (drop_actions(&s))
        ;
    if (plan.chapter != NULL)
        shrink_proposals(&s);
    shorten_times(&s);
    shrink_start(&s);
    while (drop_actions(&s) || simplify(&s))
        ;
    printf("# ");
    plan_print_failure(&plan, plan.seed, &s.failure, stdout);
    plan_print_config(&plan, plan.seed, &s.best, stdout);
    schedule_print(&s.best, stdout);
    schedule_free(&s.best);
    schedule_free(&plan.fixed);
    return 0;
}
