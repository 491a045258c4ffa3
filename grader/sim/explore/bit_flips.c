/*
 * bit_flips.c - see bit_flips.h.
 */
#include "bit_flips.h"

#include <string.h>

#include "../world/inside.h"
#include "powercut.h"
#include "trial_run.h"

#define FLIPS_CHANCE 0x666c6970 /* names the random stream */
#define FLIPS        4          /* per seed, each in a copy of its own */
#define TRIES        400        /* to find a byte for one */
#define SAME_BYTES   64         /* from that byte on, which must not change */
#define SYNC_US      300000     /* much longer than a healthy sync takes */
#define RULE         "damage-noticed"
#define EXPECTED                                                         \
    "a node with a damaged file either exits with an error message, or " \
    "recovers every entry that it has acknowledged"

struct flip {
    const char *file; /* NULL: no byte was found */
    size_t offset;
    unsigned bit;
};

/* The world in which the damaged node starts. */
struct copy {
    struct run *run;
    struct world *world;
    struct witness *witness;
    int victim;
    uint64_t last_index; /* that the victim must recover */
    char damage[128];    /* in words */
    bool is_opened;
    bool has_ended;
};

/* ---- Choosing a byte --------------------------------------------------- */

static size_t total_bytes(const struct disk *disk)
{
    const char *name;
    size_t total = 0;

    for (size_t i = 0; (name = disk_name(disk, i)) != NULL; i++) {
        size_t len;
        bool is_there;

        disk_bytes(disk, name, &len, &is_there);
        total += len;
    }
    return total;
}

/* The byte at a position in the concatenation of the disk's files. */
static struct flip flip_at(const struct disk *disk, size_t position)
{
    for (size_t i = 0;; i++) {
        const char *name = disk_name(disk, i);
        size_t len;
        bool is_there;

        disk_bytes(disk, name, &len, &is_there);
        if (position < len)
            return (struct flip){.file = name, .offset = position};
        position -= len;
    }
}

/* Zeros are mostly reserved space. A byte that differs from the one before it is
 * rarely the filler of a command, and so mostly a part of the file's format. */
static bool is_suitable(const struct disk *before, const struct disk *now,
                        const struct flip *flip, bool wants_format)
{
    size_t old_len;
    size_t new_len;
    bool is_there;
    const uint8_t *old = disk_bytes(before, flip->file, &old_len, &is_there);
    const uint8_t *new = disk_bytes(now, flip->file, &new_len, &is_there);
    size_t at = flip->offset;
    size_t end = at + SAME_BYTES < old_len ? at + SAME_BYTES : old_len;

    if (new == NULL || new_len < end || memcmp(old + at, new + at, end - at))
        return false;
    return wants_format ? at == 0 || old[at] != old[at - 1] : old[at] != 0;
}

static struct flip draw_flip(const struct disk *before, const struct disk *now,
                             struct rng *chance, bool wants_format)
{
    size_t total = total_bytes(before);

    for (int i = 0; total > 0 && i < TRIES; i++) {
        struct flip flip = flip_at(before, rng_next(chance) % total);

        flip.bit = rng_below(chance, 8);
        if (is_suitable(before, now, &flip, wants_format))
            return flip;
    }
    return (struct flip){0};
}

/* ---- Starting the damaged node ----------------------------------------- */

static void on_act(void *arg, int id, const char *what, uint64_t term,
                   uint64_t last_index, const void *data, size_t len)
{
    struct copy *copy = arg;

    if (id != copy->victim || strcmp(what, "opened") != 0)
        return;
    copy->is_opened = true;
    if (last_index < copy->last_index)
        run_fail(copy->run, RULE, id, EXPECTED,
                 "%s; the node started with a log that ends at index %llu, but "
                 "it had acknowledged the entries up to index %llu",
                 copy->damage, (unsigned long long)last_index,
                 (unsigned long long)copy->last_index);
}

static void on_machine(void *arg, const struct act *act)
{
    struct copy *copy = arg;

    if (act->kind == ACT_APPLY && act->index > copy->last_index)
        return;
    witness_act(copy->witness, act);
    if (witness_wrong(copy->witness) != NULL)
        run_fail(copy->run, RULE, copy->victim, EXPECTED,
                 "%s; the node started, and then %s", copy->damage,
                 witness_wrong(copy->witness)->observed);
}

static void on_ended(void *arg, int id, enum world_end end, const char *how)
{
    struct copy *copy = arg;
    char text[TRIAL_MAX_TEXT];

    copy->has_ended = true;
    if (end == END_FATAL)
        return;
    snprintf(text, sizeof(text), "%s (%s)", how, copy->damage);
    run_fail_end(copy->run, id, end, text, false);
}

static bool step(struct copy *copy)
{
    return !copy->has_ended && !copy->run->result->has_failed &&
           world_step(copy->world, POWERCUT_LIMIT_US);
}

static void start_node(struct copy *copy, int id, const struct flip *flip)
{
    struct world *original = copy->run->world;
    struct disk *disk = world_disk(copy->world, id);
    struct world_start start = {
        .incarnation = host_of(original, id)->incarnation + 1};

    powercut_copy_disk(disk, world_disk(original, id));
    if (flip != NULL)
        disk_flip(disk, flip->file, flip->offset, flip->bit);
    world_start(copy->world, id, &start);
}

/* The peers are needed only if the victim starts, so that it applies its log. */
static void run_copy(struct copy *copy, const struct flip *flip)
{
    start_node(copy, copy->victim, flip);
    while (!copy->is_opened)
        if (!step(copy))
            return;
    for (int id = 1; id <= copy->run->trial->nodes; id++)
        if (id != copy->victim)
            start_node(copy, id, NULL);
    while (witness_at(copy->witness, copy->victim) < copy->last_index)
        if (!step(copy))
            return;
}

static void try_flip(struct run *run, int victim, uint64_t last_index,
                     const struct flip *flip)
{
    struct copy copy = {.run = run,
                        .witness = witness_new(),
                        .victim = victim,
                        .last_index = last_index};
    struct world_watch watch = {
        .arg = &copy, .act = on_act, .machine = on_machine, .ended = on_ended};

    snprintf(copy.damage, sizeof(copy.damage),
             "the test flipped bit %u of byte %zu in a copy of node %d's file "
             "%.40s",
             flip->bit, flip->offset, victim, flip->file);
    witness_copy(copy.witness, run->witness);
    copy.world = powercut_world(run, run->trial->seed, &watch);
    run_copy(&copy, flip);
    run->copy_upcalls += world_counts(copy.world).upcalls;
    world_free(copy.world);
    witness_free(copy.witness);
}

/* Returns whether one more entry has followed the victim's log, and nothing else
 * has happened. A snapshot could have rewritten the whole log as one batch. */
static bool extend_log(struct run *run, int victim, uint64_t term)
{
    uint64_t later_term;

    if (!trial_commit_one(run, world_now_us(run->world) + TRIAL_PROGRESS_US) ||
        !run_pass(run, world_now_us(run->world) + SYNC_US))
        return false;
    world_leader(run->world, &later_term);
    return later_term == term && !run->has_new_snapshot &&
           witness_at(run->witness, victim) == witness_highest(run->witness);
}

void bit_flips_check(struct run *run)
{
    uint64_t last_index = witness_highest_answered(run->witness);
    uint64_t term;
    int leader = world_leader(run->world, &term);
    /* A leader need not sync its own log, unless it is alone. */
    int victim = leader == NO_NODE ? 1 : leader % run->trial->nodes + 1;
    struct disk *disk = world_disk(run->world, victim);
    struct rng chance;

    run->has_new_snapshot = false;
    if (!run_pass(run, world_now_us(run->world) + SYNC_US))
        return;
    struct disk *before = disk_new(0, victim);

    powercut_copy_disk(before, disk);
    rng_init(&chance, run->trial->seed, FLIPS_CHANCE, 0, 0);
    if (extend_log(run, victim, term))
        for (int i = 0; i < FLIPS && !run_is_over(run); i++) {
            struct flip flip = draw_flip(before, disk, &chance, i % 2 == 1);

            if (flip.file != NULL)
                try_flip(run, victim, last_index, &flip);
        }
    disk_free(before);
}
