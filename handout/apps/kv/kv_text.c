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
#include "conclave_window.h"
#include "conclave_write_rate.h"
#include "kv.h"
#include "kv_ask.h"
#include "node.h"
#include "raft.h"
#include "text.h"

/* Of commands that share an entry, unless a single one is larger. */
#define MAX_BATCH_BYTES (128u << 10)

#define INVALID   "ERR_CMD_ERR"
#define LONGEST_S (INT64_MAX / 4000) /* an expiry no sum of which overflows */

/* ---- From words ------------------------------------------------------------ */

static const char *read_command(struct kv_ask *ask, struct kv_list *list)
{
    const struct bytes *words = ask->argv;
    enum kv_op op = word_is(words[0], "set")      ? KV_SET
                    : word_is(words[0], "cas")    ? KV_CAS
                    : word_is(words[0], "delete") ? KV_DEL
                                                  : KV_GET;
    struct kv_command *command = kv_add(ask, list, op, &words[1], 1);
    uint64_t expires_in_s = 0;

    if (op == KV_SET || op == KV_CAS) {
        command->value = words[ask->argc - 1];
        if (word_to_uint(words[2], &expires_in_s) != OK ||
            expires_in_s > LONGEST_S)
            return INVALID;
        command->expires_in_ms = expires_in_s * 1000;
    }
    if (op == KV_CAS && word_to_uint(words[3], &command->version) != OK)
        return INVALID;
    return NULL;
}

static const struct kv_word text_word = {
    .name = "text", .keys = {1, 1, 1}, .read = read_command};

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
    struct kv_ask *asks; /* one for each request */
    struct kv_list list; /* a command for each ask that is not wrong */
    int taken;           /* requests */
};

static void read_part(struct client_request *requests[], int count,
                      struct part *part)
{
    struct kv_list *list = &part->list;
    size_t batch_bytes = conclave_window_batch_bytes();
    size_t len = 0;

    for (; part->taken < count && len <= MAX_BATCH_BYTES; part->taken++) {
        struct kv_ask *ask = &part->asks[part->taken];
        kv_ask_read_as(ask, requests[part->taken], &text_word, list);
        if (!ask->wrong && KV_IS_READ(list->all[0].op) !=
                               KV_IS_READ(list->all[ask->first].op)) {
            list->count = ask->first;
            break;
        }
        len += ask->entry_bytes;
        if (part->taken > 0 && len > batch_bytes &&
            !KV_IS_READ(list->all[0].op)) {
            list->count = ask->first;
            break;
        }
    }
}

/* Answers the requests, or those before a value that was left out. Returns how
 * many. */
static int put_outcomes(const struct part *part, enum proposed proposed,
                        struct bytes answers)
{
    struct wire_in in = wire_in(answers);

    for (int i = 0; i < part->taken; i++) {
        const struct client_request *request = part->asks[i].request;
        struct kv_answer answer = {0};
        bool is_right = !part->asks[i].wrong;
        if (is_right && proposed == PROPOSED_OK)
            answer = get_kv_answer(&in); /* a silent request has one, too */
        if (answer.kind == KV_TOO_MUCH)
            return i;
        if (request->is_silent)
            continue;
        if (!is_right)
            text_line(request->reply, INVALID);
        else if (proposed == PROPOSED_OK && answer.kind == KV_ELSEWHERE)
            put_redirect(request->reply, leader_for(request->argv[1]));
        else if (proposed == PROPOSED_OK)
            put_answer(request, &answer);
        else
            put_refusal(request->reply, proposed);
    }
    return part->taken;
}

/* All commands. */
static int run(struct client_request *requests[], int count)
{
    struct part part = {.asks = malloc((size_t)count * sizeof *part.asks)};
    struct kv_retry retry = kv_retry_start(requests[0]->client);
    int answered = 0;

    if (!part.asks)
        node_fatal("out of memory for %d requests", count);
    read_part(requests, count, &part);
    enum proposed admitted = await_conclave_rate_batch(part.asks, &part.taken,
                                                       &part.list);
    if (admitted != PROPOSED_OK)
        answered = put_outcomes(&part, admitted, bytes_of(NULL, 0));
    while (answered == 0) {
        struct buf answers = {0};
        enum proposed proposed = PROPOSED_OK;
        if (part.list.count > 0)
            proposed = kv_await(part.list.all, part.list.count, &answers);
        answered = put_outcomes(&part, proposed, buf_span(&answers));
        buf_free(&answers);
        /* Meanwhile, other clients are sent what they have read. */
        if (answered == 0 && (await_sleep(1) != OK || !kv_may_retry(&retry)))
            answered = put_outcomes(&part, PROPOSED_CONTENDED,
                                    bytes_of(NULL, 0));
    }
    free(part.list.all);
    free(part.asks);
    return answered;
}

void kv_text_start(void)
{
    static const char *const names[] = {"set", "get", "getm", "cas", "delete"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        client_add(&(struct client_command){
            .port = PORT_TEXT,
            .name = names[i],
            .is_abandonable = kv_below.await_together != NULL,
            .batch_fn = run});
}
