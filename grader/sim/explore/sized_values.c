/*
 * sized_values.c - see sized_values.h.
 */
#include "sized_values.h"

#include <stdlib.h>
#include <string.h>

#include "../../net/alloc.h"
#include "sizes.h"

#define VALUES_CHANCE 0x76616c75 /* names the random stream */
#define SHORT_KEYS    2    /* the first keys; the others get large values */
#define READ_BYTES    4096 /* of large values, per command on average */
#define FRAMING_BYTES 128  /* more than RESP adds to a key and a value */
#define MAX_WORDS     4
#define SHOWN_BYTES   12 /* of a key or a value */

enum verb { VERB_GETM, VERB_GET, VERB_CAS, VERB_SET, VERB_APPEND, VERB_DEL };

static const char *const names[] = {"GETM", "GET",    "CAS",
                                    "SET",  "APPEND", "DEL"};

struct key {
    char name[SIZES_MAX_KEY_BYTES + 1];
    uint64_t version;      /* in the latest reply; 0: the key was missing */
    size_t set_bytes;      /* of the longest SET or CAS so far */
    size_t appended_bytes; /* of all APPENDs so far */
};

struct command {
    enum verb verb;
    struct key *key;
    char version[24]; /* that a CAS expects */
    char *value;      /* NULL: the command has none */
    struct history_call call;
    bool is_open; /* it may yet take effect */
};

struct sized_values {
    struct history *history;
    struct rng chance;
    struct key keys[SIZED_VALUES_KEYS];
    struct command *commands; /* by number, minus 1 */
    size_t count;
};

/* Follows a prefix with letters that depend on their position, so that a piece in
 * the wrong place is noticed. */
static void fill(char *text, size_t len, struct rng *chance)
{
    size_t at = strlen(text);
    uint32_t state = rng_below(chance, UINT32_MAX);

    for (; at < len; at++) {
        state = state * 1664525 + 1013904223;
        text[at] = (char)('a' + (state >> 28));
    }
    text[at] = '\0';
}

struct sized_values *sized_values_new(struct history *history, uint64_t seed)
{
    struct sized_values *values = alloc_new(sizeof(*values));

    values->history = history;
    rng_init(&values->chance, seed, VALUES_CHANCE, 0, 0);
    for (int i = 0; i < SIZED_VALUES_KEYS; i++) {
        char *name = values->keys[i].name;
        uint64_t len = sizes_any_magnitude(&values->chance, 2, 10);

        sprintf(name, "v%d", i);
        if (i >= SHORT_KEYS)
            fill(name, len < SIZES_MAX_KEY_BYTES ? len : SIZES_MAX_KEY_BYTES,
                 &values->chance);
    }
    return values;
}

void sized_values_free(struct sized_values *values)
{
    for (size_t i = 0; i < values->count; i++)
        free(values->commands[i].value);
    free(values->commands);
    free(values);
}

/* ---- Commands ---------------------------------------------------------- */

static struct key *draw_long_key(struct sized_values *values)
{
    return &values
                ->keys[SHORT_KEYS + rng_below(&values->chance,
                                              SIZED_VALUES_KEYS - SHORT_KEYS)];
}

/* A value must stay within the limit in any order of the key's writes. */
static struct command draw_large_write(struct sized_values *values, size_t *len)
{
    struct key *key = draw_long_key(values);
    size_t room_bytes = SIZES_MAX_VALUE_BYTES - key->appended_bytes;

    if (rng_chance(&values->chance, 0.3) &&
        key->set_bytes + *len <= room_bytes) {
        key->appended_bytes += *len;
        return (struct command){.verb = VERB_APPEND, .key = key};
    }
    if (*len > room_bytes)
        *len = room_bytes;
    if (*len > key->set_bytes)
        key->set_bytes = *len;
    return (struct command){.verb = rng_chance(&values->chance, 0.2) ? VERB_CAS
                                                                     : VERB_SET,
                            .key = key};
}

/* The larger a value may be, the less often a steady client reads it. */
static struct command draw_small_command(struct sized_values *values,
                                         bool only_reads)
{
    static const enum verb verbs[] = {VERB_GETM, VERB_GETM, VERB_GETM,
                                      VERB_CAS,  VERB_CAS,  VERB_CAS,
                                      VERB_SET,  VERB_DEL};
    struct key *key = draw_long_key(values);
    uint32_t bytes = (uint32_t)(key->set_bytes + key->appended_bytes);

    if (bytes > 0 &&
        rng_below(&values->chance, bytes + 3 * READ_BYTES) < READ_BYTES)
        return (struct command){
            .verb = rng_chance(&values->chance, 0.5) ? VERB_GETM : VERB_GET,
            .key = key};
    key = &values->keys[rng_below(&values->chance, SHORT_KEYS)];
    return (struct command){
        .verb = only_reads ? VERB_GETM : verbs[rng_below(&values->chance, 8)],
        .key = key};
}

static uint64_t invent(void *arg, int client, size_t len)
{
    struct sized_values *values = arg;
    struct command command;

    if (client == TALK_SURVEY)
        command = (struct command){.verb = VERB_GETM,
                                   .key = &values->keys[len]};
    else if (len > SIZES_SMALL_BYTES)
        command = draw_large_write(values, &len);
    else
        command = draw_small_command(values, client == TALK_READER);
    sprintf(command.version, "%llu", (unsigned long long)command.key->version);
    if (command.verb >= VERB_CAS && command.verb != VERB_DEL) {
        command.value = alloc_new(len + sizeof(command.version));
        if (len > 0) /* A value may also be empty. */
            sprintf(command.value, "w%zu-", values->count + 1);
        fill(command.value, len, &values->chance);
        command.value[len] = '\0';
    }
    *ALLOC_APPEND(values->commands, values->count) = command;
    return values->count;
}

static size_t words_of(const struct command *command,
                       const char *words[MAX_WORDS])
{
    size_t count = 0;

    words[count++] = names[command->verb];
    words[count++] = command->key->name;
    if (command->verb == VERB_CAS)
        words[count++] = command->version;
    if (command->value != NULL)
        words[count++] = command->value;
    return count;
}

static size_t room(const void *arg, uint64_t number)
{
    const struct sized_values *values = arg;
    const struct command *command = &values->commands[number - 1];

    return FRAMING_BYTES + strlen(command->key->name) +
           (command->value != NULL ? strlen(command->value) : 0);
}

static size_t say(void *arg, uint64_t number, uint8_t *bytes)
{
    struct sized_values *values = arg;
    struct command *command = &values->commands[number - 1];
    const char *words[MAX_WORDS];
    size_t count = words_of(command, words);

    command->call = history_begin(values->history);
    command->is_open = true;
    return talk_put_command(words, count, bytes);
}

static void print(const void *arg, uint64_t number, char text[TALK_MAX_TEXT])
{
    const struct sized_values *values = arg;
    const char *words[MAX_WORDS];
    size_t count = words_of(&values->commands[number - 1], words);
    size_t used = (size_t)sprintf(text, "%s", words[0]);

    for (size_t i = 1; i < count; i++) {
        size_t len = strlen(words[i]);

        if (len > 2 * SHOWN_BYTES)
            used += (size_t)sprintf(text + used, " %.*s... (%zu bytes)",
                                    SHOWN_BYTES, words[i], len);
        else
            used += (size_t)sprintf(text + used, " %s",
                                    len > 0 ? words[i] : "\"\"");
    }
}

/* ---- Replies ----------------------------------------------------------- */

/* The checker takes such a CAS as a CASV, whose new version it does not track. So
 * no later CAS uses that version, unless a GETM shows it. */
static bool expects_no_key(const struct command *command)
{
    return command->verb == VERB_CAS && strcmp(command->version, "0") == 0;
}

/* A NULL reply stands for one that never came. */
static bool record(struct sized_values *values, uint64_t number,
                   const struct reply *reply)
{
    const struct command *command = &values->commands[number - 1];
    const char *words[MAX_WORDS];
    size_t count = words_of(command, words);

    if (expects_no_key(command)) {
        words[0] = "CASV";
        words[2] = NULL;
    }
    return history_record(values->history, command->call, words, count, reply);
}

/* The checker takes a CAS's reply as "0", or as "OK" and the new version. */
static struct reply reply_for_checker(const struct command *command,
                                      const struct reply *reply)
{
    if (command->verb != VERB_CAS)
        return *reply;
    if (reply_is_error(reply, "VERSION"))
        return (struct reply){.count = 1, .words = {{':', "0", 1}}};
    return (struct reply){.count = 2,
                          .words = {{'+', "OK", 2}, reply->words[0]}};
}

static bool hear(void *arg, int node, uint64_t number,
                 const struct reply *reply)
{
    struct sized_values *values = arg;
    struct command *command = &values->commands[number - 1];
    char command_text[TALK_MAX_TEXT];
    char reply_text[REPLY_MAX_TEXT];

    if (reply_is_error(reply, "") && !reply_is_error(reply, "VERSION")) {
        command->is_open = reply_is_lost(reply);
        return false;
    }
    struct reply answer = reply_for_checker(command, reply);

    command->is_open = false;
    if (answer.count == 2 && !expects_no_key(command))
        command->key->version = strtoull(answer.words[1].bytes, NULL, 10);
    else if (command->verb == VERB_GETM)
        command->key->version = 0;
    if (record(values, number, &answer))
        return true;
    print(values, number, command_text);
    reply_print(reply, reply_text);
    history_reject(values->history, "node %d answered %s with %s", node,
                   command_text, reply_text);
    return true;
}

void sized_values_finish(struct sized_values *values)
{
    for (size_t i = 0; i < values->count; i++)
        if (values->commands[i].is_open && values->commands[i].verb >= VERB_CAS)
            record(values, i + 1, NULL);
}

struct talk sized_values_talk(struct sized_values *values)
{
    return (struct talk){.arg = values,
                         .invent = invent,
                         .say = say,
                         .room = room,
                         .hear = hear,
                         .print = print};
}
