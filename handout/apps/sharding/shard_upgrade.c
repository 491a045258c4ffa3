/*
 * shard_upgrade.c - see shard_upgrade.h.
 *
 *     The entry:   one KV_TICK, whose fields have a bit that no command has
 *     A snapshot:  SNAPSHOT_MARK precedes the lab's first chunk
 */
#include "shard_upgrade.h"

#include "co.h"
#include "kv_ask.h"
#include "node.h"
#include "raft.h"
#include "retry.h"
#include "shard_growth.h"
#include "sharding_app.h"
#include "store.h"

#define METHOD_KIT    63
#define SNAPSHOT_MARK UINT64_C(0x36314e43ffffffff)

/* Below this, neither set of rules refuses anything. */
#define SMALL_BYTES (SHARD_MAX_BYTES / 8)

static const uint8_t upgrade_command[] = {KV_TICK, 32, 0, 0};

static bool is_upgraded;  /* replicated */
static bool is_upgrading; /* this node is attempting it */
static struct cond attempt_ended;

bool shard_is_upgraded(void)
{
    return is_upgraded;
}

/* ---- The state machine --------------------------------------------------- */

static struct machine inner;

static void await_apply(uint64_t index, struct bytes entry, struct buf *result)
{
    struct wire_in in = wire_in(entry);
    uint64_t stamp_ms;

    if (get_kv_head(&in, &stamp_ms) == 1 && !in.bad &&
        bytes_equal(get_rest(&in),
                    bytes_of(upgrade_command, sizeof upgrade_command))) {
        pairs_advance(stamp_ms);
        is_upgraded = true;
    } else {
        inner.await_apply(index, entry, result);
    }
}

static void snapshot(bool is_first, struct buf *piece)
{
    struct buf marked = {0};

    inner.snapshot(is_first, piece);
    if (!is_first || !is_upgraded)
        return;
    put_u64(&marked, SNAPSHOT_MARK);
    put_bytes(&marked, buf_span(piece));
    buf_free(piece);
    *piece = marked;
}

static int restore(bool is_first, struct bytes piece)
{
    struct wire_in in = wire_in(piece);

    if (is_first)
        is_upgraded = get_u64(&in) == SNAPSHOT_MARK;
    return inner.restore(is_first, is_upgraded ? get_rest(&in) : piece);
}

/* No kit has stored a state with shards as one block. */
static bool is_whole(struct bytes start)
{
    return false;
}

struct machine shard_machine_of(const struct machine *machine)
{
    inner = *machine;
    pairs_classify(shard_of, SHARD_PAIR_BYTES);
    return (struct machine){.await_apply = await_apply,
                            .snapshot = snapshot,
                            .restore = restore,
                            .is_whole = is_whole};
}

static int await_serve_kit(void *arg, const struct rpc_request *request,
                           struct buf *reply)
{
    put_u32(reply, UINT32_MAX);
    return OK;
}

void shard_upgrade_start(void)
{
    cond_init(&attempt_ended, "the upgrade of the group");
    rpc_handle(METHOD_KIT, await_serve_kit, NULL);
}

/* ---- At the leader ------------------------------------------------------- */

/* Whether a shard may be full by the time that a new entry is applied. */
static bool may_run_out(size_t needed_bytes)
{
    size_t len = needed_bytes;
    uint64_t index = store_last_index();

    for (int i = 0; i < SHARDS; i++)
        len += pairs_class_bytes(i);
    for (; index > machine_index() && len < SMALL_BYTES; index--) {
        if (index <= store_base_index())
            return true; /* a snapshot is being restored */
        len += store_entry(index).data.len;
    }
    return len >= SMALL_BYTES;
}

static bool can_upgrade(void)
{
    return !is_upgraded && raft.role == LEADER;
}

/* Runs in a coroutine of its own, because it may outlast the request's deadline. */
static void upgrade(void *unused)
{
    struct proposal proposal;
    struct buf entry = {0};
    struct buf ignored = {0};

    put_kv_head(&entry, kv_now_ms(), 1);
    put_bytes(&entry, bytes_of(upgrade_command, sizeof upgrade_command));
    if (can_upgrade())
        await_propose(buf_span(&entry), &proposal, &ignored);
    buf_free(&entry);
    buf_free(&ignored);
    is_upgrading = false;
    cond_broadcast(&attempt_ended);
}

void await_shard_upgrade(size_t needed_bytes)
{
    if (!can_upgrade() ||
        !(node_config()->pre_vote || may_run_out(needed_bytes)))
        return;
    if (!is_upgrading)
        co_spawn("upgrade the group", upgrade, NULL);
    is_upgrading = true;
    await_cond(&attempt_ended);
}
