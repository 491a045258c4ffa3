/*
 * kv_words.c - from the words of Redis to commands of the state machine; see
 * kv_ask.h. What is refused here has the words of Redis where it has such an
 * error, because libraries look at them.
 */
#include <stdlib.h>
#include <string.h>

#include "conclave_watch.h"
#include "kv_ask.h"
#include "kv_expiry.h"
#include "kv_pairs.h"
#include "node.h"

#define SYNTAX       "ERR syntax error"
#define NOT_A_NUMBER "ERR value is not an integer or out of range"

struct kv_command *kv_add(struct kv_ask *ask, struct kv_list *list,
                          enum kv_op op, const struct bytes *keys, int count)
{
    if (list->count == list->room) {
        list->room = list->room > 0 ? 2 * list->room : 4;
        list->all = realloc(list->all, list->room * sizeof *list->all);
        if (!list->all)
            node_fatal("out of memory for %u commands", (unsigned)list->room);
    }
    struct kv_command *command = &list->all[list->count++];
    *command = (struct kv_command){.op = op,
                                   .session = ask->session,
                                   .sequence = ask->sequence,
                                   .keys = keys,
                                   .key_count = (uint32_t)count};
    return command;
}

/* The same for one that writes a value. */
static struct kv_command *add_value(struct kv_ask *ask, struct kv_list *list,
                                    enum kv_op op, const struct bytes *key,
                                    struct bytes value)
{
    struct kv_command *command = kv_add(ask, list, op, key, 1);

    command->value = value;
    return command;
}

/* How many of some keys one command can name. */
static int count_together(const struct bytes keys[], int count)
{
    if (kv_below.count_together)
        return kv_below.count_together(keys, count);
    return count < KV_MAX_KEYS ? count : KV_MAX_KEYS;
}

/* A word that is one command over its keys, or several. */
static const char *read_keys(struct kv_ask *ask, struct kv_list *list)
{
    int last = ask->word->keys[1] < 0 ? ask->argc - 1 : ask->word->keys[1];
    int count;

    if (ask->word->keys[0] == 0)
        kv_add(ask, list, ask->word->op, NULL, 0);
    for (int at = 1; at <= last; at += count) {
        count = count_together(ask->argv + at, last + 1 - at);
        kv_add(ask, list, ask->word->op, ask->argv + at, count);
    }
    return NULL;
}

/* SESSION [key]: where a session is a shard's, it is that of the key. */
static const char *read_open(struct kv_ask *ask, struct kv_list *list)
{
    kv_add(ask, list, KV_OPEN, ask->argv + 1, ask->argc - 1);
    return NULL;
}

/* ---- SET and its kin ------------------------------------------------------ */

/* What stands behind SET's value, or behind GETEX's key. */
struct set_options {
    bool must_be_new;        /* NX */
    bool must_be_there;      /* XX */
    bool has_no_time;        /* KEEPTTL; of GETEX: PERSIST */
    struct bytes unit;       /* EX, PX, EXAT or PXAT; empty: none of them */
    struct kv_expiry expiry; /* what it says */
};

/* Returns SYNTAX, or what is wrong with the time, or NULL. */
static const char *read_set_options(struct kv_ask *ask, int from,
                                    struct set_options *to)
{
    const char *wrong = NULL;
    bool is_set = from == 3;

    for (int i = from; i < ask->argc; i++) {
        struct bytes word = ask->argv[i];
        /* The same unit may come again, and then counts. */
        bool has_other = to->has_no_time ||
                         (to->unit.len > 0 &&
                          (to->unit.len != word.len ||
                           (to->unit.data[0] | 32) != (word.data[0] | 32)));
        if (is_set && word_is(word, "NX") && !to->must_be_there)
            to->must_be_new = true;
        else if (is_set && word_is(word, "XX") && !to->must_be_new)
            to->must_be_there = true;
        else if (is_set && word_is(word, "GET"))
            ask->wants_old = true;
        else if (word_is(word, is_set ? "KEEPTTL" : "PERSIST") &&
                 to->unit.len == 0)
            to->has_no_time = true;
        else if (!has_other && i + 1 < ask->argc &&
                 kv_expiry_read_for(ask, word, ask->argv[i + 1], &to->expiry,
                                    &wrong))
            to->unit = word, i++;
        else
            return SYNTAX;
    }
    return wrong;
}

/* A value whose time is over is as good as written and removed, if it may be
 * written. A session stores one answer per request, so there the condition must not
 * be a command of its own: NX only asks for the key's version, and XX only deletes. */
static void add_past(struct kv_ask *ask, struct kv_list *list,
                     const struct set_options *options)
{
    struct kv_command *check;

    if (ask->session > 0 && options->must_be_new) {
        kv_add(ask, list, KV_CAS, ask->argv + 1, 1)->version =
            CONCLAVE_NO_VERSION;
        return;
    }
    if (ask->session == 0 && (options->must_be_new || options->must_be_there)) {
        check = kv_add(ask, list, KV_CHECK, ask->argv + 1, 1);
        check->version = options->must_be_new ? 0 : KV_ANY_VERSION;
        check->amount = 1;
    }
    kv_add(ask, list, KV_DEL, ask->argv + 1, 1);
}

static const char *read_set(struct kv_ask *ask, struct kv_list *list)
{
    struct set_options options = {0};
    const char *wrong = read_set_options(ask, 3, &options);
    struct kv_command *command;

    if (wrong)
        return wrong;
    if (ask->wants_old)
        kv_add(ask, list, KV_GET, ask->argv + 1, 1);
    if (options.expiry.is_past && ask->argv[2].len <= KV_MAX_VALUE_BYTES) {
        add_past(ask, list, &options);
        return NULL;
    }
    command = add_value(ask, list, KV_SET, ask->argv + 1, ask->argv[2]);
    if (options.must_be_new || options.must_be_there)
        command->op = KV_CAS;
    command->version = options.must_be_there ? KV_ANY_VERSION : 0;
    command->expires_in_ms = options.has_no_time ? KV_KEEP_EXPIRY
                                                 : options.expiry.in_ms;
    return NULL;
}

/* In a session, the answer may be that of an earlier attempt. The expiry may have
 * been past for only one of the two, so this accepts the answers of both forms. */
static void reply_set(const struct kv_ask *ask, struct wire_in *answers,
                      struct buf *out)
{
    if (ask->session == 0) {
        kv_reply_set(ask, answers, out);
        return;
    }
    struct kv_answer answer = get_kv_answer(answers);
    struct set_options options = {0};
    struct kv_ask copy = *ask;
    bool is_done = true;

    (void)read_set_options(&copy, 3, &options);
    if (answer.kind == KV_WRONG_VERSION)
        is_done = options.must_be_new && answer.version == 0;
    else if (answer.kind != KV_DONE && options.must_be_there)
        is_done = answer.number > 0; /* keys that KV_DEL removed */
    if (is_done)
        resp_simple(out, "OK");
    else
        kv_put_null(ask, out);
}

static const char *read_setnx(struct kv_ask *ask, struct kv_list *list)
{
    add_value(ask, list, KV_CAS, ask->argv + 1, ask->argv[2]);
    return NULL;
}

/* SETEX, PSETEX key time value */
static const char *read_setex(struct kv_ask *ask, struct kv_list *list)
{
    const char *unit = ask->word->name[0] == 'p' ? "PX" : "EX";
    struct kv_expiry expiry;
    const char *wrong;

    kv_expiry_read_for(ask, bytes_text(unit), ask->argv[2], &expiry, &wrong);
    if (!wrong)
        add_value(ask, list, KV_SET, ask->argv + 1, ask->argv[3])
            ->expires_in_ms = expiry.in_ms;
    return wrong;
}

static const char *read_getset(struct kv_ask *ask, struct kv_list *list)
{
    kv_add(ask, list, KV_GET, ask->argv + 1, 1);
    add_value(ask, list, KV_SET, ask->argv + 1, ask->argv[2]);
    return NULL;
}

static const char *read_getdel(struct kv_ask *ask, struct kv_list *list)
{
    kv_add(ask, list, KV_GET, ask->argv + 1, 1);
    kv_add(ask, list, KV_DEL, ask->argv + 1, 1);
    return NULL;
}

static const char *read_append(struct kv_ask *ask, struct kv_list *list)
{
    add_value(ask, list, KV_APPEND, ask->argv + 1, ask->argv[2]);
    return NULL;
}

/* CAS key version value */
static const char *read_cas(struct kv_ask *ask, struct kv_list *list)
{
    uint64_t version;

    if (word_to_uint(ask->argv[2], &version) != OK || version == KV_ANY_VERSION)
        return "ERR the version must be a non-negative integer";
    add_value(ask, list, KV_CAS, ask->argv + 1, ask->argv[3])->version =
        version;
    return NULL;
}

/* MSET, MSETNX key value ...: of MSETNX either all are written or none. */
static const char *read_mset(struct kv_ask *ask, struct kv_list *list)
{
    bool must_be_new = ask->word->reply == kv_reply_whether;
    int pairs = (ask->argc - 1) / 2;

    if (ask->argc % 2 == 0)
        return KV_WRONG_COUNT;
    if (pairs > 1 && kv_below.add_guard)
        kv_below.add_guard(ask, list, must_be_new ? 2 * pairs : pairs);
    for (int i = 0; i < pairs && must_be_new; i++)
        kv_add(ask, list, KV_CHECK, ask->argv + 1 + 2 * i, 1)->amount =
            2 * pairs - 1 - i;
    for (int i = 0; i < pairs; i++)
        add_value(ask, list, KV_SET, ask->argv + 1 + 2 * i,
                  ask->argv[2 + 2 * i]);
    return NULL;
}

/* ---- Numbers, and parts of values ----------------------------------------- */

/* INCR, DECR key; INCRBY, DECRBY key number */
static const char *read_count(struct kv_ask *ask, struct kv_list *list)
{
    bool is_down = ask->word->name[0] == 'd';
    int64_t amount = 1;

    if (ask->argc == 3 && word_to_int(ask->argv[2], &amount) != OK)
        return NOT_A_NUMBER;
    if (is_down && amount == INT64_MIN)
        return "ERR decrement would overflow";
    kv_add(ask, list, KV_INCRBY, ask->argv + 1, 1)->amount = is_down ? -amount
                                                                     : amount;
    return NULL;
}

/* GETRANGE key from to */
static const char *read_range(struct kv_ask *ask, struct kv_list *list)
{
    int64_t place;

    if (word_to_int(ask->argv[2], &place) != OK ||
        word_to_int(ask->argv[3], &place) != OK)
        return NOT_A_NUMBER;
    return read_keys(ask, list);
}

/* ---- Times ---------------------------------------------------------------- */

/* GETEX key [EX seconds | ... | PERSIST] */
static const char *read_getex(struct kv_ask *ask, struct kv_list *list)
{
    struct set_options options = {0};
    const char *wrong = read_set_options(ask, 2, &options);

    if (wrong && strcmp(wrong, SYNTAX) == 0)
        return wrong;
    kv_add(ask, list, KV_GET, ask->argv + 1, 1);
    ask->wrong_time = wrong;
    if (!wrong && options.unit.len > 0)
        kv_add_expiry(ask, list, &options.expiry);
    return options.has_no_time ? kv_persist_read(ask, list) : NULL;
}

static void reply_size(const struct kv_ask *ask, struct wire_in *answers,
                       struct buf *out)
{
    int64_t count = get_kv_answer(answers).number;

    if (count > 0 && kv_below.own_key.len > 0 && pair_find(kv_below.own_key))
        count--;
    resp_int(out, count);
}

/* ---- All of them ---------------------------------------------------------- */

const struct kv_word kv_words[] = {
    {"get", 2, 2, {1, 1, 1}, false, KV_GET, read_keys, kv_reply_value},
    {"set", 3, 0, {1, 1, 1}, true, 0, read_set, reply_set},
    {"mget", 2, 0, {1, -1, 1}, false, KV_MGET, read_keys, kv_reply_values},
    {"mset", 3, 0, {1, -1, 2}, true, 0, read_mset, kv_reply_done},
    {"msetnx", 3, 0, {1, -1, 2}, true, 0, read_mset, kv_reply_whether},
    {"setnx", 3, 3, {1, 1, 1}, true, 0, read_setnx, kv_reply_whether},
    {"setex", 4, 4, {1, 1, 1}, true, 0, read_setex, kv_reply_done},
    {"psetex", 4, 4, {1, 1, 1}, true, 0, read_setex, kv_reply_done},
    {"getset", 3, 3, {1, 1, 1}, true, 0, read_getset, kv_reply_value},
    {"getdel", 2, 2, {1, 1, 1}, true, 0, read_getdel, kv_reply_value},
    {"getex", 2, 0, {1, 1, 1}, true, 0, read_getex, kv_reply_value},
    {"getrange", 4, 4, {1, 1, 1}, false, KV_GET, read_range, kv_reply_range},
    {"substr", 4, 4, {1, 1, 1}, false, KV_GET, read_range, kv_reply_range},
    {"strlen", 2, 2, {1, 1, 1}, false, KV_GET, read_keys, kv_reply_length},
    {"append", 3, 3, {1, 1, 1}, true, 0, read_append, kv_reply_number},
    {"incr", 2, 2, {1, 1, 1}, true, 0, read_count, kv_reply_number},
    {"decr", 2, 2, {1, 1, 1}, true, 0, read_count, kv_reply_number},
    {"incrby", 3, 3, {1, 1, 1}, true, 0, read_count, kv_reply_number},
    {"decrby", 3, 3, {1, 1, 1}, true, 0, read_count, kv_reply_number},
    {"incrbyfloat", 3, 3, {1, 1, 1}, true, 0, kv_rewrite_read, NULL},
    {"setrange", 4, 4, {1, 1, 1}, true, 0, kv_rewrite_read, NULL},
    {"rename", 3, 3, {1, 2, 1}, true, 0, kv_rewrite_read, NULL},
    {"renamenx", 3, 3, {1, 2, 1}, true, 0, kv_rewrite_read, NULL},
    {"copy", 3, 0, {1, 2, 1}, true, 0, kv_rewrite_read, NULL},
    {"del", 2, 0, {1, -1, 1}, true, KV_DEL, read_keys, kv_reply_sum},
    {"unlink", 2, 0, {1, -1, 1}, true, KV_DEL, read_keys, kv_reply_sum},
    {"exists", 2, 0, {1, -1, 1}, false, KV_EXISTS, read_keys, kv_reply_sum},
    {"touch", 2, 0, {1, -1, 1}, false, KV_EXISTS, read_keys, kv_reply_sum},
    {"type", 2, 2, {1, 1, 1}, false, KV_EXISTS, read_keys, kv_reply_type},
    {"ttl", 2, 2, {1, 1, 1}, false, KV_TTL, read_keys, kv_reply_time},
    {"pttl", 2, 2, {1, 1, 1}, false, KV_TTL, read_keys, kv_reply_time},
    {"expiretime", 2, 2, {1, 1, 1}, false, KV_TTL, read_keys, kv_reply_time},
    {"pexpiretime", 2, 2, {1, 1, 1}, false, KV_TTL, read_keys, kv_reply_time},
    {"expire", 3, 0, {1, 1, 1}, true, 0, kv_expire_read, kv_reply_number},
    {"pexpire", 3, 0, {1, 1, 1}, true, 0, kv_expire_read, kv_reply_number},
    {"expireat", 3, 0, {1, 1, 1}, true, 0, kv_expire_read, kv_reply_number},
    {"pexpireat", 3, 0, {1, 1, 1}, true, 0, kv_expire_read, kv_reply_number},
    {"persist", 2, 2, {1, 1, 1}, true, 0, kv_persist_read, kv_reply_number},
    {"dbsize", 1, 1, {0, 0, 0}, false, KV_DBSIZE, read_keys, reply_size},
    {"getm", 2, 2, {1, 1, 1}, false, KV_GET, read_keys, kv_reply_version},
    {"cas", 4, 4, {1, 1, 1}, true, 0, read_cas, kv_reply_written},
    {"session", 1, 2, {1, 1, 1}, true, KV_OPEN, read_open, kv_reply_number},
    {0},
};

const struct kv_word *kv_find_word(struct bytes name)
{
    for (const struct kv_word *word = kv_words; word->name; word++)
        if (word_is(name, word->name))
            return word;
    return NULL;
}
