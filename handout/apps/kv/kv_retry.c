/*
 * kv_retry.c - see kv_retry.h.
 *
 * The invariant: only a key that has changed, or a value that the node could not
 * send just now, causes another attempt. Every other answer ends the request.
 */
#include "kv_retry.h"

#include <stdlib.h>

#include "co.h"
#include "conclave_write_rate.h"
#include "node.h"

enum progress { CONTINUES, IS_STALE, HAS_REPLIED };

/* Executes commands. Unless that succeeds, writes the reply and returns false. */
static bool await_answers(const struct kv_ask *ask, const struct kv_list *list,
                          struct buf *answers)
{
    struct buf *out = ask->request->reply;

    buf_clear(answers);
    enum proposed proposed = kv_await(list->all, list->count, answers);
    if (proposed != PROPOSED_OK) {
        kv_reply_refusal(ask, proposed, out);
        return false;
    }
    struct wire_in in = wire_in(buf_span(answers));
    for (uint32_t i = 0; i < list->count; i++) {
        struct kv_answer answer = get_kv_answer(&in);
        if (answer.kind != KV_TOO_MUCH && kv_reply_error(ask, &answer, out))
            return false;
    }
    return true;
}

/* Stores the answers up to the first value that was left out. Returns how many
 * keys that are, and adds the values' lengths to *total_bytes. */
static int take_values(struct bytes answers, struct kv_seen seen[], int count,
                       size_t *total_bytes)
{
    struct wire_in in = wire_in(answers);

    for (int i = 0; i < count; i++) {
        struct kv_answer value = get_kv_answer(&in);
        if (value.kind == KV_TOO_MUCH)
            return i;
        seen[i].version = value.kind == KV_VALUE ? value.version : 0;
        seen[i].left_ms = get_kv_answer(&in).number;
        buf_clear(&seen[i].value);
        put_bytes(&seen[i].value, value.value);
        *total_bytes += value.value.len;
    }
    return count;
}

/* Reads the keys; large values take several rounds. */
static enum progress await_values(struct kv_ask *ask, const struct bytes keys[],
                                  int count, struct kv_seen seen[])
{
    enum progress progress = CONTINUES;
    struct kv_list reads = {0};
    struct buf answers = {0};
    size_t total_bytes = 0;

    for (int done = 0; done < count && progress == CONTINUES;) {
        reads.count = 0;
        for (int i = done; i < count; i++) {
            kv_add(ask, &reads, KV_GET, &keys[i], 1);
            kv_add(ask, &reads, KV_TTL, &keys[i], 1);
        }
        if (!await_answers(ask, &reads, &answers)) {
            progress = HAS_REPLIED;
            break;
        }
        int taken = take_values(buf_span(&answers), seen + done, count - done,
                                &total_bytes);
        done += taken;
        if (total_bytes > MAX_CLIENT_ANSWER_BYTES) {
            resp_error(ask->request->reply,
                       "TOOLARGE a command reads at most %u bytes",
                       MAX_CLIENT_ANSWER_BYTES);
            progress = HAS_REPLIED;
        } else if (taken == 0) {
            await_sleep(1); /* other clients' replies leave first */
            progress = IS_STALE;
        }
    }
    buf_free(&answers);
    free(reads.all);
    return progress;
}

/* Executes a list that starts with a KV_CHECK for each of `count` keys. */
static enum progress await_writes(struct kv_ask *ask, struct kv_list *list,
                                  int count)
{
    struct buf answers = {0};
    size_t ignored;

    for (int i = 0; i < count; i++)
        list->all[i].amount = (int64_t)list->count - 1 - i;
    ask->wrong = kv_check_limits(list->all, list->count, &ignored);
    if (ask->wrong) {
        kv_reply_wrong(ask, ask->request->reply);
        return HAS_REPLIED;
    }
    enum progress progress = await_answers(ask, list, &answers) ? CONTINUES
                                                                : HAS_REPLIED;
    struct wire_in in = wire_in(buf_span(&answers));
    for (int i = 0; i < count && progress == CONTINUES; i++)
        if (get_kv_answer(&in).kind == KV_WRONG_VERSION)
            progress = IS_STALE;
    buf_free(&answers);
    return progress;
}

void await_kv_update(struct kv_ask *ask, const struct bytes keys[], int count,
                     void (*decide)(struct kv_update *update), void *arg)
{
    struct kv_retry retry = kv_retry_start(ask->request->client);
    struct kv_seen *seen = calloc((size_t)count, sizeof *seen);
    struct kv_list list = {0};
    struct kv_update update = {ask, seen, &list, .arg = arg};
    bool has_tokens = false;
    enum progress progress;

    if (!seen)
        node_fatal("out of memory for %d keys", count);
    do {
        progress = await_values(ask, keys, count, seen);
        if (progress != CONTINUES)
            continue;
        list.count = 0;
        for (int i = 0; i < count; i++)
            kv_add(ask, &list, KV_CHECK, &keys[i], 1)->version =
                seen[i].version;
        buf_clear(&update.value);
        buf_clear(&update.reply);
        decide(&update);
        if (list.count == (uint32_t)count)
            continue;
        /* A retry does not wait again, or the keys could keep changing meanwhile. */
        enum proposed admitted = has_tokens ? PROPOSED_OK
                                            : await_conclave_rate_entry(
                                                  ask->request->client, &list);
        if (admitted != PROPOSED_OK) {
            kv_reply_refusal(ask, admitted, ask->request->reply);
            progress = HAS_REPLIED;
            continue;
        }
        has_tokens = true;
        progress = await_writes(ask, &list, count);
    } while (progress == IS_STALE && kv_may_retry(&retry));

    if (progress == CONTINUES)
        put_bytes(ask->request->reply, buf_span(&update.reply));
    else if (progress == IS_STALE)
        kv_reply_refusal(ask, PROPOSED_CONTENDED, ask->request->reply);
    for (int i = 0; i < count; i++)
        buf_free(&seen[i].value);
    buf_free(&update.value);
    buf_free(&update.reply);
    free(list.all);
    free(seen);
}
