/*
 * txn_entry.c - see txn_entry.h.
 *
 *     format u8 (4) | stamp_ms u64 | act u8 | shard u8 | counter u64 | writer u64 |
 *         Prepare: home u8, commands      End: commits u8      Forget: nothing
 *
 * stamp_ms is the entry's time, and stands where a command's entry has it:
 * whoever proposes the entry for another node puts its own there (shard_ask.c).
 */
#include "node.h"
#include "txn_app.h"

#define TXN_FORMAT 4

int stamp_compare(struct stamp a, struct stamp b)
{
    if (a.counter != b.counter)
        return a.counter < b.counter ? -1 : 1;
    return (a.writer > b.writer) - (a.writer < b.writer);
}

void put_stamp(struct buf *out, struct stamp stamp)
{
    put_u64(out, stamp.counter);
    put_u64(out, stamp.writer);
}

struct stamp get_stamp(struct wire_in *in)
{
    uint64_t counter = get_u64(in);

    return (struct stamp){counter, get_u64(in)};
}

void put_lock(struct buf *out, const struct lock *lock)
{
    put_stamp(out, lock->stamp);
    put_u8(out, (uint8_t)lock->shard);
    put_u8(out, (uint8_t)lock->home);
}

struct lock get_lock(struct wire_in *in)
{
    struct lock lock = {.stamp = get_stamp(in)};

    lock.shard = get_u8(in);
    lock.home = get_u8(in);
    if (lock.shard >= SHARDS || lock.home >= SHARDS) {
        in->bad = true;
        lock.shard = lock.home = 0;
    }
    return lock;
}

void put_vote(struct buf *out, enum vote vote)
{
    put_u8(out, (uint8_t)vote);
}

enum vote get_vote(struct wire_in *in)
{
    return (enum vote)get_u8(in);
}

bool is_refusal(struct bytes answer)
{
    struct wire_in in = wire_in(answer);
    enum kv_kind kind = get_kv_answer(&in).kind;

    return kind == KV_WRONG_VERSION || kind == KV_NOT_A_NUMBER ||
           kind == KV_TOO_LONG || kind == KV_SHARD_FULL;
}

/* ---- Entries ------------------------------------------------------------- */

void put_txn_entry(struct buf *out, const struct txn_entry *entry)
{
    put_u8(out, TXN_FORMAT);
    put_u64(out, 0);
    put_u8(out, (uint8_t)entry->act);
    put_u8(out, (uint8_t)entry->shard);
    put_stamp(out, entry->stamp);
    if (entry->act == TXN_PREPARE) {
        put_u8(out, (uint8_t)entry->home);
        put_bytes(out, entry->commands);
    }
    if (entry->act == TXN_END)
        put_u8(out, entry->commits);
}

bool get_txn_entry(struct bytes entry, struct txn_entry *step)
{
    struct wire_in in = wire_in(entry);

    if (entry.len == 0 || get_u8(&in) != TXN_FORMAT)
        return false;
    uint64_t stamp_ms = get_u64(&in);
    *step = (struct txn_entry){.act = (enum txn_act)get_u8(&in)};
    step->shard = get_u8(&in);
    step->stamp = get_stamp(&in);
    if (step->act == TXN_PREPARE) {
        step->home = get_u8(&in);
        step->commands = get_rest(&in);
    }
    if (step->act == TXN_END)
        step->commits = get_bool(&in);
    if (wire_end(&in) != OK || step->shard >= SHARDS || step->home >= SHARDS ||
        step->act < TXN_PREPARE || step->act > TXN_FORGET)
        node_fatal("the log holds an invalid transaction step; it may have "
                   "been written by a newer kit");
    pairs_advance(stamp_ms);
    return true;
}
