/*
 * shard_room.c - decides whether a shard has space for a write; see sharding_app.h.
 *
 * A shard must fit in one frame when it moves, and nothing may fail then, so the
 * limit applies when values are written. No decision walks the shard's keys.
 *
 * An upgraded group (shard_upgrade.h) charges a write for its growth. Before the
 * upgrade, a group must decide exactly as its stored log did: it charges a write's whole
 * encoding to an estimate, and replaces the estimate by the size when that fails.
 */
#include "shard_growth.h"
#include "shard_locks.h"
#include "shard_upgrade.h"
#include "sharding_app.h"

/* No command adds more than so many bytes for each byte of its encoding. */
#define MAX_GROWTH_FACTOR 5

static struct {
    size_t estimate_bytes;   /* 0: there is none */
    size_t locks_bytes;      /* when they were last measured */
    bool are_locks_measured; /* they have not changed since */
} rooms[SHARDS];

bool shard_ignores_limit;

static size_t measure_locks(int shard)
{
    struct buf locks = {0};

    if (!rooms[shard].are_locks_measured) {
        locks_put(shard, &locks);
        rooms[shard].locks_bytes = locks.len;
        buf_free(&locks);
    }
    return rooms[shard].locks_bytes;
}

static size_t size_of(int shard)
{
    return pairs_class_bytes(shard) + measure_locks(shard);
}

static bool fits_estimate(int shard, size_t more)
{
    return rooms[shard].estimate_bytes > 0 &&
           rooms[shard].estimate_bytes + more <= SHARD_MAX_BYTES;
}

bool shard_would_fit(int shard, size_t more)
{
    return size_of(shard) + more <= SHARD_MAX_BYTES;
}

bool shard_has_room(int shard, size_t more)
{
    if (shard_is_upgraded())
        return shard_would_fit(shard, more);
    if (!fits_estimate(shard, more))
        rooms[shard].estimate_bytes = size_of(shard) + 1;
    if (!fits_estimate(shard, more))
        return false;
    rooms[shard].estimate_bytes += more;
    return true;
}

bool shard_admits(const struct shard_part *part)
{
    if (shard_ignores_limit || part->shard < 0 || KV_IS_READ(part->op) ||
        part->op == KV_DEL)
        return true;
    if (!shard_is_upgraded())
        return shard_has_room(part->shard, SHARD_PAIR_BYTES + part->bytes.len);
    if (part->shards == 1u << part->shard &&
        shard_would_fit(part->shard, MAX_GROWTH_FACTOR * part->bytes.len))
        return true;

    struct shard_growth growth = shard_growth_of(part->bytes);
    for (int i = 0; i < SHARDS; i++)
        if (growth.bytes[i] > 0 && !shard_would_fit(i, (size_t)growth.bytes[i]))
            return false;
    return true;
}

void shard_count_anew(int shard)
{
    rooms[shard].estimate_bytes = 0;
    shard_uncount_locks(shard);
}

void shard_uncount_locks(int shard)
{
    rooms[shard].are_locks_measured = false;
}

void shard_count_locks(int shard)
{
    size_t before = rooms[shard].locks_bytes;

    shard_uncount_locks(shard);
    size_t now = measure_locks(shard);
    rooms[shard].are_locks_measured = true;
    if (rooms[shard].estimate_bytes > 0 && now > before)
        rooms[shard].estimate_bytes += now - before;
}
