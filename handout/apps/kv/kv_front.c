/*
 * kv_front.c - what a client has sent together, executed as few entries or reads
 * as can be; see kv_ask.h.
 *
 *     GET a | SET b 1 | INCR c | RENAME d f    | GET e
 *     +----- one entry ------+   alone           a read
 *
 * What stands below it is lab 5's store, or an elective's (struct kv_below).
 *
 * How much is answered at once has limits (client_limits.h). The values that
 * reads among themselves would pass them with are left out by kv_codec.c, and
 * read again when the client has taken the others. An entry cannot be asked
 * again: so before it is proposed the lengths of its reads are looked up.
 */
#include "kv_front.h"

#include <stdlib.h>

#include "app.h"
#include "client.h"
#include "co.h"
#include "conclave_window.h"
#include "conclave_write_rate.h"
#include "kv_ask.h"
#include "kv_script.h"
#include "node.h"

#define MAX_ENTRY_BYTES (256u << 10) /* of commands, until an entry is full */
#define USUAL_ANSWER_BYTES 128 /* room for one: most buffers grow no more */

size_t (*kv_length_of)(struct bytes key) = kv_stored_length;
void (*kv_read_here)(const struct kv_command commands[], uint32_t count,
                     struct buf *answers);

/* ---- What goes together ------------------------------------------------------ */

/* The length of the values that a command's keys have now. */
static size_t values_bytes(const struct kv_command *command)
{
    size_t len = 0;

    for (uint32_t i = 0; i < command->key_count; i++)
        len += kv_length_of(command->keys[i]);
    return len;
}

size_t kv_answer_bytes(const struct kv_ask *ask, const struct kv_list *list)
{
    size_t len = 0;

    for (uint32_t i = ask->first; i < ask->first + ask->count; i++)
        if (list->all[i].op == KV_GET || list->all[i].op == KV_MGET)
            len += values_bytes(&list->all[i]);
    return len;
}

/* Does what an ask wants at one moment, though no entry can hold all of it. */
static void await_transaction(struct kv_ask *ask)
{
    struct kv_ask read = *ask;
    struct kv_list list = {0};
    struct buf answers = {0};
    bool is_refused = false;

    read.word->read(&read, &list);
    read.count = list.count;
    enum proposed proposed = await_conclave_rate_transaction(
        ask->request->client, &list);
    if (proposed == PROPOSED_OK)
        proposed = kv_below.await_together(list.all, list.count, &answers,
                                           &is_refused);
    struct wire_in in = wire_in(buf_span(&answers));
    if (proposed == PROPOSED_OK && is_refused) {
        struct kv_answer refusal = get_kv_answer(&in); /* for all of them */
        buf_clear(&answers);
        for (uint32_t i = 0; i < list.count; i++)
            put_kv_answer(&answers, &refusal);
        in = wire_in(buf_span(&answers));
    }
    if (proposed == PROPOSED_OK)
        kv_reply(&read, &in, ask->request->reply);
    else
        kv_reply_refusal(&read, proposed, ask->request->reply);
    buf_free(&answers);
    free(list.all);
}

/* Reads a request; one that has several commands for several keys is a transaction,
 * where there are any. */
static void read_one(struct kv_ask *ask, struct client_request *request,
                     struct kv_list *list)
{
    kv_ask_read(ask, request, list);
    if (!kv_below.await_together || ask->count < 2 || ask->word->keys[1] >= 0)
        return;
    if (kv_fits_transaction(ask, list))
        ask->await_alone = await_transaction;
    else
        ask->wrong = KV_KEY_TOO_LONG;
    list->count = ask->first;
    ask->count = 0;
}

/* Whether a request needs an entry of its own. A condition puts a KV_CHECK before
 * the whole entry, which would tie the other requests to its key's shard. And
 * kv_conditions.c cannot predict whether an earlier REQ is executed. */
static bool is_alone(const struct kv_ask *ask, const struct kv_list *list,
                     bool follows_session)
{
    if (ask->await_alone || ask->entry_bytes > MAX_ENTRY_BYTES)
        return true;
    return (follows_session || kv_below.put_elsewhere) && ask->count > 0 &&
           kv_has_condition(&list->all[list->count - 1]);
}

/* Reads requests for as long as they may share an entry. Returns how many. */
static int read_some(struct client_request *requests[], int count,
                     struct kv_ask asks[], struct kv_list *list)
{
    size_t batch_bytes = conclave_window_batch_bytes();
    size_t len_bytes = 0;
    bool has_session = false;
    bool has_write = false;
    int taken = 0;

    while (taken < count && len_bytes <= MAX_ENTRY_BYTES) {
        struct kv_ask *ask = &asks[taken];
        read_one(ask, requests[taken], list);
        has_write |= ask->word && ask->word->is_write;
        if (is_alone(ask, list, has_session) ||
            (has_write && len_bytes + ask->entry_bytes > batch_bytes)) {
            if (taken == 0)
                return 1;
            list->count = ask->first;
            break;
        }
        taken++;
        len_bytes += ask->entry_bytes;
        has_session |= ask->session > 0;
    }
    return taken;
}

/* Leaves out of an entry those behind the first whose answers would be too much
 * together. Returns how many stay. */
static int cut_entry(const struct kv_ask asks[], int count,
                     struct kv_list *list)
{
    size_t stored = 0;  /* bytes that the reads would return now */
    size_t growth = 0;  /* the most that the entry has added to one value */
    size_t written = 0; /* the most that this adds to the reads */

    for (int i = 0; i < count; i++) {
        const struct kv_ask *ask = &asks[i];

        for (uint32_t at = ask->first; at < ask->first + ask->count; at++) {
            const struct kv_command *command = &list->all[at];
            if (command->op == KV_GET || command->op == KV_MGET) {
                stored += values_bytes(command);
                written += growth * command->key_count;
            } else if (command->op == KV_APPEND) {
                growth += command->value.len;
            } else if (command->value.len > growth) {
                growth = command->value.len;
            }
        }
        if (i > 0 && (stored > MAX_CLIENT_PIECE_BYTES ||
                      written > MAX_CLIENT_ANSWER_BYTES / 2)) {
            list->count = ask->first;
            return i;
        }
    }
    return count;
}

/* ---- Replies ------------------------------------------------------------------ */

/* Looks over the answers to an ask: whether a value was left out. If so, *len is
 * the length of all values, those included. The answers may come from an earlier
 * upcall, so kv_has_left_out cannot tell. */
static bool is_whole(const struct kv_ask *ask, struct wire_in answers,
                     size_t *len)
{
    bool is_whole = true;
    uint32_t left = ask->count;

    if (left == 1 && answers.left > 0 && answers.at[0] <= KV_VALUE)
        return true; /* the usual case */
    for (*len = 0; left > 0 && !answers.bad; left--) {
        struct kv_answer answer = get_kv_answer(&answers);
        left += answer.count;
        *len += answer.value.len;
        if (answer.kind == KV_TOO_MUCH) {
            *len += (size_t)answer.number;
            is_whole = false;
        }
    }
    return is_whole;
}

/* Replies to all, or to those before the first that has to be asked again.
 * Returns how many. */
static int reply(const struct kv_ask asks[], int count, bool is_read,
                 struct bytes answers, struct buf *out)
{
    struct wire_in in = wire_in(answers);
    size_t len;

    buf_room(out, answers.len); /* replies are about as long */
    for (int i = 0; i < count; i++) {
        if (asks[i].wrong) {
            kv_reply_wrong(&asks[i], out);
        } else if (is_read && !is_whole(&asks[i], in, &len)) {
            if (len <= MAX_CLIENT_ANSWER_BYTES)
                return i;
            resp_error(
                out, "TOOLARGE the reply would have %zu bytes; the limit is %u",
                len, MAX_CLIENT_ANSWER_BYTES);
            return i + 1; /* what follows is read again */
        } else {
            kv_reply(&asks[i], &in, out);
        }
    }
    return count;
}

/* Replies that nothing was executed, or that nobody knows. */
static void refuse(const struct kv_ask asks[], int count,
                   enum proposed proposed, struct buf *out)
{
    for (int i = 0; i < count; i++)
        if (asks[i].wrong)
            kv_reply_wrong(&asks[i], out);
        else
            kv_reply_refusal(&asks[i], proposed, out);
}

/* ---- Executing ------------------------------------------------------------------ */

/* A follower whose client has said READONLY answers what it holds, which may be
 * old; as a replica of Redis does. */
bool kv_is_replica_read(struct client *client)
{
    return kv_read_here && client_profile(client)->reads_replicas &&
           app_status().leader != node_id();
}

/* Whether one request names more than an answer may hold. Few keys never do; of
 * many the lengths are looked up, which costs less than their values. */
static bool is_too_large(const struct kv_ask *ask, const struct kv_list *list,
                         struct buf *out)
{
    size_t most = MAX_CLIENT_ANSWER_BYTES;
    size_t len = 0;

    if (ask->count > 0 &&
        list->all[ask->first].key_count > most / KV_MAX_VALUE_BYTES)
        len = kv_answer_bytes(ask, list);
    if (len > most)
        resp_error(out,
                   "TOOLARGE the reply would have %zu bytes; the limit is %zu",
                   len, most);
    return len > most;
}

/* Executes what has been read, and replies. Returns how many are answered; 0: too
 * much is being answered just now. */
static int await_some(struct kv_ask asks[], int count, struct kv_list *list,
                      struct buf *out)
{
    bool is_read = kv_is_read(list->all, list->count);
    enum proposed proposed = PROPOSED_OK;
    struct buf answers = {0};

    if (is_too_large(&asks[0], list, out))
        return 1;
    if (!is_read && list->count > 1)
        count = cut_entry(asks, count, list);
    buf_room(&answers, list->count * (size_t)USUAL_ANSWER_BYTES);
    if (is_read && kv_is_replica_read(asks[0].request->client))
        kv_read_here(list->all, list->count, &answers);
    else if (list->count > 0)
        proposed = kv_await_list(list, &answers);
    if (proposed == PROPOSED_OK)
        count = reply(asks, count, is_read, buf_span(&answers), out);
    else
        refuse(asks, count, proposed, out);
    buf_free(&answers);
    return count;
}

/* What a client has sent together, or the first of it. */
static int run(struct client_request *requests[], int count)
{
    struct kv_ask *asks = malloc((size_t)count * sizeof *asks);
    struct buf *out = requests[0]->reply;
    struct kv_list list = {0};
    int answered = 0;

    if (!asks)
        node_fatal("out of memory for %d requests", count);
    int taken = read_some(requests, count, asks, &list);
    if (asks[0].await_alone) {
        asks[0].await_alone(&asks[0]);
        answered = 1;
    } else {
        enum proposed proposed = await_conclave_rate_batch(asks, &taken, &list);

        if (proposed != PROPOSED_OK) {
            refuse(asks, taken, proposed, out);
            answered = taken;
        }
    }
    struct kv_retry retry = kv_retry_start(list.client);
    while (answered == 0) {
        answered = await_some(asks, taken, &list, out);
        /* Meanwhile, other clients are sent what they have read. */
        if (answered == 0 && (await_sleep(1) != OK || !kv_may_retry(&retry))) {
            resp_error(
                out,
                "BUSY too many large reads are in progress; try again later");
            answered = 1;
        }
    }
    free(list.all);
    free(asks);
    return answered;
}

/* ---- Registering ------------------------------------------------------------------ */

void kv_front_start(void)
{
    /* A transaction or a lock can keep a request waiting for another group. */
    bool is_abandonable = kv_below.await_together != NULL;

    kv_store_start();
    kv_script_start();
    conclave_rate_start();
    for (const struct kv_word *word = kv_words; word->name; word++) {
        struct client_command command = {
            .name = word->name,
            .min_argc = word->least,
            .max_argc = word->most,
            .keys = {word->keys[0], word->keys[1], word->keys[2]},
            .is_write = word->is_write,
            .is_abandonable = is_abandonable,
            .data = word,
            .batch_fn = run};

        client_add(&command);
    }
    client_add(&(struct client_command){.name = "req",
                                        .min_argc = 4,
                                        .is_write = true,
                                        .is_abandonable = is_abandonable,
                                        .batch_fn = run});
}
