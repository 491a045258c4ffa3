/*
 * kv_script.c - EVAL, EVALSHA, SCRIPT: the few scripts by which well-known libraries
 * take, extend and release locks, and by which django-redis counts.
 *
 * There is no engine for scripts. A script is known by the digest of its words:
 * blanks and comments do not count, nor which quotes it has. What it does is done
 * here, as one entry that is refused if a key was written since it was read:
 *
 *     EVALSHA c3f8... 1 door TOKEN
 *        | read: door has the value TOKEN, and version 7
 *        v
 *     CHECK door 7 | DEL door                          refused: read again
 *
 * EVALSHA of a script that this node has not seen is answered by NOSCRIPT, as in
 * Redis: then libraries send its text.
 */
#include <stdlib.h>
#include <string.h>

#include "client.h"
#include "conclave_write_rate.h"
#include "kv_expiry.h"
#include "kv_retry.h"
#include "kv_script.h"
#include "kv_sha1.h"

#define MAX_SCRIPT_BYTES 4096 /* longer ones are none of these */
#define MAX_SEEN         64   /* scripts whose own digests are remembered */

/* What a script does with its keys, a token and a time in ms. */
enum deed {
    UNKNOWN,
    RELEASE, /* removes those that have the token: how many */
    ACQUIRE, /* if none is there, sets all to the token for so long: how many */
    RENEW,   /* the same if all have the token */
    EXPIRE,  /* if it has the token, it lives so long: 1 */
    EXTEND,  /* so much longer; or so long, if a third word is not "0" */
    LEFT,    /* how long one that has the token still lives */
    ADD,     /* adds a number to the key: the sum */
    ADD_IF_EXISTS, /* the same, or nil if there is no such key */
};

/* By the digest of their words without blanks and comments, with double quotes. */
static const struct {
    const char *digest;
    enum deed deed;
} known[] = {
    {"d214d855453090fb73077dd608bef0fdf06d89f0",
     RELEASE}, /* redis-py: lock().release() */
    {"e2fec663793074635604e47026e7592ce9835275",
     EXTEND}, /* redis-py: extend() */
    {"6a0befef95abadcfea583ec472aeb3b99f8a0241",
     EXTEND}, /* the same before 3.4 */
    {"409f8ac7e94a48cdbc580ae97a2fef60def449e3",
     EXPIRE}, /* redis-py: reacquire() */
    {"6ee0f75f76ef6c73dd35c8d50a4c613a64b636bd", ACQUIRE}, /* redlock of node */
    {"ab91c54554a7536308a6b45f0ca48ed572d29a9a", RENEW},   /* redlock of node */
    {"9853dbcfb5ded7858d7cdafcf32d3aed1655e48f", RELEASE}, /* redlock of node */
    {"8495ec8158ab82a537af96feaa2f098671909b2f",
     RELEASE}, /* redlock-py, pottery, the manual of Redis */
    {"69c83c2c72f194f785721733b61d8e231462a0f3",
     EXPIRE},                                           /* pottery: extend() */
    {"bf6c29cacd8b27573650b4b272ac5ea94e0a73fd", LEFT}, /* pottery: locked() */
    {"182511ebe3f3ba1693484ff8fa50f90f0388a1a6",
     ADD_IF_EXISTS}, /* django-redis: incr(), decr() */
    {"c1278cb02d2a088b4bcbdc62715cb0bb9cda9247",
     ADD}, /* the same with ignore_key_check */
};

/* Scripts that clients have sent here, by the digest of the whole text. */
static struct {
    char digest[SHA1_TEXT];
    enum deed deed;
} seen[MAX_SEEN];
static int seen_next; /* which place is taken next */

/* ---- Which script it is ---------------------------------------------------- */

/* Finds out what a text does, and remembers its digest. */
static enum deed learn(struct bytes text, char digest[SHA1_TEXT])
{
    uint8_t words[MAX_SCRIPT_BYTES];
    size_t len = 0;

    if (text.len > MAX_SCRIPT_BYTES)
        return UNKNOWN;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c == '-' && i + 1 < text.len && text.data[i + 1] == '-')
            while (i < text.len && text.data[i] != '\n')
                i++;
        else if (c != ' ' && c != '\t' && c != '\r' && c != '\n')
            words[len++] = c == '\'' ? '"' : c;
    }
    kv_sha1(bytes_of(words, len), digest);
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strcmp(known[i].digest, digest) != 0)
            continue;
        kv_sha1(text, digest);
        memcpy(seen[seen_next].digest, digest, SHA1_TEXT);
        seen[seen_next].deed = known[i].deed;
        seen_next = (seen_next + 1) % MAX_SEEN;
        return known[i].deed;
    }
    return UNKNOWN;
}

static enum deed recall(struct bytes digest)
{
    for (int i = 0; i < MAX_SEEN; i++)
        if (seen[i].deed != UNKNOWN && word_is(digest, seen[i].digest))
            return seen[i].deed;
    return UNKNOWN;
}

static void refuse(struct client_request *request)
{
    resp_error(request->reply,
               "ERR only the scripts of well-known lock libraries are "
               "supported; use WATCH, MULTI and EXEC for atomic updates");
}

/* ---- What it does ------------------------------------------------------------ */

/* A call of a script. */
struct call {
    struct kv_ask ask; /* first, so that the reader finds the call */
    enum deed deed;
    const struct bytes *keys; /* its keys, */
    int key_count;            /* so many, */
    const struct bytes *args; /* and what stands behind them */
    int arg_count;
    int64_t ms; /* the second of these */
};

static bool sets_keys(const struct call *call)
{
    return call->deed == ACQUIRE || call->deed == RENEW;
}

static bool has_token(const struct call *call, const struct kv_seen *held)
{
    return held->version > 0 &&
           bytes_equal(buf_span(&held->value), call->args[0]);
}

/* Adds what the script does to one key. */
static void add_write(struct call *call, int key, int64_t left_ms,
                      struct kv_list *list)
{
    int64_t ms = call->ms < KV_LONGEST_MS ? call->ms : KV_LONGEST_MS;
    bool adds = call->deed == EXTEND &&
                (call->arg_count < 3 || word_is(call->args[2], "0"));

    if (adds)
        ms += left_ms < KV_LONGEST_MS ? left_ms : KV_LONGEST_MS;
    bool is_over = call->deed == RELEASE || ms <= 0;
    struct kv_command *write = kv_add(&call->ask, list,
                                      is_over           ? KV_DEL
                                      : sets_keys(call) ? KV_SET
                                                        : KV_EXPIRE,
                                      &call->keys[key], 1);
    if (!is_over)
        write->expires_in_ms = (uint64_t)ms;
    if (write->op == KV_SET)
        write->value = call->args[0];
}

/* Whether the script goes on, by what one of its keys has. */
static bool may_go_on(const struct call *call, const struct kv_seen *held)
{
    switch (call->deed) {
    case ACQUIRE:
        return held->version == 0;
    case RENEW:
    case EXPIRE:
        return has_token(call, held);
    case EXTEND:
        return has_token(call, held) && held->left_ms >= 0;
    default:
        return call->deed == RELEASE;
    }
}

static void decide(struct kv_update *update)
{
    struct call *call = update->arg;
    const struct kv_seen *held = update->seen;
    bool writes = true;
    int64_t result = 0;

    if (call->deed == LEFT && has_token(call, held) && held->left_ms > 0)
        result = held->left_ms;
    for (int i = 0; i < call->key_count; i++)
        writes = writes && may_go_on(call, &held[i]);
    for (int i = 0; i < call->key_count && writes; i++) {
        if (call->deed == RELEASE && !has_token(call, &held[i]))
            continue;
        add_write(call, i, held[i].left_ms, update->writes);
        result++;
    }
    resp_int(&update->reply, result);
}

static void await_call_alone(struct kv_ask *ask)
{
    struct call *call = (struct call *)ask;

    await_kv_update(ask, call->keys, call->key_count, decide, call);
}

static const char *read_call(struct kv_ask *ask, struct kv_list *list)
{
    struct call *call = (struct call *)ask;

    for (int i = 0; i < call->key_count; i++)
        add_write(call, i, 0, list);
    ask->await_alone = await_call_alone;
    return NULL;
}

static void await_deed(struct call *call, struct client_request *request)
{
    struct kv_word word = {
        .name = "eval", .keys = {3, 2 + call->key_count, 1}, .read = read_call};
    struct kv_list list = {0};

    kv_ask_read_as(&call->ask, request, &word, &list);
    free(list.all);
    if (call->ask.wrong)
        kv_reply_wrong(&call->ask, request->reply);
    else
        call->ask.await_alone(&call->ask);
}

/* ---- Counters ------------------------------------------------------------------ */

static const char *read_add(struct kv_ask *ask, struct kv_list *list)
{
    const struct call *call = (struct call *)ask;
    int64_t amount;

    if (call->key_count == 0 || call->arg_count == 0)
        return "ERR this script takes a key and a number";
    if (word_to_int(call->args[0], &amount) != OK)
        return "ERR value is not an integer or out of range";
    if (call->deed == ADD_IF_EXISTS) {
        struct kv_command *check = kv_add(ask, list, KV_CHECK, call->keys, 1);

        check->version = KV_ANY_VERSION;
        check->amount = 1;
    }
    kv_add(ask, list, KV_INCRBY, call->keys, 1)->amount = amount;
    return NULL;
}

static void reply_add(const struct kv_ask *ask, struct wire_in *answers,
                      struct buf *out)
{
    if (ask->count > 1 && get_kv_answer(answers).kind != KV_DONE)
        kv_put_null(ask, out);
    else
        kv_reply_number(ask, answers, out);
}

/* After an ordinary error, django-redis counts with GET and SET instead, which loses
 * the counts of other clients. Its library reports LOADING as a failed connection. */
static void put_as_loading(struct buf *out, struct bytes error)
{
    put_bytes(out, bytes_text("-LOADING "));
    put_bytes(out, bytes_after(error, 1));
}

static bool is_try_again(struct bytes reply)
{
    struct bytes code = bytes_text("-TRYAGAIN");

    return reply.len >= code.len &&
           memcmp(reply.data, code.data, code.len) == 0;
}

/* The state machine can decide this alone, so concurrent calls need no retry. */
static void await_add(struct call *call, struct client_request *request)
{
    static const struct kv_word word = {.name = "eval",
                                        .keys = {3, 3, 1},
                                        .read = read_add,
                                        .reply = reply_add};
    struct kv_list list = {0};
    struct buf answers = {0};
    struct buf reply = {0};

    kv_ask_read_as(&call->ask, request, &word, &list);
    enum proposed proposed = await_conclave_rate_entry(request->client, &list);
    if (proposed == PROPOSED_OK && !call->ask.wrong)
        proposed = kv_await(list.all, list.count, &answers);
    struct wire_in in = wire_in(buf_span(&answers));
    if (call->ask.wrong)
        kv_reply_wrong(&call->ask, &reply);
    else if (proposed != PROPOSED_OK)
        kv_reply_refusal(&call->ask, proposed, &reply);
    else
        kv_reply(&call->ask, &in, &reply);
    if (!call->ask.wrong &&
        (proposed != PROPOSED_OK || is_try_again(buf_span(&reply))))
        put_as_loading(request->reply, buf_span(&reply));
    else
        put_bytes(request->reply, buf_span(&reply));
    buf_free(&reply);
    buf_free(&answers);
    free(list.all);
}

/* ---- The words ---------------------------------------------------------------- */

/* Whether the SET or PEXPIRE in the script would accept its time. */
static bool has_valid_time(const struct call *call)
{
    struct kv_expiry expiry;
    const char *wrong;

    if (call->ms <= 0)
        return !sets_keys(call);
    kv_expiry_read(bytes_text("PX"), call->args[1], &expiry, &wrong);
    return !wrong;
}

/* EVAL text count key ... word ..., or EVALSHA digest ... */
static void evaluate(struct client_request *request)
{
    bool has_text = word_is(request->argv[0], "EVAL");
    char digest[SHA1_TEXT];
    int64_t keys;

    struct call call = {.deed = has_text ? learn(request->argv[1], digest)
                                         : recall(request->argv[1])};
    if (call.deed == UNKNOWN && has_text) {
        refuse(request);
    } else if (call.deed == UNKNOWN) {
        resp_error(request->reply,
                   "NOSCRIPT No matching script. Please use EVAL.");
    } else if (word_to_int(request->argv[2], &keys) != OK || keys < 0) {
        resp_error(request->reply,
                   "ERR value is not an integer or out of range");
    } else if (keys > request->argc - 3) {
        resp_error(request->reply, "ERR Number of keys can't be greater than "
                                   "number of args");
    } else {
        call.keys = request->argv + 3;
        call.key_count = (int)keys;
        call.args = call.keys + keys;
        call.arg_count = request->argc - 3 - (int)keys;
        bool has_time = call.deed != RELEASE && call.deed != LEFT;
        if (call.deed == ADD || call.deed == ADD_IF_EXISTS)
            await_add(&call, request);
        else if (keys == 0 || call.arg_count < 1 + has_time ||
                 (has_time && word_to_int(call.args[1], &call.ms) != OK))
            resp_error(request->reply, "ERR this script takes a key, a token%s",
                       has_time ? " and a time in milliseconds" : "");
        else if (!has_valid_time(&call))
            resp_error(request->reply,
                       "ERR invalid expire time in '%s' command",
                       sets_keys(&call) ? "set" : "pexpire");
        else
            await_deed(&call, request);
    }
}

static void load(struct client_request *request)
{
    char digest[SHA1_TEXT];

    if (learn(request->argv[2], digest) == UNKNOWN)
        refuse(request);
    else
        resp_text(request->reply, digest);
}

static void exists(struct client_request *request)
{
    resp_array(request->reply, request->argc - 2);
    for (int i = 2; i < request->argc; i++)
        resp_int(request->reply, recall(request->argv[i]) != UNKNOWN);
}

static void flush(struct client_request *request)
{
    memset(seen, 0, sizeof seen);
    resp_simple(request->reply, "OK");
}

void kv_script_start(void)
{
    static const struct client_part parts[] = {{"exists", 3, 0, exists},
                                               {"flush", 2, 3, flush},
                                               {"load", 3, 3, load},
                                               {0}};
    static const struct client_command commands[] = {
        {.name = "EVAL", .min_argc = 3, .is_write = true, .fn = evaluate},
        {.name = "EVALSHA", .min_argc = 3, .is_write = true, .fn = evaluate},
        {.name = "SCRIPT",
         .min_argc = 2,
         .parts = parts,
         .fn = client_run_part}};

    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        struct client_command command = commands[i];
        command.is_ordered = true;
        command.is_abandonable = kv_below.await_together != NULL;
        client_add(&command);
    }
}
