/*
 * placement.c - see placement.h. A node runs one change at a time.
 */
#include "placement.h"

#include <string.h>

#include "co.h"
#include "controller.h"
#include "node.h"

#define POLL_MS 5

static bool is_busy;

/* Keeps unplaced shards where they are, up to `limit` in each group and `budget`
 * in total. Returns how many it has kept. */
static int keep(struct shard_map *map, uint32_t groups, int counts[], int limit,
                int budget)
{
    int kept = 0;

    for (int shard = 0; shard < SHARDS && kept < budget; shard++) {
        int owner = map->from[shard];

        if (map->to[shard] == 0 && (groups >> owner & 1) != 0 &&
            counts[owner] < limit) {
            map->to[shard] = (uint8_t)owner;
            counts[owner]++;
            kept++;
        }
    }
    return kept;
}

/* Deals out unplaced shards to the groups that have fewer than `limit`. */
static void deal(struct shard_map *map, uint32_t groups, int counts[],
                 int limit)
{
    for (int round = 0; round < limit; round++) {
        for (int group = MAX_NODES; group >= 1; group--) {
            uint8_t *unplaced = memchr(map->to, 0, SHARDS);

            if (unplaced && (groups >> group & 1) != 0 &&
                counts[group] == round) {
                *unplaced = (uint8_t)group;
                counts[group]++;
            }
        }
    }
}

static void plan(struct shard_map *map, uint32_t groups)
{
    int counts[MAX_NODES + 1] = {0};
    int members = 0;

    for (int group = 1; group <= MAX_NODES; group++)
        members += (int)(groups >> group & 1);
    int share = SHARDS / members;
    memset(map->to, 0, SHARDS);
    keep(map, groups, counts, share, SHARDS);
    keep(map, groups, counts, share + 1, SHARDS % members);
    deal(map, groups, counts, share + 1);
}

static bool is_finished(const struct shard_map *map)
{
    return memcmp(map->from, map->to, SHARDS) == 0;
}

static int await_alone(uint32_t added, uint32_t removed)
{
    struct shard_map map;
    struct shard_map tried = {0};
    uint64_t version;
    bool is_set = false;

    while (!is_set) {
        if (await_map(&map, &version) != OK)
            return CANCELLED;
        if (map.number == tried.number && memcmp(map.to, tried.to, SHARDS) == 0)
            break;
        if (!is_finished(&map)) {
            if (await_shards_move(0, 0) != OK)
                return CANCELLED;
            continue;
        }
        uint32_t groups = added;
        for (int shard = 0; shard < SHARDS; shard++)
            groups |= (1u << map.to[shard]) & ~removed;
        if (groups == 0)
            return PLACEMENT_NO_GROUP;
        plan(&map, groups);
        if (is_finished(&map))
            return OK;
        map.number++;
        tried = map;
        if (await_map_swap(version, &map, &is_set) != OK)
            return CANCELLED;
    }
    return await_shards_move(0, 0);
}

static int await_change(uint32_t added, uint32_t removed)
{
    while (is_busy)
        if (await_sleep(POLL_MS) != OK)
            return CANCELLED;
    is_busy = true;
    int outcome = await_alone(added, removed);
    is_busy = false;
    return outcome;
}

int await_groups_join(uint32_t groups)
{
    return await_change(groups, 0);
}

int await_groups_leave(uint32_t groups)
{
    return await_change(0, groups);
}
