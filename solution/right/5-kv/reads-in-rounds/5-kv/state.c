/*
 * state.c - Lab 5, part A: the replicated state, and a table of its commands.
 *
 * Each command is a function from the command and the key's pair, if there is
 * one, to an answer, which is put at one place. A write asks for its pair when
 * nothing can go wrong any more: so what is refused has changed nothing.
 */
#include "state.h"

#include <inttypes.h>
#include <stdio.h>

#include "kv_pairs.h"
#include "node.h"
#include "resp.h"
#include "session.h"

uint64_t last_version;

typedef struct kv_answer (*command_fn)(const struct kv_command *command,
                                       const struct pair *pair);

static struct kv_answer number(int64_t value, uint64_t version)
{
    return (struct kv_answer){
        .kind = KV_NUMBER, .number = value, .version = version};
}

static struct kv_answer refusal(enum kv_kind kind, const struct pair *pair)
{
    return (struct kv_answer){.kind = kind,
                              .version = pair ? pair->version : 0};
}

/* The pair to be written, with the next version. */
static struct pair *written(const struct kv_command *command)
{
    struct pair *pair = pair_change(command->keys[0]);

    pair->version = ++last_version;
    return pair;
}

static void expire(struct pair *pair, uint64_t in_ms)
{
    if (in_ms == 0)
        pair_expire(pair, 0);
    else if (in_ms != KV_KEEP_EXPIRY)
        pair_expire(pair, pairs_time_ms() + in_ms);
}

static struct kv_answer do_get(const struct kv_command *command,
                               const struct pair *pair)
{
    if (!pair)
        return (struct kv_answer){.kind = KV_NOTHING};
    return (struct kv_answer){.kind = KV_VALUE,
                              .number = (int64_t)pair->expires_at_ms,
                              .version = pair->version,
                              .value = buf_span(&pair->value)};
}

static struct kv_answer do_exists(const struct kv_command *command,
                                  const struct pair *pair)
{
    int64_t there = 0;

    for (uint32_t i = 0; i < command->key_count; i++)
        there += pair_find(command->keys[i]) ? 1 : 0;
    return number(there, 0);
}

static struct kv_answer do_dbsize(const struct kv_command *command,
                                  const struct pair *pair)
{
    return number((int64_t)pairs_count(), 0);
}

static struct kv_answer do_set(const struct kv_command *command,
                               const struct pair *former)
{
    struct pair *pair = written(command);

    buf_clear(&pair->value);
    put_bytes(&pair->value, command->value);
    expire(pair, command->expires_in_ms);
    return (struct kv_answer){.kind = KV_DONE, .version = pair->version};
}

static bool is_version(const struct kv_command *command,
                       const struct pair *pair)
{
    if (command->version == KV_ANY_VERSION)
        return pair != NULL;
    return command->version == (pair ? pair->version : 0);
}

static struct kv_answer do_cas(const struct kv_command *command,
                               const struct pair *pair)
{
    return is_version(command, pair) ? do_set(command, pair)
                                     : refusal(KV_WRONG_VERSION, pair);
}

static struct kv_answer do_expire(const struct kv_command *command,
                                  const struct pair *former)
{
    if (!former)
        return number(0, 0);
    struct pair *pair = written(command);
    expire(pair, command->expires_in_ms);
    return number(1, pair->version);
}

static struct kv_answer do_del(const struct kv_command *command,
                               const struct pair *pair)
{
    uint64_t before = last_version;

    for (uint32_t i = 0; i < command->key_count; i++)
        last_version += pair_remove(command->keys[i]);
    return number((int64_t)(last_version - before),
                  last_version > before ? last_version : 0);
}

static struct kv_answer do_incrby(const struct kv_command *command,
                                  const struct pair *former)
{
    int64_t sum = 0;
    char text[24];

    if (former && word_to_int(buf_span(&former->value), &sum) != OK)
        return refusal(KV_NOT_A_NUMBER, former);
    if (command->amount > 0 ? sum > INT64_MAX - command->amount
                            : sum < INT64_MIN - command->amount)
        return refusal(KV_NOT_A_NUMBER, former);
    sum += command->amount;
    snprintf(text, sizeof text, "%" PRId64, sum);
    struct pair *pair = written(command);
    buf_clear(&pair->value);
    put_bytes(&pair->value, bytes_text(text));
    return number(sum, pair->version);
}

static struct kv_answer do_append(const struct kv_command *command,
                                  const struct pair *former)
{
    size_t len = (former ? former->value.len : 0) + command->value.len;

    if (len > KV_MAX_VALUE_BYTES)
        return refusal(KV_TOO_LONG, former);
    struct pair *pair = written(command);
    put_bytes(&pair->value, command->value);
    return number((int64_t)len, pair->version);
}

static struct kv_answer do_open(const struct kv_command *command,
                                const struct pair *pair)
{
    session_open(++last_version);
    return number((int64_t)last_version, last_version);
}

static struct kv_answer do_tick(const struct kv_command *command,
                                const struct pair *pair)
{
    return (struct kv_answer){.kind = KV_DONE};
}

static const command_fn commands[] = {
    [KV_GET] = do_get,       [KV_EXISTS] = do_exists, [KV_DBSIZE] = do_dbsize,
    [KV_SET] = do_set,       [KV_DEL] = do_del,       [KV_INCRBY] = do_incrby,
    [KV_APPEND] = do_append, [KV_CAS] = do_cas,       [KV_EXPIRE] = do_expire,
    [KV_OPEN] = do_open,     [KV_TICK] = do_tick,
};

static void execute(const struct kv_command *command, struct buf *out)
{
    const struct pair *pair = command->key_count > 0
                                  ? pair_find(command->keys[0])
                                  : NULL;
    struct kv_answer answer = {.kind = KV_NOTHING};

    if (command->op < sizeof commands / sizeof *commands &&
        commands[command->op])
        answer = commands[command->op](command, pair);
    put_kv_answer(out, &answer);
}

static int64_t left_ms(const struct pair *pair, uint64_t now_ms)
{
    if (!pair || pair->expires_at_ms == 0)
        return pair ? -1 : -2;
    return now_ms < pair->expires_at_ms
               ? (int64_t)(pair->expires_at_ms - now_ms)
               : 0;
}

void state_read(const struct kv_command *command, uint64_t now_ms,
                struct buf *out)
{
    struct kv_answer answer;

    if (command->op == KV_TTL) {
        answer = number(left_ms(pair_find(command->keys[0]), now_ms), 0);
        put_kv_answer(out, &answer);
    } else if (command->op == KV_MGET) {
        answer = (struct kv_answer){.kind = KV_VALUES,
                                    .count = command->key_count};
        put_kv_answer(out, &answer);
        for (uint32_t i = 0; i < command->key_count; i++) {
            answer = do_get(command, pair_find(command->keys[i]));
            put_kv_answer(out, &answer);
        }
    } else {
        execute(command, out);
    }
}

/* A write of a session: what its table says, or what comes of it now. */
static void execute_in_session(const struct kv_command *command,
                               struct buf *out)
{
    size_t before = out->len;
    struct kv_answer no = {.kind = KV_NO_SESSION};

    switch (session_look(command->session, command->sequence, out)) {
    case SESSION_FRESH:
        execute(command, out);
        session_remember(command->session, command->sequence,
                         bytes_after(buf_span(out), before));
        return;
    case SESSION_REPEATED:
        return;
    case SESSION_OLD:
        no.kind = KV_OLD_SEQUENCE;
        break;
    case SESSION_UNKNOWN:
        break;
    }
    put_kv_answer(out, &no);
}

static void apply_commands(struct wire_in *in, uint32_t count, struct buf *out)
{
    uint64_t skip = 0; /* commands that a refused KV_CHECK takes along */

    while (count-- > 0 && !in->bad) {
        struct kv_command command = get_kv_command(in);
        struct kv_answer answer = {.kind = KV_LEFT_OUT};

        if (in->bad)
            return;
        if (skip > 0) {
            skip--;
        } else if (command.op == KV_CHECK) {
            const struct pair *pair = pair_find(command.keys[0]);

            answer = is_version(&command, pair)
                         ? (struct kv_answer){.kind = KV_DONE}
                         : refusal(KV_WRONG_VERSION, pair);
            if (answer.kind != KV_DONE)
                skip = (uint64_t)command.amount;
        } else {
            if (KV_IS_READ(command.op))
                state_read(&command, pairs_time_ms(), out);
            else if (command.session > 0)
                execute_in_session(&command, out);
            else
                execute(&command, out);
            continue;
        }
        put_kv_answer(out, &answer);
    }
}

static void await_apply(uint64_t index, struct bytes entry, struct buf *result)
{
    struct wire_in in = wire_in(entry);
    struct buf nowhere = {0};
    uint64_t stamp_ms;

    if (entry.len > 0) {
        uint32_t count = get_kv_head(&in, &stamp_ms);

        if (!in.bad)
            pairs_advance(stamp_ms);
        apply_commands(&in, count, result ? result : &nowhere);
    }
    buf_free(&nowhere);
    if (wire_end(&in) != OK)
        node_fatal("entry %" PRIu64 " cannot be read", index);
}

const struct machine kv_machine = {await_apply, state_snapshot, state_restore};

void kv_start(void)
{
    session_start();
    pairs_start();
}
