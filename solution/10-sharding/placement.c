/*
 * placement.c - the optional steps: see placement.h.
 */
// BEGIN SOLUTION
/*
 * A change is one map, planned from the finished map that it replaces. The
 * compare-and-set chooses among the plans of competing controllers, so two
 * controllers need not compute the same plan.
 */
// END SOLUTION
#include "placement.h"

#include "controller.h"
#include "node.h"

// BEGIN SOLUTION
#include <assert.h>
#include <string.h>

static bool has_group(uint32_t groups, int group)
{
    return (groups >> group & 1) != 0;
}

static uint32_t serving_groups(const struct shard_map *map)
{
    uint32_t groups = 0;

    for (int shard = 0; shard < SHARDS; shard++)
        groups |= UINT32_C(1) << map->to[shard];
    return groups;
}

/* Returns the one of `groups` with the fewest shards. */
static int emptiest(uint32_t groups, const int counts[])
{
    int best = 0;

    for (int group = 1; group <= MAX_NODES; group++)
        if (has_group(groups, group) && (!best || counts[group] < counts[best]))
            best = group;
    return best;
}

/* Returns a shard that must move to a group with `fewest` shards, or -1. The
 * shards of groups that leave come first, and then those of the fullest group. */
static int next_to_move(const struct shard_map *map, uint32_t groups,
                        const int counts[], int fewest)
{
    int best = 0;

    for (int shard = 0; shard < SHARDS; shard++) {
        if (!has_group(groups, map->to[shard]))
            return shard;
        if (counts[map->to[shard]] > counts[map->to[best]])
            best = shard;
    }
    return counts[map->to[best]] > fewest + 1 ? best : -1;
}

/* Sets `to` to a balanced placement on `groups`, and returns the number of moves.
 * No group both gives and receives, so no placement needs fewer. */
static int balance(struct shard_map *map, uint32_t groups)
{
    int counts[MAX_NODES + 1] = {0};

    assert(groups != 0);
    for (int shard = 0; shard < SHARDS; shard++)
        counts[map->to[shard]]++;
    for (int moves = 0;; moves++) {
        int target = emptiest(groups, counts);
        int shard = next_to_move(map, groups, counts, counts[target]);

        if (shard < 0)
            return moves;
        assert(map->to[shard] == map->from[shard]);
        counts[map->to[shard]]--;
        counts[target]++;
        map->to[shard] = (uint8_t)target;
    }
}

static int await_finished_map(struct shard_map *map, uint64_t *version)
{
    while (await_map(map, version) == OK) {
        if (memcmp(map->from, map->to, sizeof map->to) == 0)
            return OK;
        if (await_shards_move(0, 0) != OK)
            break;
    }
    return CANCELLED;
}

static int await_change(uint32_t joining, uint32_t leaving)
{
    struct shard_map map;
    uint64_t version;
    bool is_set = false;

    while (!is_set) {
        if (await_finished_map(&map, &version) != OK)
            return CANCELLED;
        uint32_t groups = (serving_groups(&map) | joining) & ~leaving;
        if (groups == 0)
            return PLACEMENT_NO_GROUP;
        if (balance(&map, groups) == 0)
            return OK;
        map.number++;
        if (await_map_swap(version, &map, &is_set) != OK)
            return CANCELLED;
    }
    /* This finishes our map, or a later one, which proves that ours is done. */
    return await_shards_move(0, 0);
}
// END SOLUTION

int await_groups_join(uint32_t groups)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    // | return PLACEMENT_UNWRITTEN;
    return await_change(groups, 0);
    // END SOLUTION
}

int await_groups_leave(uint32_t groups)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    // | return PLACEMENT_UNWRITTEN;
    return await_change(0, groups);
    // END SOLUTION
}
