/*
 * disk_room.c - see disk_room.h.
 */
#include "disk_room.h"

#include "co.h"
#include "conclave_addresses.h"
#include "disk.h"
#include "node.h"

#define LOOK_MS 1000 /* between two looks */
#define QUICK_LOOK_MS \
    100 /* if fast writers could fill the disk within LOOK_MS */
#define NEAR_BYTES (UINT64_C(1) << 30)

static bool is_low;
static bool is_near; /* not low, but within NEAR_BYTES of that */

bool disk_is_low(void)
{
    return is_low;
}

bool await_disk_is_low(void)
{
    uint64_t least = (uint64_t)node_config()->min_room_mb << 20;
    uint64_t room;

    if (least == 0 || await_disk_room(&room) != OK)
        return is_low;
    bool was_low = is_low;
    is_low = room < (was_low ? least + least / 4 : least);
    is_near = !is_low && room < least + NEAR_BYTES;
    if (is_low != was_low)
        LOG("disk",
            is_low ? "nearly full: %llu MB free"
                   : "no longer nearly full: %llu MB free",
            (unsigned long long)room >> 20);
    return is_low;
}

static void look(void *arg)
{
    do
        await_disk_is_low();
    while (await_sleep(is_near && conclave_is_deployed() ? QUICK_LOOK_MS
                                                         : LOOK_MS) == OK);
}

void disk_room_start(void)
{
    if (node_config()->min_room_mb > 0)
        co_spawn("free disk space", look, NULL);
}
