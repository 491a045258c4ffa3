/*
 * kv_rewrite.c - words whose new value hangs on the old one in a way that the
 * state machine does not know: INCRBYFLOAT, SETRANGE, RENAME, RENAMENX, COPY.
 * They are optimistic updates (kv_retry.h).
 */
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv_retry.h"

#define MAX_FLOAT_BYTES 5120 /* of a number with all its digits: 1e4932 */
#define NO_FLOAT        "ERR value is not a valid float"

/* ---- INCRBYFLOAT, SETRANGE --------------------------------------------------- */

static bool read_float(struct bytes word, long double *number)
{
    char text[MAX_FLOAT_BYTES];
    char *end;

    if (word.len == 0 || word.len >= sizeof text || word.data[0] <= ' ')
        return false;
    memcpy(text, word.data, word.len);
    text[word.len] = '\0';
    errno = 0;
    *number = strtold(text, &end);
    return end == text + word.len && errno == 0 && !isnan(*number);
}

/* Writes a number as Redis does: without an exponent, or zeros at the end. */
static void put_float(struct buf *out, long double number)
{
    char text[MAX_FLOAT_BYTES];
    size_t len = (size_t)snprintf(text, sizeof text, "%.17Lf", number);

    while (text[len - 1] == '0')
        len--;
    if (text[len - 1] == '.')
        len--;
    text[len] = '\0';
    put_bytes(out, bytes_text(strcmp(text, "-0") == 0 ? "0" : text));
}

/* The new value. Returns what is wrong, or NULL. */
static const char *add_float(const struct kv_ask *ask,
                             const struct kv_seen *old, struct buf *value)
{
    long double sum = 0;
    long double amount;

    if ((old->version > 0 && !read_float(buf_span(&old->value), &sum)) ||
        !read_float(ask->argv[2], &amount))
        return NO_FLOAT;
    sum += amount;
    if (isnan(sum) || isinf(sum))
        return "ERR increment would produce NaN or Infinity";
    put_float(value, sum);
    return NULL;
}

/* The same. What lies between the old value's end and the place is 0. */
static const char *set_range(const struct kv_ask *ask,
                             const struct kv_seen *old, struct buf *value)
{
    struct bytes part = ask->argv[3];
    int64_t at;

    if (word_to_int(ask->argv[2], &at) != OK)
        return "ERR value is not an integer or out of range";
    if (at < 0)
        return "ERR offset is out of range";
    if (part.len > 0 && (size_t)at + part.len > KV_MAX_VALUE_BYTES)
        return "ERR string exceeds maximum allowed size";
    put_bytes(value, buf_span(&old->value));
    while (part.len > 0 && value->len < (size_t)at + part.len)
        put_u8(value, 0);
    if (part.len > 0)
        memcpy(value->data + at, part.data, part.len);
    return NULL;
}

static void decide_edit(struct kv_update *update)
{
    struct kv_ask *ask = update->ask;
    bool is_float = ask->argc == 3;
    const char *wrong = (is_float ? add_float : set_range)(ask, update->seen,
                                                           &update->value);

    if (wrong) {
        resp_error(&update->reply, "%s", wrong);
        return;
    }
    if (is_float)
        resp_bulk(&update->reply, buf_span(&update->value));
    else
        resp_int(&update->reply, (int64_t)update->value.len);
    if (!is_float && ask->argv[3].len == 0)
        return;
    struct kv_command *set = kv_add(ask, update->writes, KV_SET, ask->argv + 1,
                                    1);
    set->value = buf_span(&update->value);
    set->expires_in_ms = KV_KEEP_EXPIRY;
}

static void await_edit(struct kv_ask *ask)
{
    await_kv_update(ask, ask->argv + 1, 1, decide_edit, NULL);
}

/* ---- RENAME, RENAMENX, COPY --------------------------------------------------- */

static bool is_word(const struct kv_ask *ask, const char *name)
{
    return strcmp(ask->word->name, name) == 0;
}

static void decide_move(struct kv_update *update)
{
    struct kv_ask *ask = update->ask;
    const struct kv_seen *source = &update->seen[0];
    bool moves = source->version > 0 &&
                 !bytes_equal(ask->argv[1], ask->argv[2]) &&
                 (ask->may_replace || update->seen[1].version == 0);

    if (source->version == 0 && !is_word(ask, "copy"))
        resp_error(&update->reply, "ERR no such key");
    else if (is_word(ask, "rename"))
        resp_simple(&update->reply, "OK");
    else
        resp_int(&update->reply, moves);
    if (!moves)
        return;
    struct kv_command *set = kv_add(ask, update->writes, KV_SET, ask->argv + 2,
                                    1);
    set->value = buf_span(&source->value);
    if (source->left_ms >= 0) /* 0 would be never */
        set->expires_in_ms = (uint64_t)source->left_ms + 1;
    if (!is_word(ask, "copy"))
        kv_add(ask, update->writes, KV_DEL, ask->argv + 1, 1);
}

static void await_move(struct kv_ask *ask)
{
    await_kv_update(ask, ask->argv + 1, ask->may_replace ? 1 : 2, decide_move,
                    NULL);
}

/* What stands behind COPY's keys. Returns what is wrong, or NULL. */
static const char *read_copy(struct kv_ask *ask)
{
    const char *wrong;

    for (int i = 3; i < ask->argc; i++) {
        if (word_is(ask->argv[i], "REPLACE")) {
            ask->may_replace = true;
        } else if (word_is(ask->argv[i], "DB") && i + 1 < ask->argc) {
            wrong = client_wrong_database(ask->argv[++i]);
            if (wrong)
                return wrong;
        } else {
            return "ERR syntax error";
        }
    }
    return bytes_equal(ask->argv[1], ask->argv[2])
               ? "ERR source and destination objects are the same"
               : NULL;
}

/* ---- All of them --------------------------------------------------------------- */

const char *kv_rewrite_read(struct kv_ask *ask, struct kv_list *list)
{
    int target = ask->word->keys[1];

    kv_add(ask, list, KV_GET, ask->argv + 1, 1);
    kv_add(ask, list, KV_SET, ask->argv + target, 1);
    ask->await_alone = target == 1 ? await_edit : await_move;
    ask->may_replace = is_word(ask, "rename");
    return is_word(ask, "copy") ? read_copy(ask) : NULL;
}
