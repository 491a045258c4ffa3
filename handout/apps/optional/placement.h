/*
 * placement.h - optional: groups join and leave, and the shards follow.
 *
 * A group is *serving* if the finished map gives it a shard. Nothing else
 * records the serving groups. MAX_NODES equals SHARDS, so a balanced placement
 * gives a shard to each of them.
 */
#ifndef CONCLAVE_PLACEMENT_H
#define CONCLAVE_PLACEMENT_H

#include <stdint.h>

enum {
    PLACEMENT_NO_GROUP = -60,  /* no serving group would remain */
    PLACEMENT_UNWRITTEN = -61, /* the skeleton's result */
};

/*
 * Add groups to the serving groups, or remove them, and balance the shards with
 * the fewest moves. `groups` has the bit 1 << group for each group; it is not
 * empty, and names only configured groups, from 1 to MAX_NODES.
 *
 * Both may suspend. They return OK once the change has been carried out, or
 * CANCELLED as soon as a wait does; the change may then still take effect.
 * PLACEMENT_NO_GROUP means that the call has been refused.
 */
int await_groups_join(uint32_t groups);
int await_groups_leave(uint32_t groups);

#endif
