/*
 * shard_growth.c - see shard_growth.h.
 *
 * The commands are executed on outlines of the pairs that they name, by the rules of
 * labs/5-kv/formats.md ("What entries do"). The cost depends only on the commands.
 */
#include "shard_growth.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "node.h"
#include "sharding_app.h"
#include "word.h"

#define MAX_NUMBER_BYTES 20 /* of -9223372036854775808 */

/* The facts about a pair that decide the effect of a command on its size. */
struct outline {
    struct map_node node;
    int64_t former_bytes; /* before the first command */
    uint64_t version;     /* 0: the key does not exist */
    size_t value_bytes;
    char start[MAX_NUMBER_BYTES + 1]; /* of the value */
};

static struct map outlines; /* empty between calls */

static int64_t size_of(const struct outline *pair)
{
    size_t len = SHARD_PAIR_BYTES + pair->node.key.len + pair->value_bytes;

    return pair->version > 0 ? (int64_t)len : 0;
}

static void append(struct outline *pair, struct bytes more)
{
    size_t at = pair->value_bytes;

    for (size_t i = 0; i < more.len && at < MAX_NUMBER_BYTES; i++)
        pair->start[at++] = (char)more.data[i];
    pair->value_bytes += more.len;
}

static struct outline *outline_of(struct bytes key)
{
    struct map_node *node = map_find(&outlines, key);

    if (node)
        return list_entry(node, struct outline, node);
    const struct pair *stored = pair_find(key);
    struct outline *pair = calloc(1, sizeof *pair);
    if (!pair)
        node_fatal("out of memory for the size of a write");
    map_add(&outlines, &pair->node, key);
    if (stored) {
        pair->version = stored->version;
        append(pair, buf_span(&stored->value));
    }
    pair->former_bytes = size_of(pair);
    return pair;
}

static bool has_version(const struct outline *pair, uint64_t version)
{
    return version == KV_ANY_VERSION ? pair->version > 0
                                     : pair->version == version;
}

static bool increment(struct outline *pair, int64_t amount)
{
    struct bytes text = bytes_of(pair->start, pair->value_bytes);
    int64_t number = 0;

    if (text.len > MAX_NUMBER_BYTES ||
        (pair->version > 0 && word_to_int(text, &number) != OK) ||
        ckd_add(&number, number, amount))
        return false;
    pair->value_bytes = (size_t)snprintf(pair->start, sizeof pair->start,
                                         "%" PRId64, number);
    return true;
}

/* Changes a value. Returns whether the command takes a version. */
static bool write_value(struct outline *pair, const struct kv_command *command)
{
    switch (command->op) {
    case KV_CAS:
    case KV_SET:
        if (command->op == KV_CAS && !has_version(pair, command->version))
            return false;
        pair->value_bytes = 0;
        append(pair, command->value);
        return true;
    case KV_APPEND:
        if (pair->value_bytes + command->value.len > KV_MAX_VALUE_BYTES)
            return false;
        append(pair, command->value);
        return true;
    case KV_INCRBY:
        return increment(pair, command->amount);
    case KV_DEL:
        pair->value_bytes = 0;
        return pair->version > 0;
    default:
        return command->op == KV_EXPIRE && pair->version > 0;
    }
}

static void execute(struct wire_in in)
{
    uint64_t version = last_version;
    int64_t left_out = 0;

    while (in.left > 0 && !in.bad) {
        struct kv_command command = get_kv_command(&in);

        if (left_out-- > 0 || KV_IS_READ(command.op))
            continue;
        version += command.op == KV_OPEN;
        for (uint32_t i = 0; i < command.key_count; i++) {
            struct outline *pair = outline_of(command.keys[i]);

            if (command.op == KV_CHECK && !has_version(pair, command.version))
                left_out = command.amount;
            if (write_value(pair, &command))
                pair->version = ++version;
            if (command.op == KV_DEL)
                pair->version = 0;
        }
    }
}

struct shard_growth shard_growth_of(struct bytes commands)
{
    struct shard_growth growth = {{0}};

    if (!outlines.order.next)
        map_init(&outlines, node_random());
    execute(wire_in(commands));
    list_each(at, &outlines.order) {
        struct outline *pair = list_entry(at, struct outline, node.order);
        int shard = shard_of(pair->node.key);

        if (shard != NO_SHARD)
            growth.bytes[shard] += size_of(pair) - pair->former_bytes;
        map_remove(&outlines, &pair->node);
        free(pair);
    }
    return growth;
}
