/*
 * shard_route.c - what clients are told whose key another group serves, in the
 * words of Redis: MOVED with the key's slot, TRYAGAIN while its shard is on its
 * way, CROSSSLOT for keys that no single group can serve together.
 *
 * It is told from the map as this node saw it last; with each such answer the
 * node looks at it again.
 */
#include <string.h>

#include "app.h"
#include "client_cluster.h"
#include "client_health.h"
#include "conclave_addresses.h"
#include "conclave_window.h"
#include "conclave_write_rate.h"
#include "kv_ask.h"
#include "kv_clock.h"
#include "kv_entry.h"
#include "node.h"
#include "raft.h"
#include "shard.h"
#include "shard_deadline.h"
#include "shard_upgrade.h"
#include "sharding_app.h"
#include "state.h"

#define PADDING_BYTES 18 /* a pair counts 24 bytes, and a KV_SET at least 6 */
#define CROSSSLOT     "CROSSSLOT Keys in request don't hash to the same slot"

static int own_group(void)
{
    return config_find(node_config(), node_id())->group;
}

static bool has_address(int group)
{
    return is_group(group) && !conclave_is_vacant(group_leader(group));
}

/* Where a group's clients are sent. The last known leader may have died since;
 * any node of its group that is up knows better. */
static const struct config_node *contact_of(int group)
{
    const struct config *all = node_directory();
    const struct config_node *leader = group_leader(group);

    if (!all->pre_vote)
        return leader;
    struct client_health health = client_health();
    for (int i = 0; i < all->node_count; i++)
        if (health.peers[leader->id].is_down && all->nodes[i].group == group &&
            !conclave_is_vacant(&all->nodes[i]))
            leader = &all->nodes[i];
    return leader;
}

/* The position of a request's last key. */
static int last_key(const struct kv_ask *ask)
{
    int last = ask->word->keys[1];

    return last < 0 || last >= ask->argc ? ask->argc - 1 : last;
}

/* The shards of all keys of a request, a bit for each. */
static uint32_t shards_named(const struct kv_ask *ask)
{
    const int *keys = ask->word->keys;
    uint32_t found = 0;

    for (int i = keys[0]; i > 0 && i <= last_key(ask); i += keys[2])
        if (ask->argv[i].len <= KV_MAX_KEY_BYTES)
            found |= 1u << shard_of(ask->argv[i]);
    return found;
}

static bool names_map(const struct kv_ask *ask)
{
    for (int i = ask->word->keys[0]; i > 0 && i <= last_key(ask);
         i += ask->word->keys[2])
        if (bytes_equal(ask->argv[i], shard_map_key()))
            return true;
    return false;
}

/* What cannot be done as one: its parts might be done by halves, unless there
 * are transactions. */
static const char *refuse(const struct kv_ask *ask)
{
    uint32_t named = shards_named(ask);
    bool has_many = (named & (named - 1)) != 0;

    if (ask->word->op == KV_OPEN && ask->argc < 2)
        return "ERR each session belongs to one shard; use SESSION key";
    if (names_map(ask))
        return KV_KEY_TOO_LONG;
    if (has_many && !ask->await_alone && ask->count > 1 &&
        !kv_below.await_together)
        return CROSSSLOT;
    return NULL;
}

/* A shard finds space for a KV_CHECK and the commands that depend on it all at once.
 * This one always holds, because no client can write so long a key. Its value pads
 * the encoded commands to the size that their pairs have in the shard. */
static void add_guard(struct kv_ask *ask, struct kv_list *list, int count)
{
    static const uint8_t name[KV_MAX_KEY_BYTES + 1] = "guard";
    static const struct bytes key = {name, sizeof name};
    static uint8_t padding[PADDING_BYTES * RESP_MAX_ARGS];
    struct kv_command *guard = kv_add(ask, list, KV_CHECK, &key, 1);

    guard->amount = count;
    guard->value = bytes_of(padding, PADDING_BYTES * (size_t)count);
}

static void put_elsewhere(const struct kv_ask *ask, struct buf *out)
{
    const struct shard_map *map = known_map();
    uint32_t named = shards_named(ask);
    int group = 0;
    bool is_moving = false;

    for (int i = 0; i < SHARDS; i++) {
        if ((named >> i & 1) == 0)
            continue;
        if (group != 0 && map->to[i] != group) {
            resp_error(out, CROSSSLOT);
            return;
        }
        group = map->to[i];
        is_moving |= map->from[i] != group;
    }
    refresh_map();
    if (is_moving || group == 0 || group == own_group()) {
        resp_error(out, "TRYAGAIN the key's shard is being moved");
    } else if (has_address(group)) {
        client_put_moved(out, contact_of(group), ask->argv[ask->word->keys[0]]);
    } else {
        kv_below.silent_group = group;
        kv_reply_refusal(ask, PROPOSED_GROUP_DOWN, out);
    }
}

/* Runs of slots that one group serves (client_cluster.h). */
static int ranges(struct client_range found[], int room)
{
    const struct shard_map *map = known_map();
    int count = 0;

    for (int i = 0; i < SHARDS; i++) {
        int last = (i + 1) * (CLIENT_SLOTS / SHARDS) - 1;
        if (!has_address(map->to[i]))
            continue;
        if (count > 0 && map->to[i] == map->to[i - 1]) {
            found[count - 1].last = last;
            continue;
        }
        if (count == room)
            break;
        found[count++] = (struct client_range){
            .first = last + 1 - CLIENT_SLOTS / SHARDS,
            .last = last,
            .group = map->to[i],
            .leader = contact_of(map->to[i])->id};
    }
    return count;
}

/* Whether the commands start with a KV_CHECK that ties several shards together. */
static bool spans_shards(const struct kv_command commands[], uint32_t count)
{
    uint32_t named = 0;

    if (commands[0].op != KV_CHECK)
        return false;
    for (uint32_t i = 0; i < count && i <= commands[0].amount; i++)
        named |= shards_of(&commands[i]);
    return (named & (named - 1)) != 0;
}

/* The shards that this group has started to serve since it was in a state. */
static uint32_t arrived_since(const struct shard before[SHARDS])
{
    uint32_t arrived = 0;

    for (int shard = 0; shard < SHARDS; shard++)
        if (shards[shard].phase == SHARD_SERVING &&
            shards[shard].number != before[shard].number)
            arrived |= UINT32_C(1) << shard;
    return arrived;
}

/* Whether the state still gives this reply to a read. A redirect stays true. */
static bool is_current(const struct kv_command *command, struct bytes reply)
{
    struct wire_in head = wire_in(reply);
    struct buf fresh = {0};

    if (get_kv_answer(&head).kind == KV_ELSEWHERE)
        return true;
    state_read(command, kv_now_ms(), &fresh);
    bool is_same = bytes_equal(buf_span(&fresh), reply);
    buf_free(&fresh);
    return is_same;
}

/*
 * Lab 5 may read first and confirm its leadership afterwards. If a shard arrives
 * in between, its keys were read as missing, so the reads are repeated.
 */
static enum proposed await_own_reads(const struct kv_command reads[],
                                     uint32_t count, struct buf *answers)
{
    size_t start = answers->len;
    bool is_outdated = true;

    while (is_outdated) {
        struct shard before[SHARDS];

        memcpy(before, shards, sizeof before);
        answers->len = start;
        enum proposed outcome = await_shard_kv(reads, count, answers);
        uint32_t arrived = arrived_since(before);
        if (outcome != PROPOSED_OK || arrived == 0)
            return outcome;

        struct wire_in replies = wire_in(buf_span(answers));
        get_bytes(&replies, start);
        is_outdated = false;
        for (uint32_t at = 0; at < count && !is_outdated; at++) {
            struct bytes reply = get_command_answer(&replies);

            is_outdated = (shards_of(&reads[at]) & arrived) != 0 &&
                          !is_current(&reads[at], reply);
        }
    }
    return PROPOSED_OK;
}

static bool is_elsewhere(const struct kv_command *command)
{
    uint32_t named = shards_of(command);

    return named != 0 && shards[__builtin_ctz(named)].phase != SHARD_SERVING;
}

/* A leader without room still redirects the writes of other groups. */
static bool lacks_room_for(const struct kv_command commands[], uint32_t count)
{
    if (!kv_lacks_room())
        return false;
    for (uint32_t i = 0; i < count; i++)
        if (!is_elsewhere(&commands[i]))
            return true;
    return false;
}

enum proposed await_own_shards(const struct kv_command commands[],
                               uint32_t count, struct buf *answers)
{
    if (app_is_recovering())
        return PROPOSED_NOT_LEADER;
    if (kv_is_read(commands, count))
        return await_own_reads(commands, count, answers);
    if (lacks_room_for(commands, count))
        return PROPOSED_BUSY;
    if (!shard_is_upgraded()) {
        /* The older rules would charge such a write to its first shard only. */
        bool needs_upgrade = spans_shards(commands, count);
        size_t len = SHARD_MAX_BYTES;

        if (!needs_upgrade)
            (void)kv_check_limits(commands, count, &len);
        await_shard_upgrade(len);
        if (needs_upgrade && !shard_is_upgraded())
            return PROPOSED_NOT_LEADER;
    }
    struct conclave_window_slot slot;
    enum proposed proposed = await_conclave_window(
        &slot, conclave_entry_bytes(commands, count));
    if (proposed == PROPOSED_OK)
        proposed = await_shard_kv(commands, count, answers);
    conclave_window_leave(&slot, proposed);
    return proposed;
}

static enum proposed await_with_deadline(const struct kv_command commands[],
                                         uint32_t count, struct buf *answers)
{
    struct shard_deadline deadline;

    shard_deadline_open(&deadline);
    enum proposed proposed = await_own_shards(commands, count, answers);
    return shard_deadline_close(&deadline, proposed,
                                !kv_is_read(commands, count));
}

void shard_route_start(void)
{
    shard_upgrade_start();
    shard_deadline_start();
    kv_below.await = await_with_deadline;
    kv_below.own_key = shard_map_key();
    kv_below.refuse = refuse;
    kv_below.add_guard = add_guard;
    kv_below.put_elsewhere = put_elsewhere;
    conclave_rate_hooks.is_elsewhere = is_elsewhere;
    client_ranges = ranges;
}
