/*
 * chapter.c - see chapter.h.
 */
#include "chapter.h"

#include <string.h>

#include "sizes.h"
#include "timed_faults.h"

static const struct chapter chapters[] = {
    {.plan = "log-sizes", .kind = TRIAL_LOG},
    {.plan = "disk-power", .kind = TRIAL_DISK},
    {.plan = "disk-damage", .kind = TRIAL_DISK, .has_damage = true},
    {.plan = "disk-snapshots",
     .kind = TRIAL_DISK,
     .has_damage = true,
     .has_snapshots = true},
    {.plan = "store-commands", .kind = TRIAL_STORE},
    {.plan = "store-snapshots",
     .kind = TRIAL_STORE,
     .has_damage = true,
     .has_snapshots = true},
    {.plan = "store-sessions",
     .kind = TRIAL_STORE,
     .has_damage = true,
     .has_snapshots = true,
     .has_sessions = true},
};

const struct chapter *chapter_find(const char *plan)
{
    for (size_t i = 0; i < sizeof(chapters) / sizeof(chapters[0]); i++)
        if (strcmp(chapters[i].plan, plan) == 0)
            return &chapters[i];
    return NULL;
}

void chapter_draw(struct schedule *schedule, const struct trial *trial)
{
    static const char *const damage[] = {
        "torn=0.", "stay=0.", "fail=0.", "fail_at=", "room=", "names=", NULL};

    if (trial->kind != TRIAL_LOG && !trial->chapter->has_damage)
        schedule_remove_containing(schedule, damage);
    timed_faults_draw(schedule, trial);
    sizes_apply(schedule, trial);
}
