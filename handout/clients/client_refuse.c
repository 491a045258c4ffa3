/*
 * client_refuse.c - what is wrong with a request that no command executes, and
 * commands that have a second word: CLIENT ID.
 */
#include <string.h>
#include <strings.h>

#include "client.h"
#include "client_table.h"

#define SCRIPTS \
    " eval evalsha eval_ro evalsha_ro fcall fcall_ro function script "
#define COLLECTIONS                                                            \
    " lpush rpush lpop rpop blpop brpop lrange llen hset hget hgetall hincrby" \
    " sadd srem smembers sismember zadd zrange zrem zscore xadd xread "

/* What to do instead of what people know from Redis. The first row that fits
 * the command and this store counts. */
static const struct {
    const char *names; /* each between blanks */
    const char *needs; /* a command that the store must have, or NULL */
    const char *hint;
} hints[] = {
    {SCRIPTS, "watch",
     "scripts are not supported; use WATCH, MULTI and EXEC for atomic updates"},
    {SCRIPTS, NULL, "scripts are not supported"},
    {COLLECTIONS, "watch",
     "only string values are supported; encode a list or hash as a string, and "
     "update it with WATCH, MULTI and EXEC"},
    {COLLECTIONS "spop smove set mset mget del unlink expire multi watch ",
     "sismember",
     "this store has only the key 'set', from which nothing can be removed "
     "(SADD, SMEMBERS), and the key 'counter' (INCRBY, GET)"},
    {" subscribe psubscribe ssubscribe publish spublish monitor ", "get",
     "subscriptions are not supported; poll the key instead"},
};

static const char *hint_for(struct bytes name)
{
    for (size_t i = 0; i < sizeof hints / sizeof hints[0]; i++) {
        if (hints[i].needs &&
            !client_table_find(PORT_RESP, bytes_text(hints[i].needs)))
            continue;
        const char *at = hints[i].names + 1;
        while (*at) {
            size_t len = strcspn(at, " ");
            if (len == name.len &&
                strncasecmp(at, (const char *)name.data, len) == 0)
                return hints[i].hint;
            at += len + 1;
        }
    }
    return NULL;
}

/* The words of Redis, so that client libraries know them. */
static void answer_unknown(const struct client_request *request)
{
    const char *hint = hint_for(request->argv[0]);
    struct buf shown = {0};

    if (hint) {
        resp_error(request->reply, "ERR unknown command '%.*s': %s",
                   (int)request->argv[0].len,
                   (const char *)request->argv[0].data, hint);
        return;
    }
    for (int i = 1; i < request->argc && shown.len < 128; i++) {
        struct bytes word = request->argv[i];
        size_t room = 128 - shown.len;
        size_t len = word.len < room ? word.len : room;
        const uint8_t *end = len > 0 ? memchr(word.data, 0, len) : NULL;
        put_u8(&shown, '\'');
        put_bytes(&shown,
                  bytes_of(word.data, end ? (size_t)(end - word.data) : len));
        put_bytes(&shown, bytes_text("' "));
    }
    resp_error(request->reply,
               "ERR unknown command '%.*s', with args beginning with: %.*s",
               request->argv[0].len < 128 ? (int)request->argv[0].len : 128,
               (const char *)request->argv[0].data, (int)shown.len,
               (const char *)shown.data);
    buf_free(&shown);
}

/* The part of its command that a request names; or, with no name, the end. */
static const struct client_part *part_of(const struct client_request *request)
{
    const struct client_part *part = request->command->parts;

    while (part->name && !word_is(request->argv[1], part->name))
        part++;
    return part;
}

static bool has_right_part(const struct client_request *request)
{
    if (!request->command->parts || request->argc == 1 ||
        word_is(request->argv[1], "HELP"))
        return true;
    const struct client_part *part = part_of(request);
    return part->name && request->argc >= part->min_argc &&
           (!part->max_argc || request->argc <= part->max_argc);
}

bool client_is_right(const struct client_request *request)
{
    return request->command && client_takes(request->command, request->argc) &&
           has_right_part(request);
}

void client_refuse(const struct client_request *request)
{
    char name[MAX_COMMAND_NAME];

    if (!request->command) {
        answer_unknown(request);
        return;
    }
    client_table_name(request->command, name);
    if (!client_takes(request->command, request->argc))
        resp_error(request->reply,
                   "ERR wrong number of arguments for '%s' command", name);
    else if (part_of(request)->name)
        resp_error(request->reply,
                   "ERR wrong number of arguments for '%s|%s' command", name,
                   part_of(request)->name);
    else
        resp_error(request->reply,
                   "ERR unknown subcommand '%.*s'. Try %s HELP.",
                   request->argv[1].len < 128 ? (int)request->argv[1].len : 128,
                   (const char *)request->argv[1].data, request->command->name);
}

static void put_parts(struct client_request *request)
{
    const struct client_part *parts = request->command->parts;
    int count = 0;

    while (parts[count].name)
        count++;
    resp_array(request->reply, count);
    for (int i = 0; i < count; i++)
        resp_simple(request->reply, parts[i].name);
}

void client_run_part(struct client_request *request)
{
    if (word_is(request->argv[1], "HELP"))
        put_parts(request);
    else if (has_right_part(request))
        part_of(request)->fn(request);
    else
        client_refuse(request);
}
