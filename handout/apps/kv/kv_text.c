/*
 * kv_text.c - lab 5's commands in the words of the plain text port: from a
 * request of text.h to a kv_command, from its answer to a line.
 *
 *     set, cas     -> OK <version>
 *     get          -> VALUE <numbytes>, and the value
 *     getm         -> VALUE <version> <seconds left, 0: never> <numbytes>, and
 *                     the value
 *     delete       -> DELETED
 *     otherwise    -> ERR_CMD_ERR: a key, a value or a time is too large
 *                     ERR_NOT_FOUND: there is no such key
 *                     ERR_VERSION <version>: the key has this one instead
 *                     ERR_REDIRECT <host> <port>: the text port of the node that
 *                     leads, or that serves the key
 *                     ERR_INTERNAL: there is no answer; a write may have taken
 *                     effect, or may yet
 */
#include "kv_text.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "app.h"
#include "client.h"
#include "client_cluster.h"
#include "co.h"
#include "kv.h"
#include "kv_ask.h"
#include "node.h"
#include "raft.h"
#include "text.h"

/* Of commands that share an entry, unless a single one is larger. */
#define MAX_BATCH_BYTES (128u << 10)

#define LONGEST_S (INT64_MAX / 4000) /* an expiry no sum of which overflows */

/* ---- From words ------------------------------------------------------------ */

/* What a request asks for. False: it cannot be asked. */
static bool read_command(const struct client_request *request,
                         struct kv_command *command)
{
    const struct bytes *words = request->argv;
    uint64_t expires_in_s = 0;

    *command = (struct kv_command){
        .op = KV_GET, .keys = &words[1], .key_count = 1};
    if (word_is(words[0], "delete"))
        command->op = KV_DEL;
    if (word_is(words[0], "set"))
        command->op = KV_SET;
    if (word_is(words[0], "cas"))
        command->op = KV_CAS;
    if (command->op == KV_SET || command->op == KV_CAS) {
        command->value = words[request->argc - 1];
        if (word_to_uint(words[2], &expires_in_s) != OK ||
            expires_in_s > LONGEST_S)
            return false;
        command->expires_in_ms = expires_in_s * 1000;
    }
    if (command->op == KV_CAS &&
        word_to_uint(words[3], &command->version) != OK)
        return false;
    return words[1].len <= KV_MAX_KEY_BYTES &&
           command->value.len <= KV_MAX_VALUE_BYTES;
}

/* ---- To lines -------------------------------------------------------------- */

/* Seconds until a time, at least 1: 0 would mean never. */
static int64_t seconds_left(int64_t expires_at_ms)
{
    int64_t left_ms = expires_at_ms - (int64_t)kv_now_ms();

    return left_ms > 1000 ? (left_ms + 999) / 1000 : 1;
}

static void put_value(const struct client_request *request,
                      const struct kv_answer *answer)
{
    struct buf *out = request->reply;

    if (word_is(request->argv[0], "getm"))
        text_line(out, "VALUE %" PRIu64 " %" PRId64 " %zu", answer->version,
                  answer->number ? seconds_left(answer->number) : 0,
                  answer->value.len);
    else
        text_line(out, "VALUE %zu", answer->value.len);
    text_value(out, answer->value);
}

static void put_answer(const struct client_request *request,
                       const struct kv_answer *answer)
{
    struct buf *out = request->reply;

    switch (answer->kind) {
    case KV_DONE:
        text_line(out, "OK %" PRIu64, answer->version);
        break;
    case KV_VALUE:
        put_value(request, answer);
        break;
    case KV_NOTHING:
        text_line(out, "ERR_NOT_FOUND");
        break;
    case KV_NUMBER: /* how many were deleted */
        text_line(out, answer->number > 0 ? "DELETED" : "ERR_NOT_FOUND");
        break;
    case KV_WRONG_VERSION:
        if (answer->version > 0)
            text_line(out, "ERR_VERSION %" PRIu64, answer->version);
        else
            text_line(out, "ERR_NOT_FOUND");
        break;
    default:
        text_line(out, "ERR_INTERNAL");
        break;
    }
}

/* Says where another node is, if it is known and has such a port. */
static void put_redirect(struct buf *out, const struct config_node *node)
{
    struct client_address at = {{0}, 0};

    if (node && node->id != node_id())
        at = client_address(node, PORT_TEXT);
    if (at.port > 0)
        text_line(out, "ERR_REDIRECT %s %d", at.host, at.port);
    else
        text_line(out, "ERR_INTERNAL");
}

static void put_refusal(struct buf *out, enum proposed proposed)
{
    if (proposed == PROPOSED_TOO_LARGE)
        text_line(out, "ERR_CMD_ERR");
    else
        put_redirect(out, proposed == PROPOSED_NOT_LEADER
                              ? config_find(node_config(), app_status().leader)
                              : NULL);
}

/* The leader of the group that serves a key, as far as this node knows. */
static const struct config_node *leader_for(struct bytes key)
{
    struct client_range ranges[CLIENT_MAX_RANGES];
    int slot = client_slot(key);
    int i = client_ranges(ranges, CLIENT_MAX_RANGES) - 1;

    while (i >= 0 && (slot < ranges[i].first || slot > ranges[i].last))
        i--;
    return i < 0 ? NULL : config_find(node_directory(), ranges[i].leader);
}

/* ---- Executing ------------------------------------------------------------- */

/* What a client has sent together, or the first of it: reads among themselves,
 * or writes, for an entry's answers cannot be asked for again. */
struct part {
    struct kv_command *commands; /* right of them */
    uint32_t right;              /* requests that make sense */
    int taken;                   /* requests */
    bool is_read;                /* they are reads */
};

static void read_part(struct client_request *requests[], int count,
                      struct part *part)
{
    size_t len = 0;

    for (; part->taken < count && len <= MAX_BATCH_BYTES; part->taken++) {
        struct kv_command *command = &part->commands[part->right];
        if (!read_command(requests[part->taken], command)) {
            command->key_count = 0;
            continue;
        }
        if (part->right > 0 && part->is_read != KV_IS_READ(command->op))
            break;
        part->is_read = KV_IS_READ(command->op);
        len += command->value.len + command->keys[0].len;
        part->right++;
    }
}

/* Answers the requests, or those before a value that was left out. Returns how
 * many. */
static int put_outcomes(struct client_request *requests[], int count,
                        enum proposed proposed, struct bytes answers)
{
    struct wire_in in = wire_in(answers);
    struct kv_command ignored;

    for (int i = 0; i < count; i++) {
        struct kv_answer answer = {0};
        bool is_right = read_command(requests[i], &ignored);
        if (is_right && proposed == PROPOSED_OK)
            answer = get_kv_answer(&in); /* a silent request has one, too */
        if (answer.kind == KV_TOO_MUCH)
            return i;
        if (requests[i]->is_silent)
            continue;
        if (!is_right)
            text_line(requests[i]->reply, "ERR_CMD_ERR");
        else if (proposed == PROPOSED_OK && answer.kind == KV_ELSEWHERE)
            put_redirect(requests[i]->reply, leader_for(requests[i]->argv[1]));
        else if (proposed == PROPOSED_OK)
            put_answer(requests[i], &answer);
        else
            put_refusal(requests[i]->reply, proposed);
    }
    return count;
}

/* All commands. */
static int run(struct client_request *requests[], int count)
{
    struct part part = {
        .commands = calloc((size_t)count, sizeof *part.commands)};
    int answered = 0;

    if (!part.commands)
        node_fatal("out of memory for %d requests", count);
    read_part(requests, count, &part);
    while (answered == 0) {
        struct buf answers = {0};
        enum proposed proposed = PROPOSED_OK;
        if (part.right > 0)
            proposed = kv_below.await(part.commands, part.right, &answers);
        answered = put_outcomes(requests, part.taken, proposed,
                                buf_span(&answers));
        buf_free(&answers);
        if (answered == 0)
            await_sleep(1); /* much is being answered just now */
    }
    free(part.commands);
    return answered;
}

void kv_text_start(void)
{
    static const char *const names[] = {"set", "get", "getm", "cas", "delete"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        client_text_command(names[i], run);
}
