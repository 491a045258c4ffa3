/*
 * shard_sessions.c - see shard_sessions.h.
 *
 * Each shard's table is a list: who wrote longest ago is first, and is
 * forgotten when there are more than sessions_max, or than can travel. A table
 * as bytes: length u32, then for each session its number u64, sequence u64, and
 * last answer (length u32, bytes). What transactions have locked in the shard
 * goes with it, as a span of its own. Their lanes, if there are any, are stored as
 * the answer of session 0, a number that no client gets.
 */
#include "shard_sessions.h"

#include <stdlib.h>

#include "node.h"
#include "shard_entry.h"
#include "shard_locks.h"
#include "sharding_app.h"

#define MOST_SESSIONS 1000 /* of a shard: with its keys they fit into a frame */
#define LANES_SESSION 0

/* What a shard knows of a client. */
struct writer {
    struct list order; /* its place in the shard's list */
    uint64_t session;  /* the number that it was given */
    uint64_t last;     /* of its requests that was done; 0: none */
    struct buf told;   /* what that was answered */
};

static struct {
    struct list writers; /* who wrote longest ago is first */
    uint32_t count;      /* how many */
} tables[SHARDS];

/* A shard's list, begun when it is first asked for. */
static struct list *writers_of(int shard)
{
    if (!tables[shard].writers.next)
        list_init(&tables[shard].writers);
    return &tables[shard].writers;
}

static struct writer *find(int shard, uint64_t session)
{
    if (shard < 0)
        return NULL;
    list_each(at, writers_of(shard)) {
        struct writer *writer = list_entry(at, struct writer, order);
        if (writer->session == session)
            return writer;
    }
    return NULL;
}

static struct writer *add(int shard, uint64_t session)
{
    struct writer *writer = calloc(1, sizeof *writer);

    if (!writer)
        node_fatal("out of memory for a session of shard %d", shard);
    writer->session = session;
    list_add(writers_of(shard), &writer->order);
    tables[shard].count++;
    return writer;
}

static void drop_first(int shard)
{
    struct writer *first = list_entry(writers_of(shard)->next, struct writer,
                                      order);

    list_remove(&first->order);
    tables[shard].count--;
    buf_free(&first->told);
    free(first);
}

void shard_session_open(int shard, uint64_t session)
{
    if (shard < 0)
        return;
    add(shard, session);
    if (tables[shard].count > MOST_SESSIONS ||
        tables[shard].count > node_config()->sessions_max)
        drop_first(shard);
}

enum session_verdict shard_session_look(int shard, uint64_t session,
                                        uint64_t sequence, struct buf *answer)
{
    const struct writer *writer = find(shard, session);

    if (writer && writer->last == sequence)
        put_bytes(answer, buf_span(&writer->told));
    return !writer                    ? SESSION_UNKNOWN
           : writer->last == sequence ? SESSION_REPEATED
           : writer->last > sequence  ? SESSION_OLD
                                      : SESSION_FRESH;
}

void shard_session_remember(int shard, uint64_t session, uint64_t sequence,
                            struct bytes answer)
{
    struct writer *writer = find(shard, session);

    if (!writer)
        return;
    writer->last = sequence;
    writer->told.len = 0;
    put_bytes(&writer->told, answer);
    list_remove(&writer->order);
    list_add(writers_of(shard), &writer->order);
}

void put_shard_sessions(int shard, struct buf *out)
{
    struct buf table = {0};
    struct buf lanes = {0};

    txn_lanes_put(shard, &lanes);
    if (lanes.len > 0) {
        put_u64(&table, LANES_SESSION);
        put_u64(&table, 0);
        put_span(&table, buf_span(&lanes));
    }
    buf_free(&lanes);
    list_each(at, writers_of(shard)) {
        const struct writer *writer = list_entry(at, struct writer, order);
        put_u64(&table, writer->session);
        put_u64(&table, writer->last);
        put_span(&table, buf_span(&writer->told));
    }
    put_span(out, buf_span(&table));
    buf_clear(&table);
    locks_put(shard, &table);
    put_span(out, buf_span(&table));
    buf_free(&table);
}

void get_shard_sessions(int shard, struct wire_in *in)
{
    struct wire_in table = wire_in(get_span(in));
    struct wire_in locks = wire_in(get_span(in));

    shard_count_anew(shard); /* all that it holds is replaced */
    shard_drop_sessions(shard);
    while (table.left > 0 && !table.bad) {
        uint64_t session = get_u64(&table);
        uint64_t last = get_u64(&table);
        struct bytes told = get_span(&table);
        if (session == LANES_SESSION) {
            table.bad |= !txn_lanes_get(shard, told);
            continue;
        }
        struct writer *writer = add(shard, session);
        writer->last = last;
        put_bytes(&writer->told, told);
    }
    locks_get(shard, &locks);
    shard_count_locks(shard);
    in->bad |= table.bad || locks.bad;
}

void shard_drop_sessions(int shard)
{
    while (!list_empty(writers_of(shard)))
        drop_first(shard);
    locks_drop(shard);
    shard_uncount_locks(shard);
    txn_lanes_get(shard, bytes_of(NULL, 0));
}
