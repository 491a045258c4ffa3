/*
 * expiring_keys.c - see expiring_keys.h.
 */
#include "expiring_keys.h"

#include <stdlib.h>
#include <string.h>

#include "../../net/alloc.h"
#include "sizes.h"

#define EXPIRY_CHANCE 0x65787069 /* names the random stream */
#define MAX_KEYS      200
#define FOREVER_MS    UINT64_MAX
#define NEVER         UINT64_MAX
#define MAX_WORDS     5

enum verb {
    /* The store's first entry takes its time from a wall clock, and those jump.
     * So no key gets a time to live before this write is acknowledged. */
    VERB_FIRST_WRITE,
    VERB_SET,
    VERB_PEXPIRE,
    VERB_PERSIST,
    VERB_GET,
    VERB_PTTL,
};

struct command {
    enum verb verb;
    uint32_t key;       /* from 1 */
    uint64_t ttl_ms;    /* that a write gives the key */
    uint64_t call_us;   /* NEVER: it was not sent, or was refused */
    uint64_t return_us; /* NEVER: it has no reply */
    bool found_key;     /* the reply shows that the key existed */
};

struct expiring_keys {
    struct world *world;
    struct history *history;
    struct rng chance;
    struct command *commands; /* by number, minus 1 */
    size_t count;
    uint32_t keys;
    uint64_t short_ms; /* the seed's shortest time to live */
    bool has_time;     /* VERB_FIRST_WRITE was acknowledged */
};

struct expiring_keys *expiring_keys_new(struct world *world,
                                        struct history *history, uint64_t seed)
{
    struct expiring_keys *keys = alloc_new(sizeof(*keys));

    keys->world = world;
    keys->history = history;
    rng_init(&keys->chance, seed, EXPIRY_CHANCE, 0, 0);
    keys->short_ms = rng_chance(&keys->chance, 0.2)
                         ? sizes_any_magnitude(&keys->chance, 1, 6)
                         : sizes_any_magnitude(&keys->chance, 64, 3);
    return keys;
}

void expiring_keys_free(struct expiring_keys *keys)
{
    free(keys->commands);
    free(keys);
}

size_t expiring_keys_count(const struct expiring_keys *keys)
{
    return keys->keys;
}

/* ---- Commands ---------------------------------------------------------- */

static enum verb draw_verb(struct expiring_keys *keys, bool only_reads)
{
    static const enum verb verbs[] = {VERB_GET,     VERB_PTTL,    VERB_SET,
                                      VERB_SET,     VERB_PERSIST, VERB_PERSIST,
                                      VERB_PEXPIRE, VERB_PEXPIRE};
    enum verb verb = verbs[rng_below(&keys->chance, only_reads ? 2 : 8)];

    if (only_reads)
        return verb;
    if (!keys->has_time)
        return VERB_FIRST_WRITE;
    if (keys->keys == 0)
        return VERB_SET;
    return verb == VERB_SET && keys->keys == MAX_KEYS ? VERB_GET : verb;
}

/* Recent keys are likelier, above all for a write, which must find the key alive. */
static uint32_t draw_key(struct expiring_keys *keys, enum verb verb)
{
    uint64_t age = sizes_any_magnitude(&keys->chance, 1,
                                       verb >= VERB_GET ? 5 : 2);

    if (verb == VERB_SET)
        return ++keys->keys;
    if (keys->keys == 0)
        return 1;
    return keys->keys - (uint32_t)(age - 1) % keys->keys;
}

/* Most keys start with a short life, and most renewals give a long one. */
static uint64_t draw_ttl_ms(struct expiring_keys *keys, enum verb verb)
{
    if (verb == VERB_PERSIST)
        return FOREVER_MS;
    if (rng_chance(&keys->chance, verb == VERB_SET ? 0.8 : 0.3))
        return sizes_any_magnitude(&keys->chance, keys->short_ms, 2);
    return sizes_any_magnitude(&keys->chance, 1024, 51);
}

static uint64_t invent(void *arg, int client, size_t len)
{
    struct expiring_keys *keys = arg;
    struct command command = {.call_us = NEVER, .return_us = NEVER};

    if (client == TALK_SURVEY) {
        command.verb = VERB_PTTL;
        command.key = (uint32_t)len + 1;
    } else {
        command.verb = draw_verb(keys, client == TALK_READER);
        if (command.verb != VERB_FIRST_WRITE)
            command.key = draw_key(keys, command.verb);
        command.ttl_ms = draw_ttl_ms(keys, command.verb);
    }
    *ALLOC_APPEND(keys->commands, keys->count) = command;
    return keys->count;
}

static void print(const void *arg, uint64_t number, char text[TALK_MAX_TEXT])
{
    static const char *const names[] = {
        [VERB_PERSIST] = "PERSIST", [VERB_GET] = "GET", [VERB_PTTL] = "PTTL"};
    const struct expiring_keys *keys = arg;
    const struct command *command = &keys->commands[number - 1];
    unsigned long long ttl_ms = command->ttl_ms;

    if (command->verb == VERB_FIRST_WRITE)
        snprintf(text, TALK_MAX_TEXT, "SET first x");
    else if (command->verb == VERB_SET)
        snprintf(text, TALK_MAX_TEXT, "SET t%u x PX %llu", command->key,
                 ttl_ms);
    else if (command->verb == VERB_PEXPIRE)
        snprintf(text, TALK_MAX_TEXT, "PEXPIRE t%u %llu", command->key, ttl_ms);
    else
        snprintf(text, TALK_MAX_TEXT, "%s t%u", names[command->verb],
                 command->key);
}

static size_t room(const void *arg, uint64_t number)
{
    return 2 * TALK_MAX_TEXT;
}

static size_t say(void *arg, uint64_t number, uint8_t *bytes)
{
    struct expiring_keys *keys = arg;
    char text[TALK_MAX_TEXT];
    const char *words[MAX_WORDS];
    size_t count = 0;

    keys->commands[number - 1].call_us = history_now_us(keys->history);
    print(keys, number, text);
    for (char *word = strtok(text, " "); word != NULL; word = strtok(NULL, " "))
        words[count++] = word;
    return talk_put_command(words, count, bytes);
}

/* ---- Replies ----------------------------------------------------------- */

static bool is_write(const struct command *command)
{
    return command->verb < VERB_GET;
}

/* PERSIST also replies with 0 if the key exists without an expiry. */
static bool found_no_key(const struct command *command)
{
    return command->return_us != NEVER && !command->found_key &&
           command->verb != VERB_PERSIST;
}

/* Of the successful writes to the key that returned before a command was called,
 * the one that was called last; or NULL. */
static const struct command *write_before(const struct expiring_keys *keys,
                                          const struct command *command)
{
    const struct command *last = NULL;

    for (size_t i = 0; i < keys->count; i++) {
        const struct command *write = &keys->commands[i];

        if (write->key == command->key && is_write(write) && write->found_key &&
            write->return_us < command->call_us &&
            (last == NULL || write->call_us > last->call_us))
            last = write;
    }
    return last;
}

/* An earlier command that showed that the key had expired, or NULL. */
static const struct command *saw_expiry(const struct expiring_keys *keys,
                                        const struct command *command)
{
    for (size_t i = 0; i < keys->count; i++) {
        const struct command *earlier = &keys->commands[i];

        if (earlier->key == command->key && found_no_key(earlier) &&
            earlier->return_us < command->call_us &&
            write_before(keys, earlier) != NULL)
            return earlier;
    }
    return NULL;
}

/* Whether a write that may be the key's last one can have left it this much time.
 * A key that has expired has 0 left. */
static bool is_explained(const struct expiring_keys *keys,
                         const struct command *command, uint64_t left_ms)
{
    const struct command *last = write_before(keys, command);
    uint64_t most_passed_ms = 2 * world_now_us(keys->world) / 1000;

    if (last == NULL && left_ms == 0)
        return true;
    for (size_t i = 0; i < keys->count; i++) {
        const struct command *write = &keys->commands[i];

        if (write->key != command->key || !is_write(write) ||
            write->call_us == NEVER || found_no_key(write) ||
            (last != NULL && write->return_us < last->call_us))
            continue;
        if (left_ms <= write->ttl_ms &&
            write->ttl_ms - left_ms <= most_passed_ms)
            return true;
    }
    return false;
}

/* Reports a reply, with the earlier command that contradicts it, if one does. */
static void reject(struct expiring_keys *keys, int node, uint64_t number,
                   const struct reply *reply, const struct command *earlier,
                   const char *what_earlier_did)
{
    char command_text[TALK_MAX_TEXT];
    char earlier_text[TALK_MAX_TEXT];
    char reply_text[REPLY_MAX_TEXT];

    print(keys, number, command_text);
    reply_print(reply, reply_text);
    if (earlier == NULL) {
        history_reject(
            keys->history,
            "node %d answered %s with %s, which no write to that key "
            "explains",
            node, command_text, reply_text);
        return;
    }
    print(keys, (uint64_t)(earlier - keys->commands) + 1, earlier_text);
    history_reject(keys->history,
                   "node %d answered %s with %s, although %s at %.3f s %s",
                   node, command_text, reply_text, earlier_text,
                   (double)earlier->return_us / 1e6, what_earlier_did);
}

static bool shows_key(const struct command *command,
                      const struct reply_word *word)
{
    if (command->verb == VERB_PTTL)
        return strtoll(word->bytes, NULL, 10) != -2;
    return word->type != '_' && !(word->type == ':' && word->bytes[0] == '0');
}

static bool hear(void *arg, int node, uint64_t number,
                 const struct reply *reply)
{
    struct expiring_keys *keys = arg;
    struct command *command = &keys->commands[number - 1];
    const struct reply_word *word = &reply->words[0];

    if (reply->count == 0 || word->type == '-') {
        if (!reply_is_lost(reply))
            command->call_us = NEVER;
        return false;
    }
    keys->has_time |= command->verb == VERB_FIRST_WRITE;
    command->return_us = history_now_us(keys->history);
    command->found_key = shows_key(command, word);
    const struct command *expiry = saw_expiry(keys, command);
    /* PTTL's -1 for a key without an expiry becomes FOREVER_MS. */
    uint64_t left_ms = command->found_key && command->verb == VERB_PTTL
                           ? (uint64_t)strtoll(word->bytes, NULL, 10)
                           : 0;

    if (command->found_key && expiry != NULL)
        reject(keys, node, number, reply, expiry,
               "had shown that the key had expired");
    else if ((found_no_key(command) || command->verb == VERB_PTTL) &&
             !is_explained(keys, command, left_ms))
        reject(keys, node, number, reply, write_before(keys, command),
               "was acknowledged, and neither the time that has passed nor "
               "another write explains the reply");
    return true;
}

struct talk expiring_keys_talk(struct expiring_keys *keys)
{
    return (struct talk){.arg = keys,
                         .invent = invent,
                         .say = say,
                         .room = room,
                         .hear = hear,
                         .print = print};
}
