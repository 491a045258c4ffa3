/*
 * sizes.c - see sizes.h.
 */
#include "sizes.h"

#include <string.h>
#include <sys/param.h>

#include "chapter.h"

#define SIZES_CHANCE 0x73697a65 /* names the random streams */
#define KIB          1024u
#define LARGE_BYTES  (32 * KIB) /* larger commands get a smaller cluster */
#define BURST_BYTES  (32 * KIB) /* of commands that are proposed together */
#define SEED_BYTES   (96 * KIB) /* of a seed's commands, unless one is larger */
#define CHOP_BYTES   256 /* larger commands are not sent in tiny pieces */

enum stream { STREAM_LARGEST, STREAM_SEGMENT, STREAM_PROPOSALS };

/* A seed's largest command has more than half of two to one of these powers.
 * Their number is a prime, so that each occurs with every cluster size. */
static const uint8_t powers[] = {6,  13, 17, 9,  14, 11, 8,  15, 12, 13, 7,  18,
                                 10, 14, 12, 16, 11, 13, 9,  20, 14, 8,  12, 10,
                                 13, 15, 6,  17, 11, 14, 12, 7,  13, 10, 19, 9,
                                 14, 11, 13, 16, 12, 8,  15, 10, 13, 17, 12};

uint64_t sizes_any_magnitude(struct rng *chance, uint64_t low,
                             uint32_t doublings)
{
    uint64_t least = low << rng_below(chance, doublings);

    return least + rng_next(chance) % least;
}

uint32_t sizes_largest_bytes(enum trial_kind kind, uint64_t seed)
{
    uint32_t limit = trial_has_store(kind) ? SIZES_MAX_VALUE_BYTES
                                           : SIZES_MAX_COMMAND_BYTES;
    uint32_t bound = 1u << powers[seed % sizeof(powers)];
    struct rng chance;

    rng_init(&chance, seed, SIZES_CHANCE, STREAM_LARGEST, 0);
    if (!rng_chance(&chance, 0.3))
        bound -= rng_below(&chance, bound / 2);
    return MIN(bound, limit);
}

/* A lone node tests its disk as well as a cluster does, but not lab 3. */
int sizes_nodes(enum trial_kind kind, uint64_t seed, int nodes)
{
    if (sizes_largest_bytes(kind, seed) <= LARGE_BYTES)
        return nodes;
    if (kind != TRIAL_LOG && nodes > 3)
        return 1;
    return nodes > 3 ? 3 : nodes;
}

/* Most segments hold few batches, and some are smaller than one. */
static uint32_t segment_bytes(const struct trial *trial, uint32_t largest)
{
    struct rng chance;

    rng_init(&chance, trial->seed, SIZES_CHANCE, STREAM_SEGMENT, 0);
    if (rng_chance(&chance, 0.5))
        return (uint32_t)sizes_any_magnitude(&chance, 4 * KIB, 1);
    return (uint32_t)sizes_any_magnitude(
        &chance, MAX(4 * KIB, MIN(largest, 256 * KIB)), 2);
}

unsigned sizes_config(const struct trial *trial, const char *key,
                      unsigned usual)
{
    uint32_t largest = sizes_largest_bytes(trial->kind, trial->seed);

    if (strcmp(key, "segment_bytes") == 0)
        return segment_bytes(trial, largest);
    if (strcmp(key, "snapshot_chunk_bytes") == 0)
        return MAX(usual, largest / 2);
    if (strcmp(key, "snapshot_log_bytes") != 0)
        return usual;
    return trial->chapter->has_snapshots && usual > 0 ? MAX(usual, largest) : 0;
}

static bool is_proposal(const struct action *action)
{
    return strncmp(action->order, "propose ", 8) == 0;
}

void sizes_apply(struct schedule *schedule, const struct trial *trial)
{
    static const char *const chopped_links[] = {"chunk=", NULL};
    uint32_t largest = sizes_largest_bytes(trial->kind, trial->seed);
    uint32_t burst_bytes = MAX(largest, BURST_BYTES);
    /* A lone node affords more, because it has no peers to send them to. */
    uint32_t left_bytes = MAX(SEED_BYTES, largest) *
                          (trial->nodes == 1 ? 3 : 2);
    uint32_t proposals = 0;
    struct rng chance;

    rng_init(&chance, trial->seed, SIZES_CHANCE, STREAM_PROPOSALS, 0);
    for (size_t i = 0; i < schedule->count; i++)
        proposals += is_proposal(&schedule->actions[i]);
    for (size_t i = 0; i < schedule->count; i++) {
        char *order = schedule->actions[i].order;
        char node[32];
        unsigned count;

        if (sscanf(order, "propose %31s %u", node, &count) != 2)
            continue;
        uint32_t len = rng_chance(&chance, 0.3)
                           ? largest
                           : largest - rng_below(&chance, largest / 2);

        count = MIN(count, burst_bytes / len);
        /* This spreads what is left evenly over the remaining proposals. */
        if (rng_below(&chance, proposals--) >= left_bytes / (count * len))
            continue;
        left_bytes -= count * len;
        snprintf(order, ACTION_MAX_BYTES, "propose %s %u %u", node, count, len);
    }
    if (largest > CHOP_BYTES)
        schedule_remove_containing(schedule, chopped_links);
}
