/*
 * judges.c - who judges the nodes: each replica group has a judge of its own
 * (grader/rules/judge.h).
 */
#include "inside.h"

void judges_init(struct world *world, const int groups[MAX_NODES])
{
    for (int i = 0; i < world->count; i++) {
        int members[MAX_NODES];
        int count = 0;
        struct judge *judge;

        if (world->hosts[i].judge != NULL)
            continue; /* another one of its group came first */
        for (int j = i; j < world->count; j++)
            if (groups[j] == groups[i])
                members[count++] = world->ids[j];
        judge = judge_new(members, count);
        world->judges[world->judge_count++] = judge;
        for (int j = i; j < world->count; j++)
            if (groups[j] == groups[i])
                world->hosts[j].judge = judge;
    }
}

void judges_free(struct world *world)
{
    for (int i = 0; i < world->judge_count; i++)
        judge_free(world->judges[i]);
}

void judges_report(struct world *world)
{
    struct violation violation;

    for (int i = 0; i < world->judge_count; i++)
        while (judge_found(world->judges[i], &violation))
            if (world->watch.violation != NULL)
                world->watch.violation(world->watch.arg, &violation);
}

struct judge *world_judge(const struct world *world, int id)
{
    return host_of(world, id)->judge;
}

void world_judge_all(struct world *world, uint32_t election_min_ms,
                     double fastest_rate)
{
    world->has_raft = true;
    for (int i = 0; i < world->judge_count; i++)
        judge_begin(world->judges[i], election_min_ms, fastest_rate);
}

void world_recall(struct world *world, const struct world *before)
{
    world->has_raft = before->has_raft;
    for (int i = 0; i < world->judge_count; i++)
        judge_recall(world->judges[i], before->judges[i]);
}
