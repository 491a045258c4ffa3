/*
 * ledger.c - see ledger.h.
 *
 * The state, and a snapshot of it:
 *
 *     0         8          16
 *     +---------+----------+---------------------------------+
 *     | count   | digest   | the latest commands, each       |
 *     | u64     | u64      | length u32, bytes               |
 *     +---------+----------+---------------------------------+
 *
 * A snapshot is split between commands into pieces of about MACHINE_PIECE_BYTES.
 * Kit 1.0 stored the same bytes without a piece's length in front.
 */
#include "ledger.h"

#include "node.h"

static uint64_t count;  /* commands entered */
static uint64_t digest; /* of all of them, in order */
static struct buf kept; /* the latest, as in a snapshot */

uint64_t ledger_count(void)
{
    return count;
}

uint64_t ledger_digest(void)
{
    return digest;
}

/* FNV-1a over the bytes, on top of what was there. */
static uint64_t digest_of(uint64_t before, struct bytes bytes)
{
    uint64_t hash = before ^ 0xcbf29ce484222325u;

    for (size_t i = 0; i < bytes.len; i++)
        hash = (hash ^ bytes.data[i]) * 0x100000001b3u;
    return hash;
}

/* Drops the oldest commands, many at a time, so that it seldom happens. */
static void drop_oldest(void)
{
    struct wire_in in = wire_in(buf_span(&kept));

    if (kept.len <= 2 * LEDGER_KEPT_BYTES)
        return;
    while (in.left > LEDGER_KEPT_BYTES)
        get_bytes(&in, get_u32(&in));
    buf_drop(&kept, kept.len - in.left);
}

static void await_apply(uint64_t index, struct bytes command,
                        struct buf *result)
{
    if (command.len == 0)
        return;
    count++;
    digest = digest_of(digest, command);
    put_u32(&kept, (uint32_t)command.len);
    put_bytes(&kept, command);
    drop_oldest();
    if (result) {
        put_u64(result, index);
        put_u64(result, digest);
    }
}

/* The length of the first commands that fit into a piece; at least one does. */
static size_t fitting_bytes(struct bytes commands)
{
    struct wire_in in = wire_in(commands);
    size_t len = 0;

    while (in.left > 0) {
        get_span(&in);
        if (len > 0 && commands.len - in.left > MACHINE_PIECE_BYTES)
            break;
        len = commands.len - in.left;
    }
    return len;
}

/* The state is small enough to be copied when its snapshot begins. */
static void snapshot(bool is_first, struct buf *piece)
{
    static struct buf rest; /* the commands of the remaining pieces */

    if (is_first) {
        put_u64(piece, count);
        put_u64(piece, digest);
        buf_clear(&rest);
        put_bytes(&rest, buf_span(&kept));
    }
    size_t len = fitting_bytes(buf_span(&rest));

    put_bytes(piece, bytes_of(rest.data, len));
    buf_drop(&rest, len);
}

static int restore(bool is_first, struct bytes piece)
{
    struct wire_in in = wire_in(piece);
    uint64_t new_count = is_first ? get_u64(&in) : count;
    uint64_t new_digest = is_first ? get_u64(&in) : digest;
    struct bytes commands = get_rest(&in);
    struct wire_in rest = wire_in(commands);

    while (rest.left > 0 && !rest.bad)
        get_bytes(&rest, get_u32(&rest));
    if (in.bad || rest.bad)
        return BAD_BYTES;
    count = new_count;
    digest = new_digest;
    if (is_first)
        buf_clear(&kept);
    put_bytes(&kept, commands);
    return OK;
}

/* Read as one of kit 1.0, a state with a length in front has a count above 2^32, or,
 * if nothing was entered yet, a count without a digest. */
static bool is_whole(struct bytes start)
{
    struct wire_in in = wire_in(start);
    uint64_t old_count = get_u64(&in);
    uint64_t old_digest = get_u64(&in);

    return !in.bad && old_count >> 32 == 0 &&
           (old_count == 0 || old_digest != 0);
}

static int restore_whole(struct bytes state)
{
    return restore(true, state);
}

const struct machine ledger_machine = {
    .await_apply = await_apply,
    .snapshot = snapshot,
    .restore = restore,
    .is_whole = is_whole,
    .restore_whole = restore_whole,
};
