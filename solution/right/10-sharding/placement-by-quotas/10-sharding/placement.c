/*
 * placement.c - see placement.h. Plans are random, and computed from quotas.
 */
#include "placement.h"

#include <string.h>

#include "co.h"
#include "controller.h"
#include "node.h"

#define MAX_BACKOFF_MS 50

static void shuffle(int items[], int count)
{
    for (int i = count - 1; i > 0; i--) {
        int other = (int)node_random_between(0, (uint64_t)i);
        int item = items[i];

        items[i] = items[other];
        items[other] = item;
    }
}

/* The groups with the most shards get the larger quotas. */
static void set_quotas(uint32_t groups, const int owned[], int quotas[])
{
    int members[MAX_NODES];
    int count = 0;

    for (int group = 1; group <= MAX_NODES; group++)
        if ((groups >> group & 1) != 0)
            members[count++] = group;
    shuffle(members, count);
    int larger = SHARDS % count;
    for (int size = SHARDS; size >= 0; size--)
        for (int i = 0; i < count; i++)
            if (owned[members[i]] == size)
                quotas[members[i]] = SHARDS / count + (larger-- > 0 ? 1 : 0);
}

/* Returns the number of moves. */
static int plan(struct shard_map *map, uint32_t groups)
{
    int owned[MAX_NODES + 1] = {0};
    int quotas[MAX_NODES + 1] = {0};
    int order[SHARDS];
    int vacancies[SHARDS];
    int count = 0;

    for (int shard = 0; shard < SHARDS; shard++) {
        owned[map->to[shard]]++;
        order[shard] = shard;
    }
    set_quotas(groups, owned, quotas);
    for (int group = 1; group <= MAX_NODES; group++)
        for (int size = owned[group]; size < quotas[group]; size++)
            vacancies[count++] = group;
    shuffle(order, SHARDS);
    int moves = 0;
    for (int i = 0; i < SHARDS && moves < count; i++) {
        int owner = map->from[order[i]];

        if (owned[owner] > quotas[owner]) {
            owned[owner]--;
            map->to[order[i]] = (uint8_t)vacancies[moves++];
        }
    }
    return moves;
}

static int await_change(uint32_t added, uint32_t removed)
{
    for (;;) {
        struct shard_map map;
        uint64_t version;
        uint32_t groups = added;
        bool is_set;

        if (await_shards_move(0, 0) != OK || await_map(&map, &version) != OK)
            return CANCELLED;
        if (memcmp(map.from, map.to, SHARDS) != 0)
            continue;
        for (int shard = 0; shard < SHARDS; shard++)
            groups |= 1u << map.to[shard];
        groups &= ~removed;
        if (groups == 0)
            return PLACEMENT_NO_GROUP;
        if (plan(&map, groups) == 0)
            return OK;
        map.number++;
        if (await_map_swap(version, &map, &is_set) != OK)
            return CANCELLED;
        if (is_set)
            return await_shards_move(0, 0);
        if (await_sleep((uint32_t)node_random_between(1, MAX_BACKOFF_MS)) != OK)
            return CANCELLED;
    }
}

int await_groups_join(uint32_t groups)
{
    return await_change(groups, 0);
}

int await_groups_leave(uint32_t groups)
{
    return await_change(0, groups);
}
