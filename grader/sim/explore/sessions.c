/*
 * sessions.c - see sessions.h.
 */
#include "sessions.h"

#include <stdlib.h>
#include <string.h>

#include "../../net/alloc.h"
#include "sizes.h"

#define SESSIONS_CHANCE 0x73657373 /* names the random streams */
#define SLOTS           3          /* sessions that are in use at once */
#define PREFIX_BYTES    96         /* more than REQ and its numbers add */

enum kind { KIND_PLAIN, KIND_OPEN, KIND_REQUEST };

struct slot {
    uint64_t session; /* 0: none is open */
    uint64_t latest;  /* the number of its latest request; 0: none */
};

struct command {
    enum kind kind;
    uint64_t inner; /* its number in the other talk */
    struct slot *slot;
    uint64_t session; /* of a request; or the one that KIND_OPEN got */
    uint64_t sequence;
    uint8_t *bytes; /* of a request that has been sent */
    size_t len;
    bool is_answered;
    bool is_superseded;         /* its session has a later request */
    char reply[REPLY_MAX_TEXT]; /* the first one */
};

struct sessions {
    struct talk inner;
    struct history *history;
    struct rng chance;
    bool sends_requests;
    uint32_t limit;  /* sessions_max */
    uint32_t opened; /* SESSION commands that were sent */
    struct slot slots[SLOTS];
    struct command *commands; /* by number, minus 1 */
    size_t count;
};

uint32_t sessions_limit(uint64_t seed)
{
    struct rng chance;

    rng_init(&chance, seed, SESSIONS_CHANCE, 1, 0);
    return (uint32_t)sizes_any_magnitude(&chance, 2, 8);
}

struct sessions *sessions_new(const struct talk *inner, struct history *history,
                              uint64_t seed, bool sends_requests)
{
    struct sessions *sessions = alloc_new(sizeof(*sessions));

    sessions->inner = *inner;
    sessions->history = history;
    sessions->sends_requests = sends_requests;
    sessions->limit = sessions_limit(seed);
    rng_init(&sessions->chance, seed, SESSIONS_CHANCE, 0, 0);
    return sessions;
}

void sessions_free(struct sessions *sessions)
{
    for (size_t i = 0; i < sessions->count; i++)
        free(sessions->commands[i].bytes);
    free(sessions->commands);
    free(sessions);
}

static struct command *command_of(const struct sessions *sessions,
                                  uint64_t number)
{
    return &sessions->commands[number - 1];
}

/* ---- Commands ---------------------------------------------------------- */

static uint64_t add(struct sessions *sessions, struct command command)
{
    *ALLOC_APPEND(sessions->commands, sessions->count) = command;
    return sessions->count;
}

static bool is_single_write(const struct talk *inner, uint64_t number)
{
    static const char *const verbs[] = {"SET ", "APPEND ", "INCRBY ",
                                        "DEL ", "CAS ",    "PEXPIRE "};
    char text[TALK_MAX_TEXT];

    inner->print(inner->arg, number, text);
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
        if (strncmp(text, verbs[i], strlen(verbs[i])) == 0)
            return true;
    return false;
}

/* Sequence numbers may have gaps, and need 64 bits. */
static uint64_t add_request(struct sessions *sessions, struct slot *slot,
                            uint64_t inner)
{
    uint64_t sequence = rng_chance(&sessions->chance, 0.2)
                            ? sizes_any_magnitude(&sessions->chance, 1, 48)
                            : 1;

    if (slot->latest != 0) {
        sequence += command_of(sessions, slot->latest)->sequence;
        command_of(sessions, slot->latest)->is_superseded = true;
    }
    slot->latest = add(sessions, (struct command){.kind = KIND_REQUEST,
                                                  .inner = inner,
                                                  .slot = slot,
                                                  .session = slot->session,
                                                  .sequence = sequence});
    return slot->latest;
}

static uint64_t invent(void *arg, int client, size_t len)
{
    struct sessions *sessions = arg;
    struct rng *chance = &sessions->chance;
    struct slot *slot = &sessions->slots[rng_below(chance, SLOTS)];
    bool is_steady = client >= 0;
    bool uses_slot = is_steady && sessions->sends_requests &&
                     rng_chance(chance, 0.7);

    if ((is_steady && rng_chance(chance, 0.03)) ||
        (uses_slot && slot->session == 0))
        return add(sessions, (struct command){.kind = KIND_OPEN, .slot = slot});
    if (uses_slot && slot->latest != 0 &&
        (!command_of(sessions, slot->latest)->is_answered ||
         rng_chance(chance, 0.25)))
        return slot->latest;
    uint64_t inner = sessions->inner.invent(sessions->inner.arg, client, len);

    if (uses_slot && is_single_write(&sessions->inner, inner))
        return add_request(sessions, slot, inner);
    return add(sessions, (struct command){.kind = KIND_PLAIN, .inner = inner});
}

static size_t room(const void *arg, uint64_t number)
{
    const struct sessions *sessions = arg;
    const struct command *command = command_of(sessions, number);

    if (command->kind == KIND_OPEN)
        return PREFIX_BYTES;
    return PREFIX_BYTES +
           sessions->inner.room(sessions->inner.arg, command->inner);
}

/* Puts "REQ session sequence" before the words of the other talk's command. */
static void encode_request(struct sessions *sessions, uint64_t number)
{
    struct command *command = command_of(sessions, number);
    char *plain = alloc_new(room(sessions, number));
    uint8_t *bytes = alloc_new(room(sessions, number));
    char word[24];
    char *words;

    sessions->inner.say(sessions->inner.arg, command->inner, (uint8_t *)plain);
    long count = strtol(plain + 1, &words, 10);
    size_t used = (size_t)sprintf((char *)bytes, "*%ld\r\n", count + 3);

    used += talk_put_word("REQ", bytes + used);
    sprintf(word, "%llu", (unsigned long long)command->session);
    used += talk_put_word(word, bytes + used);
    sprintf(word, "%llu", (unsigned long long)command->sequence);
    used += talk_put_word(word, bytes + used);
    used += (size_t)sprintf((char *)bytes + used, "%s", words + strlen("\r\n"));
    command->bytes = bytes;
    command->len = used;
    free(plain);
}

static size_t say(void *arg, uint64_t number, uint8_t *bytes)
{
    static const char *const open = "SESSION";
    struct sessions *sessions = arg;
    const struct command *command = command_of(sessions, number);

    if (command->kind == KIND_PLAIN)
        return sessions->inner.say(sessions->inner.arg, command->inner, bytes);
    if (command->kind == KIND_OPEN) {
        sessions->opened++;
        return talk_put_command(&open, 1, bytes);
    }
    if (command->bytes == NULL)
        encode_request(sessions, number);
    memcpy(bytes, command->bytes, command->len);
    return command->len;
}

static uint32_t queued(const void *arg, uint64_t number)
{
    const struct sessions *sessions = arg;
    const struct command *command = command_of(sessions, number);

    return command->kind == KIND_PLAIN
               ? sessions->inner.queued(sessions->inner.arg, command->inner)
               : 0;
}

static void print(const void *arg, uint64_t number, char text[TALK_MAX_TEXT])
{
    const struct sessions *sessions = arg;
    const struct command *command = command_of(sessions, number);
    char plain[TALK_MAX_TEXT];

    if (command->kind == KIND_OPEN) {
        snprintf(text, TALK_MAX_TEXT, "SESSION");
    } else if (command->kind == KIND_PLAIN) {
        sessions->inner.print(sessions->inner.arg, command->inner, text);
    } else {
        sessions->inner.print(sessions->inner.arg, command->inner, plain);
        snprintf(text, TALK_MAX_TEXT, "REQ %llu %llu %.50s",
                 (unsigned long long)command->session,
                 (unsigned long long)command->sequence, plain);
    }
}

/* ---- Replies ----------------------------------------------------------- */

static void reject(struct sessions *sessions, int node, uint64_t number,
                   const struct reply *reply, const char *why,
                   const char *detail)
{
    char command_text[TALK_MAX_TEXT];
    char reply_text[REPLY_MAX_TEXT];

    print(sessions, number, command_text);
    reply_print(reply, reply_text);
    history_reject(sessions->history, "node %d answered %s with %s, %s%s", node,
                   command_text, reply_text, why, detail);
}

static bool hear_open(struct sessions *sessions, int node, uint64_t number,
                      const struct reply *reply)
{
    struct command *command = command_of(sessions, number);

    if (reply->count == 0 || reply_is_error(reply, ""))
        return false;
    uint64_t session = strtoull(reply->words[0].bytes, NULL, 10);

    for (size_t i = 0; i < sessions->count; i++)
        if (sessions->commands[i].kind == KIND_OPEN &&
            sessions->commands[i].is_answered &&
            sessions->commands[i].session == session)
            reject(sessions, node, number, reply,
                   "but another client already has that number", "");
    command->session = session;
    command->is_answered = true;
    *command->slot = (struct slot){.session = session};
    return true;
}

static bool hear_request(struct sessions *sessions, int node, uint64_t number,
                         const struct reply *reply)
{
    struct command *command = command_of(sessions, number);
    char text[REPLY_MAX_TEXT];

    reply_print(reply, text);
    if (reply_is_error(reply, "NOSESSION")) {
        if (sessions->opened <= sessions->limit)
            reject(sessions, node, number, reply,
                   "although the table of sessions was never full", "");
        if (command->slot->session == command->session)
            *command->slot = (struct slot){0};
    } else if (reply_is_error(reply, "OLDSEQUENCE")) {
        if (!command->is_superseded)
            reject(sessions, node, number, reply,
                   "although that is the session's latest request", "");
    } else if (reply_is_error(reply, "") && !reply_is_error(reply, "VERSION")) {
        return false; /* Another copy may still take effect. */
    } else if (!command->is_answered) {
        command->is_answered = true;
        memcpy(command->reply, text, sizeof(text));
        sessions->inner.hear(sessions->inner.arg, node, command->inner, reply);
    } else if (strcmp(text, command->reply) != 0) {
        reject(sessions, node, number, reply,
               "but the first reply to that request was ", command->reply);
    }
    return true;
}

static bool hear(void *arg, int node, uint64_t number,
                 const struct reply *reply)
{
    struct sessions *sessions = arg;
    const struct command *command = command_of(sessions, number);

    if (command->kind == KIND_OPEN)
        return hear_open(sessions, node, number, reply);
    if (command->kind == KIND_REQUEST)
        return hear_request(sessions, node, number, reply);
    return sessions->inner.hear(sessions->inner.arg, node, command->inner,
                                reply);
}

struct talk sessions_talk(struct sessions *sessions)
{
    struct talk talk = sessions->inner;

    talk.arg = sessions;
    talk.invent = invent;
    talk.say = say;
    talk.room = room;
    talk.hear = hear;
    talk.print = print;
    talk.queued = queued;
    return talk;
}
