/*
 * counters.c - the state that the group keeps: keys and their values, which
 * GET, SET, INCRBY and APPEND ask for and change.
 *
 *     command:   the client's words, a span each
 *     answer:    the reply as it goes to the client (resp.h)
 *
 *     snapshot:  count times (key span, value span), oldest key first
 *
 * The whole state travels in every checkpoint, and a checkpoint is one frame:
 * what would make the state longer than MAX_STATE_BYTES is refused. There is room
 * for twice that: the answer to a GET, which travels too, may be as long.
 */
#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "failover.h"
#include "failover_app.h"
#include "map.h"
#include "node.h"
#include "resp.h"
#include "rpc.h"
#include "word.h"

#define MAX_STATE_BYTES (500u << 10) /* of a snapshot */
static_assert(2 * MAX_STATE_BYTES + 4096 <= RPC_MAX_BODY_BYTES,
              "a checkpoint is one frame");

/* A key and its value. */
struct counter {
    struct map_node node; /* in the map */
    struct buf value;     /* what GET answers */
    uint8_t key[];        /* its bytes; node.key says how many */
};

static struct map counters;
static size_t state_bytes; /* of a snapshot */

void counters_start(void)
{
    map_init(&counters, 0);
}

/* What a pair takes in a snapshot. */
static size_t size_of(size_t key_len, size_t value_len)
{
    return 4 + key_len + 4 + value_len;
}

static struct counter *find(struct bytes key)
{
    struct map_node *found = map_find(&counters, key);
    return found ? list_entry(found, struct counter, node) : NULL;
}

/* A key that there is not yet, with an empty value. */
static struct counter *make(struct bytes key)
{
    struct counter *made = calloc(1, sizeof *made + key.len);

    if (!made)
        node_fatal("out of memory for a key of %zu bytes", key.len);
    if (key.len > 0)
        memcpy(made->key, key.data, key.len);
    map_add(&counters, &made->node, bytes_of(made->key, key.len));
    state_bytes += size_of(key.len, 0);
    return made;
}

/* Gives a key a value: kept (bytes of what it has) and what comes behind them.
 * False, and nothing is changed, if the state would be too long. */
static bool write_value(struct bytes key, size_t kept, struct bytes behind)
{
    struct counter *counter = find(key);
    size_t before = counter ? size_of(key.len, counter->value.len) : 0;

    if (state_bytes - before + size_of(key.len, kept + behind.len) >
        MAX_STATE_BYTES)
        return false;
    if (!counter)
        counter = make(key);
    state_bytes -= counter->value.len;
    counter->value.len = kept;
    put_bytes(&counter->value, behind);
    state_bytes += counter->value.len;
    return true;
}

/* ---- Commands --------------------------------------------------------------- */

#define TOO_LONG "ERR the state would be too long for a checkpoint"

static void add(struct bytes key, int64_t amount, struct buf *answer)
{
    const struct counter *counter = find(key);
    int64_t sum = 0;
    char text[24];

    if ((counter && word_to_int(buf_span(&counter->value), &sum) != OK) ||
        ckd_add(&sum, sum, amount)) {
        resp_error(answer, "ERR value is not an integer or out of range");
        return;
    }
    snprintf(text, sizeof text, "%" PRId64, sum);
    if (write_value(key, 0, bytes_text(text)))
        resp_int(answer, sum);
    else
        resp_error(answer, TOO_LONG);
}

static void append(struct bytes key, struct bytes value, struct buf *answer)
{
    const struct counter *counter = find(key);
    size_t len = counter ? counter->value.len : 0;

    if (write_value(key, len, value))
        resp_int(answer, (int64_t)(len + value.len));
    else
        resp_error(answer, TOO_LONG);
}

void counters_execute(struct bytes command, struct buf *answer)
{
    struct wire_in in = wire_in(command);
    struct bytes name = get_span(&in);
    struct bytes key = get_span(&in);
    struct bytes value = in.left > 0 ? get_span(&in) : bytes_text("1");
    int64_t amount = 0;

    if (wire_end(&in) != OK) {
        resp_error(answer, "ERR the bytes do not decode as a command");
    } else if (word_is(name, "GET")) {
        const struct counter *counter = find(key);

        if (counter)
            resp_bulk(answer, buf_span(&counter->value));
        else
            resp_null(answer);
    } else if (word_is(name, "SET")) {
        if (write_value(key, 0, value))
            resp_simple(answer, "OK");
        else
            resp_error(answer, TOO_LONG);
    } else if (word_is(name, "APPEND")) {
        append(key, value, answer);
    } else if (word_to_int(value, &amount) == OK) { /* INCRBY, INCR */
        add(key, amount, answer);
    } else {
        resp_error(answer, "ERR value is not an integer or out of range");
    }
}

/* ---- The whole state -------------------------------------------------------- */

void counters_snapshot(struct buf *out)
{
    list_each(at, &counters.order) {
        const struct counter *counter = list_entry(at, struct counter,
                                                   node.order);

        put_span(out, counter->node.key);
        put_span(out, buf_span(&counter->value));
    }
}

static void forget_all(void)
{
    while (!list_empty(&counters.order)) {
        struct counter *counter = list_entry(counters.order.next,
                                             struct counter, node.order);

        map_remove(&counters, &counter->node);
        buf_free(&counter->value);
        free(counter);
    }
    state_bytes = 0;
}

int counters_restore(struct bytes state)
{
    struct wire_in in = wire_in(state);

    while (in.left > 0 && !in.bad) {
        get_span(&in);
        get_span(&in);
    }
    if (wire_end(&in) != OK)
        return BAD_BYTES;

    forget_all();
    in = wire_in(state);
    while (in.left > 0) {
        struct bytes key = get_span(&in);

        write_value(key, 0, get_span(&in));
    }
    return OK;
}
