/*
 * routing.h - optional: a request finds the group that serves its shard.
 *
 *     await_shard --> await_txn_route --> await_txn_group --> a group's leader
 *      provided            yours             provided
 *
 * controller.h describes the shard map, and await_map.
 */
#ifndef CONCLAVE_ROUTING_H
#define CONCLAVE_ROUTING_H

#include "wire.h"

struct shard_map;

enum {
    ROUTE_ELSEWHERE = -62, /* the group does not serve the shard */
    ROUTE_UNWRITTEN = -63, /* the skeleton's result: the kit routes instead */
};

/* ---- routing.c: what you write ------------------------------------------- */

/*
 * Has the group that serves `shard` execute `request`, and appends that group's
 * answer once; it may be empty. A request may be executed several times.
 * Returns OK, or CANCELLED when the current token fires. `request` and `answer`
 * are valid only until the call returns.
 */
int await_txn_route(int shard, struct bytes request, struct buf *answer);

/* ---- Provided ------------------------------------------------------------ */

/*
 * Resends a request to the nodes of one group until its leader replies, without
 * a time limit. Returns OK and appends the answer if the group serves the shard.
 * Otherwise it appends nothing, and returns ROUTE_ELSEWHERE, or CANCELLED when
 * the current token fires.
 */
int await_txn_group(int group, struct bytes request, struct buf *answer);

/*
 * The map that this node saw last, which may be of any age. Every await_map on
 * this node replaces it, so it can change during any wait.
 */
const struct shard_map *known_map(void);

#endif
