/*
 * state_image.c - Lab 5, part A: the state as bytes, and back.
 *
 *     piece        what it holds
 *     the first    'T', time u64, last version u64
 *     each other   'P', a pair: expiry u64, version u64, key, value
 *     the last     'S', the sessions, as they were at the first piece
 */
#include "kv_pairs.h"
#include "session.h"
#include "state.h"

static struct buf sessions; /* of the snapshot that is being made */
static bool has_sessions;   /* they are still to be given */

void state_snapshot(bool is_first, struct buf *piece)
{
    const struct pair *pair;

    if (is_first) {
        buf_clear(&sessions);
        session_snapshot(&sessions);
        has_sessions = true;
        pairs_freeze();
        put_u8(piece, 'T');
        put_u64(piece, pairs_time_ms());
        put_u64(piece, last_version);
    } else if (has_sessions && (pair = pairs_frozen())) {
        put_u8(piece, 'P');
        put_u64(piece, pair->expires_at_ms);
        put_u64(piece, pair->version);
        put_span(piece, pair->node.key);
        put_span(piece, buf_span(&pair->value));
    } else if (has_sessions) {
        put_u8(piece, 'S');
        put_bytes(piece, buf_span(&sessions));
        buf_free(&sessions);
        has_sessions = false;
    }
}

static void take_pair(struct wire_in *in)
{
    uint64_t expires_at_ms = get_u64(in);
    uint64_t version = get_u64(in);
    struct pair *pair = pair_change(get_span(in));

    pair->version = version;
    put_bytes(&pair->value, get_span(in));
    pair_expire(pair, expires_at_ms);
}

int state_restore(bool is_first, struct bytes piece)
{
    struct wire_in in = wire_in(piece);
    uint8_t kind = get_u8(&in);

    if (is_first != (kind == 'T'))
        return BAD_BYTES;
    switch (kind) {
    case 'T':
        pairs_clear();
        pairs_advance(get_u64(&in));
        last_version = get_u64(&in);
        return wire_end(&in);
    case 'P':
        take_pair(&in);
        return wire_end(&in);
    case 'S':
        return session_restore(&in);
    default:
        return BAD_BYTES;
    }
}
