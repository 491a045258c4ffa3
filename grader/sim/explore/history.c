/*
 * history.c - see history.h.
 */
#include "history.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../../linear/lin.h"
#include "../../net/alloc.h"
#include "../../net/rng.h"
#include "swarm.h"

#define HISTORY_CHANCE  0x68697374 /* its stream of random draws */
#define PADDING         '.'        /* gives values their lengths */
#define KEYS            3          /* of a second */
#define MAX_VALUE       80         /* bytes */
#define MAX_KEY         12         /* the same, with a NUL */
#define MAX_WORDS       11         /* of a command */
#define MAX_COMMAND     600        /* bytes, as the Redis protocol writes it */
#define QUEUED          4          /* replies of MULTI before that of EXEC */
#define LOOKS_BACK      0.3        /* a read asks for a second past */
#define LAST_WRITES     6          /* whose keys a TALK_READER reads */
#define STEPS_MAX       2000000 /* of judging: what takes more accuses nobody */
#define STEPS_AN_UPCALL 50      /* take as long as one */

/* A command. */
struct said {
    const char *word;      /* its name */
    char key[MAX_KEY];     /* of which key; MGET: of the first */
    char value[MAX_VALUE]; /* ""; or what is written */
    struct history_call call;
    bool is_open; /* it may yet take effect */
};

struct history {
    struct world *world;         /* whose clock counts */
    struct rng chance;           /* decides */
    uint32_t words;              /* that the store knows */
    struct said *said;           /* by number, minus 1 */
    uint64_t count;              /* of those */
    uint64_t last_us;            /* the latest time given to anything */
    struct lin *lin;             /* those that are over */
    const struct load *load;     /* see history_follow */
    struct wrong_reply wrong;    /* its `why` is NULL until there is one */
    char why[6 * TALK_MAX_TEXT]; /* what that points to */
    char *contradiction;         /* the same; owned */
};

struct history *history_new(struct world *world, uint64_t seed, uint32_t words)
{
    struct history *history = alloc_new(sizeof(*history));

    history->world = world;
    history->words = words;
    history->lin = lin_new();
    lin_hide_padding(history->lin, PADDING);
    rng_init(&history->chance, seed, HISTORY_CHANCE, 0, 0);
    return history;
}

void history_free(struct history *history)
{
    if (history == NULL)
        return;
    lin_free(history->lin);
    free(history->contradiction);
    free(history->said);
    free(history);
}

void history_follow(struct history *history, const struct load *load)
{
    history->load = load;
}

uint64_t history_effort(const struct history *history)
{
    uint64_t steps;
    uint64_t remembered;

    lin_effort(history->lin, &steps, &remembered);
    return steps / STEPS_AN_UPCALL;
}

/* Later than all before it: what is said after an answer did not overlap with it,
 * though no virtual time has passed. */
uint64_t history_now_us(struct history *history)
{
    uint64_t now = world_now_us(history->world);

    history->last_us = now > history->last_us ? now : history->last_us + 1;
    return history->last_us;
}

struct history_call history_begin(struct history *history)
{
    return (struct history_call){history_now_us(history),
                                 load_said_attempt(history->load)};
}

/* ---- Commands ---------------------------------------------------------- */

static bool is_word(const struct said *said, const char *word)
{
    return strcmp(said->word, word) == 0;
}

static bool only_reads(const struct said *said)
{
    return strstr(said->word, "GET") != NULL;
}

/* Whether it adds to numbers, which have keys of their own. */
static bool adds(const struct said *said)
{
    return is_word(said, "INCRBY") || is_word(said, "MULTI");
}

/* Some clients only read: where nothing can be written any more, they go on. */
static const char *draw_word(struct history *history, bool is_reader)
{
    static const char *const words[] = {"GET",    "SET",  "APPEND",
                                        "INCRBY", "GETM", "DEL",
                                        "MGET",   "MSET", "MULTI"};

    const char *word;

    do
        word = words[rng_chance(&history->chance, 0.4)
                         ? rng_below(&history->chance, 2)
                         : rng_below(&history->chance, history->words)];
    while (is_reader && strstr(word, "GET") == NULL);
    return word;
}

/* Its key. When all is healed the last keys stay: somebody has to read them. */
static void draw_key(struct history *history, struct said *said)
{
    uint64_t second = world_now_us(history->world) / 1000000;
    uint32_t most = SWARM_TROUBLE_US / 1000000 - 1;
    uint32_t age = second < most ? (uint32_t)second : most;

    if (only_reads(said) && rng_chance(&history->chance, LOOKS_BACK))
        age = rng_below(&history->chance, age + 1);
    snprintf(said->key, MAX_KEY, "%s%u%c", adds(said) ? "n" : "", age,
             'a' + (int)rng_below(&history->chance, KEYS));
}

/* Gives a read the key of one of the last writes, if there are any. */
static void follow_write(struct history *history, struct said *said)
{
    uint32_t left = 1 + rng_below(&history->chance, LAST_WRITES);

    for (const struct said *at = said; at > history->said && left > 0;) {
        if (only_reads(--at))
            continue;
        memcpy(said->key, at->key, MAX_KEY);
        left--;
    }
}

static uint64_t invent(void *arg, int client, size_t len)
{
    struct history *history = arg;
    struct said *said = ALLOC_APPEND(history->said, history->count);

    said->word = draw_word(history, client % 2 == 1 || client == TALK_READER);
    draw_key(history, said);
    if (client == TALK_READER)
        follow_write(history, said);
    if (adds(said))
        snprintf(said->value, MAX_VALUE, "%u",
                 1 + rng_below(&history->chance, 9));
    else if (strstr(said->word, "SET") != NULL || is_word(said, "APPEND"))
        snprintf(said->value, MAX_VALUE, "%llu%.*s",
                 (unsigned long long)history->count, (int)(len % 50),
                 "..................................................");
    return history->count;
}

/* The other keys of its second. */
static void find_others(const struct said *said, char others[2][MAX_KEY])
{
    size_t last = strlen(said->key) - 1;

    for (int i = 0; i < 2; i++) {
        memcpy(others[i], said->key, MAX_KEY);
        others[i][last] = (char)('a' + (said->key[last] - 'a' + 1 + i) % KEYS);
    }
}

/* The words of a command, as lin_words.c has them: how many. */
static size_t words_of(const struct said *said, char others[2][MAX_KEY],
                       const char *words[MAX_WORDS])
{
    size_t count = 0;

    find_others(said, others);
    if (is_word(said, "MULTI")) { /* a number grows, a third one is read */
        const char *const all[MAX_WORDS] = {
            "MULTI",   "INCRBY",    said->key, said->value, ";",      "INCRBY",
            others[0], said->value, ";",       "GET",       others[1]};

        memcpy(words, all, sizeof(all));
        return MAX_WORDS;
    }
    words[count++] = said->word;
    words[count++] = said->key;
    if (said->value[0] != '\0')
        words[count++] = said->value;
    for (int i = 0; said->word[0] == 'M' && i < 2; i++) {
        words[count++] = others[i];
        if (said->value[0] != '\0')
            words[count++] = said->value;
    }
    return count;
}

static size_t room(const void *arg, uint64_t number)
{
    return MAX_COMMAND;
}

static size_t say(void *arg, uint64_t number, uint8_t *bytes)
{
    static const char *const exec = "EXEC";
    struct history *history = arg;
    struct said *said = &history->said[number - 1];
    char others[2][MAX_KEY];
    const char *words[MAX_WORDS];
    size_t count = words_of(said, others, words);
    size_t used = 0;

    said->call = history_begin(history);
    said->is_open = true;
    if (!is_word(said, "MULTI"))
        return talk_put_command(words, count, bytes);
    used = talk_put_command(words, 1, bytes);
    for (size_t first = 1, i = 1; i <= count; i++)
        if (i == count || words[i][0] == ';') {
            used += talk_put_command(words + first, i - first, bytes + used);
            first = i + 1;
        }
    return used + talk_put_command(&exec, 1, bytes + used);
}

static uint32_t queued(const void *arg, uint64_t number)
{
    const struct history *history = arg;

    return is_word(&history->said[number - 1], "MULTI") ? QUEUED : 0;
}

static void print(const void *arg, uint64_t number, char text[TALK_MAX_TEXT])
{
    const struct history *history = arg;
    const struct said *said = &history->said[number - 1];
    char others[2][MAX_KEY];
    const char *words[MAX_WORDS];
    size_t count = words_of(said, others, words);
    size_t used = 0;

    for (size_t i = 0; i < count && used < TALK_MAX_TEXT; i++)
        used += (size_t)snprintf(text + used, TALK_MAX_TEXT - used, "%s%.*s",
                                 i > 0 ? " " : "", (int)strcspn(words[i], "."),
                                 words[i]);
    if (is_word(said, "APPEND") && strchr(said->value, PADDING) != NULL)
        snprintf(text + used, TALK_MAX_TEXT - used, " (%zu bytes)",
                 strlen(said->value));
}

/* ---- Answers ----------------------------------------------------------- */

bool history_record(struct history *history, struct history_call call,
                    const char *const words[], size_t count,
                    const struct reply *reply)
{
    uint64_t return_us = reply != NULL ? history_now_us(history) : LIN_NEVER;
    struct lin_word request[MAX_WORDS];
    struct lin_word answer[2 * REPLY_WORDS];
    size_t told = 0;

    for (size_t i = 0; i < count; i++)
        request[i] = words[i] != NULL
                         ? (struct lin_word){words[i], strlen(words[i]),
                                             LIN_TEXT}
                         : (struct lin_word){"nil", 3, LIN_NIL};
    for (size_t i = 0; reply != NULL && i < reply->count; i++) {
        if (i > 0 && strcmp(words[0], "MULTI") == 0)
            answer[told++] = (struct lin_word){";", 1, LIN_TEXT};
        answer[told++] = (struct lin_word){
            reply->words[i].bytes, reply->words[i].len,
            reply->words[i].type == '_' ? LIN_NIL : LIN_TEXT};
    }
    return lin_add(history->lin, &(struct lin_call){.client = (int)call.attempt,
                                                    .call_us = call.at_us,
                                                    .return_us = return_us,
                                                    .request = request,
                                                    .request_count = count,
                                                    .answer = answer,
                                                    .answer_count = told}) == 0;
}

void history_reject(struct history *history, const char *format, ...)
{
    va_list args;

    if (history->wrong.why != NULL)
        return;
    history->wrong = (struct wrong_reply){world_now_us(history->world),
                                          load_heard_attempt(history->load),
                                          history->why, ""};
    va_start(args, format);
    vsnprintf(history->why, sizeof(history->why), format, args);
    va_end(args);
}

static bool add(struct history *history, uint64_t number,
                const struct reply *reply)
{
    const struct said *said = &history->said[number - 1];
    char others[2][MAX_KEY];
    const char *words[MAX_WORDS];
    size_t count = words_of(said, others, words);

    return history_record(history, said->call, words, count, reply);
}

static bool hear(void *arg, int node, uint64_t number,
                 const struct reply *reply)
{
    struct history *history = arg;
    struct said *said = &history->said[number - 1];
    char text[TALK_MAX_TEXT];
    char answer[REPLY_MAX_TEXT];

    if (reply->words[0].type == '-' && reply->count > 0) {
        said->is_open = reply_is_lost(reply);
        return false;
    }
    said->is_open = false;
    if (add(history, number, reply))
        return true;
    print(history, number, text);
    reply_print(reply, answer);
    history_reject(history, "node %d answered %s with %s", node, text, answer);
    return true;
}

struct talk history_talk(struct history *history, uint32_t burst)
{
    return (struct talk){history, invent, say,    room, hear,
                         print,   burst,  queued, 0};
}

void history_ask_all(char *text, size_t size_bytes)
{
    size_t used = 0;

    for (uint32_t age = 0; age < SWARM_TROUBLE_US / 1000000; age++)
        for (int i = 0; i < 2 * KEYS; i++)
            used += (size_t)snprintf(text + used, size_bytes - used,
                                     "GET %s%u%c\r\n", i < KEYS ? "" : "n", age,
                                     'a' + i % KEYS);
    snprintf(text + used, size_bytes - used, "PING\r\n");
}

/* ---- Judgement --------------------------------------------------------- */

static void take_violation(struct history *history)
{
    struct lin_wrong wrong = lin_wrong(history->lin);
    size_t len;
    FILE *json = alloc_text(&history->contradiction, &len);

    lin_print_json(history->lin, json);
    fclose(json);
    snprintf(history->why, sizeof(history->why),
             "no order of the operations explains that %s returned %s",
             wrong.request, wrong.reply);
    history->wrong = (struct wrong_reply){wrong.return_us,
                                          (uint64_t)wrong.client, history->why,
                                          history->contradiction};
}

const struct wrong_reply *history_judge(struct history *history)
{
    if (history->wrong.why != NULL)
        return &history->wrong;
    for (uint64_t number = 1; number <= history->count; number++) {
        const struct said *said = &history->said[number - 1];

        if (said->is_open && !only_reads(said))
            add(history, number, NULL);
    }
    if (lin_check(history->lin, STEPS_MAX) != LIN_BAD)
        return NULL;
    take_violation(history);
    return &history->wrong;
}
