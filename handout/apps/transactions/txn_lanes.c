/*
 * txn_lanes.c - see txn_lanes.h.
 *
 *     A shard's table: (lane u16 | counter u64 | writer u64) ..., by lane
 *
 * A full table has 73,728 bytes, which fit into a frame next to a full shard.
 */
#include "txn_lanes.h"

#include <stdlib.h>

#include "retry.h"
#include "sharding_app.h"
#include "txn_room.h"

#define METHOD_LANES 98

/* ---- The replicated table ------------------------------------------------ */

/* By shard and node: NULL, or the highest ID of each of the node's lanes. */
static struct stamp *voted[SHARDS][MAX_NODES];

/* The ID of the Prepare that is being applied, if it is a first one. */
static struct stamp first_prepare;

static struct stamp *highest_voted(int shard, int lane)
{
    struct stamp **lanes = &voted[shard][lane / LANES_PER_NODE];

    if (!*lanes && !(*lanes = calloc(LANES_PER_NODE, sizeof **lanes)))
        node_fatal("out of memory for the lanes of shard %d", shard);
    return &(*lanes)[lane % LANES_PER_NODE];
}

void txn_lane_begin_vote(const struct txn_request *prepare)
{
    const struct txn_entry *step = &prepare->step;

    if (prepare->lane != NO_LANE &&
        stamp_compare(step->stamp, *highest_voted(step->shard, prepare->lane)) >
            0)
        first_prepare = step->stamp;
}

bool txn_is_first_prepare(const struct txn_entry *entry)
{
    return first_prepare.counter > 0 &&
           stamp_compare(entry->stamp, first_prepare) == 0;
}

void txn_lane_end_vote(const struct txn_request *prepare, enum vote vote)
{
    if (txn_is_first_prepare(&prepare->step) && vote != VOTE_LOCKED)
        *highest_voted(prepare->step.shard, prepare->lane) = first_prepare;
    first_prepare = (struct stamp){0};
}

/* In a table, this lane is followed by the lock of the shard's overdraft. */
#define OVERDRAFT_LANE UINT16_MAX

void txn_lanes_put(int shard, struct buf *out)
{
    if (txn_overdraft(shard)) {
        put_u16(out, OVERDRAFT_LANE);
        put_lock(out, txn_overdraft(shard));
    }
    for (int node = 0; node < MAX_NODES; node++)
        for (int i = 0; voted[shard][node] && i < LANES_PER_NODE; i++)
            if (voted[shard][node][i].counter > 0) {
                put_u16(out, (uint16_t)(node * LANES_PER_NODE + i));
                put_stamp(out, voted[shard][node][i]);
            }
}

bool txn_lanes_get(int shard, struct bytes table)
{
    struct wire_in in = wire_in(table);

    for (int node = 0; node < MAX_NODES; node++) {
        free(voted[shard][node]);
        voted[shard][node] = NULL;
    }
    txn_overdraft_set(shard, NULL);
    while (in.left > 0 && !in.bad) {
        int lane = get_u16(&in);
        if (lane == OVERDRAFT_LANE) {
            struct lock lock = get_lock(&in);
            txn_overdraft_set(shard, &lock);
            continue;
        }
        if (lane >= MAX_LANES)
            return false;
        *highest_voted(shard, lane) = get_stamp(&in);
    }
    return !in.bad;
}

/* ---- This node's lanes --------------------------------------------------- */

static unsigned users[LANES_PER_NODE];

int txn_lane_acquire(void)
{
    int least = 0;

    for (int i = 1; i < LANES_PER_NODE && users[least] > 0; i++)
        if (users[i] < users[least])
            least = i;
    users[least]++;
    return node_id() * LANES_PER_NODE + least;
}

void txn_lane_release(int lane)
{
    users[lane % LANES_PER_NODE]--;
}

/* ---- Upgrades ------------------------------------------------------------ */

/* For labs whose participant.c does not define it. */
[[gnu::weak]]
bool txn_uses_lanes(void)
{
    return false;
}

static int await_serve_lanes(void *arg, const struct rpc_request *request,
                             struct buf *reply)
{
    put_u8(reply, 1);
    return OK;
}

void txn_lanes_start(void)
{
    if (txn_uses_lanes())
        rpc_handle(METHOD_LANES, await_serve_lanes, NULL);
}
