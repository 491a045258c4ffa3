/*
 * questions.c - clients that ask what a leader answers from its state alone: the
 * checker is told when they ask, and when the first byte comes back.
 *
 * Looked at are only clients that wait for each answer, and so never have two
 * requests under way, in one packet or in several; whoever has had two is not
 * looked at any more.
 */
#include <string.h>

#include "inside.h"

/* What reads the leader's state: of lab 3's ledger, then of lab 5's store. */
static const char *const questions[] = {"CONFIRM", "GET", "MGET", "EXISTS",
                                        "STRLEN"};

/* Reads "*2\r\n" or "$3\r\n" off; -1: it is none. */
static long take_number(const char **at, const char *end, char kind)
{
    long number = 0;

    if (*at == end || **at != kind)
        return -1;
    for (++*at; *at < end && **at >= '0' && **at <= '9' && number < 1 << 24;
         ++*at)
        number = 10 * number + (**at - '0');
    if (end - *at < 2 || memcmp(*at, "\r\n", 2) != 0)
        return -1;
    *at += 2;
    return number;
}

/* What a client waits for that has sent these bytes: they may be one question. Where
 * there are several groups, one about several keys may be answered by others than the
 * leader that is asked. */
static enum waits look_at(const char *at, size_t len, bool has_groups)
{
    const char *end = at + len;
    const char *line_end = memchr(at, '\n', len);
    long words = take_number(&at, end, '*');
    bool is_known = false;

    if (words < 0) /* An inline command is one line. */
        return line_end != NULL && line_end + 1 < end ? WAITS_UNCLEARLY : WAITS;
    for (long i = 0; i < words; i++) {
        long size = take_number(&at, end, '$');

        if (size < 0 || end - at < size + 2)
            return WAITS;
        for (size_t q = 0; q < sizeof(questions) / sizeof(questions[0]); q++)
            is_known |= i == 0 && strlen(questions[q]) == (size_t)size &&
                        memcmp(at, questions[q], (size_t)size) == 0;
        at += size + 2;
    }
    if (at != end)
        return WAITS_UNCLEARLY;
    return is_known && !(has_groups && words > 2) ? WAITS_FOR_STATE : WAITS;
}

void questions_asked(struct client *client, const void *data, size_t len)
{
    const struct host *host = client->host;

    if (client->waits != WAITS_NOT || client->port != PORT_RESP) {
        client->waits = WAITS_UNCLEARLY;
        return;
    }
    client->waits = look_at(data, len, host->world->judge_count > 1);
    client->asked = host->world->counts.frames;
    client->asked_us = host->world->now_us;
}

void questions_answered(struct client *client, const char *data, size_t len)
{
    struct host *host = client->host;

    /* None is an error; nor what is said within MULTI, where EXEC answers. */
    bool is_answer = data[0] != '-' &&
                     (len < 7 || memcmp(data, "+QUEUED", 7) != 0);

    if (client->waits == WAITS_FOR_STATE && is_answer) {
        struct client_reply reply = {.client = client->number};

        reply.len = len < sizeof(reply.bytes) ? len : sizeof(reply.bytes);
        memcpy(reply.bytes, data, reply.len);
        judge_answered(host->judge, host->id, host->world->now_us,
                       client->asked, client->asked_us, &reply);
    }
    /* The rest of a long reply must not pass for the reply to a later question. */
    if (client->wants_room || data[len - 1] != '\n')
        client->waits = WAITS_UNCLEARLY;
    if (client->waits != WAITS_UNCLEARLY)
        client->waits = WAITS_NOT;
}
