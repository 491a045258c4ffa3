/*
 * txn_rate.c - applies `write_rate` to transactions; see conclave_write_rate.h.
 *
 * Any node may coordinate a transaction, so it first asks the leader of each group
 * that the transaction writes to. It holds no lock while it waits.
 */
#include "conclave_write_rate.h"
#include "node.h"
#include "raft.h"
#include "shard_deadline.h"
#include "sharding_app.h"
#include "txn_app.h"

/* The request is a KV_EXISTS of this key, which a node without `write_rate` answers
 * without harm. Its amount is the tokens, and its version the longest wait for the first
 * of them, in microseconds.
 * The answer is the wait, or REFUSED_WAIT. */
#define RATE_KEY     "kit-write-rate"
#define REFUSED_WAIT (-1)

static enum proposed (*await_other_entry)(struct bytes entry,
                                          struct buf *answer);

/* ---- At a leader --------------------------------------------------------- */

static bool read_request(struct bytes entry, struct kv_command *request)
{
    struct wire_in in = wire_in(entry);
    uint64_t stamp_ms;

    get_kv_head(&in, &stamp_ms);
    *request = get_kv_command(&in);
    return !in.bad && request->op == KV_EXISTS && request->key_count == 1 &&
           bytes_equal(request->keys[0], bytes_text(RATE_KEY));
}

static enum proposed await_serve(struct bytes entry, struct buf *answer)
{
    struct kv_answer wait = {.kind = KV_NUMBER, .number = REFUSED_WAIT};
    struct kv_command request;
    uint64_t wait_us;

    if (!read_request(entry, &request))
        return await_other_entry(entry, answer);
    if (raft.role != LEADER)
        return PROPOSED_NOT_LEADER;
    if (conclave_rate_reserve((uint32_t)request.amount, request.version,
                              &wait_us))
        wait.number = (int64_t)wait_us;
    put_kv_answer(answer, &wait);
    return PROPOSED_OK;
}

/* ---- At the coordinator -------------------------------------------------- */

/* Takes tokens from a group, and raises *start_us to when they are free. */
static enum proposed await_reserve(int group, uint32_t tokens,
                                   uint64_t deadline_us, uint64_t *start_us)
{
    uint64_t now_us = node_now_us();
    struct bytes key = bytes_text(RATE_KEY);
    struct kv_command request = {
        .op = KV_EXISTS,
        .key_count = 1,
        .keys = &key,
        .amount = tokens,
        .version = deadline_us > now_us ? deadline_us - now_us : 0};
    struct buf entry = {0};
    struct buf answer = {0};

    put_kv_head(&entry, 0, 1);
    put_kv_command(&entry, &request);
    int outcome = await_group(group, buf_span(&entry), &answer);
    struct wire_in in = wire_in(buf_span(&answer));
    int64_t wait_us = get_kv_answer(&in).number;
    buf_free(&entry);
    buf_free(&answer);

    if (outcome != OK)
        return PROPOSED_LOST;
    if (wait_us == REFUSED_WAIT)
        return CONCLAVE_PROPOSED_THROTTLED;
    if (*start_us < now_us + (uint64_t)wait_us)
        *start_us = now_us + (uint64_t)wait_us;
    return PROPOSED_OK;
}

/* Counts the tokens by group. Returns how many groups have any. */
static int count_by_group(const struct kv_list *list,
                          uint32_t tokens[MAX_NODES + 1])
{
    int groups = 0;

    for (uint32_t i = 0; i < list->count; i++) {
        uint32_t named = shards_of(&list->all[i]);

        if (named != 0 && conclave_rate_counts(&list->all[i])) {
            int group = known_map()->to[__builtin_ctz(named)];

            if (tokens[group]++ == 0)
                groups++;
        }
    }
    return groups;
}

static enum proposed await_groups(const struct kv_list *list,
                                  uint64_t deadline_us, uint64_t *wait_us)
{
    uint32_t tokens[MAX_NODES + 1] = {0};
    bool has_several = count_by_group(list, tokens) > 1;
    enum proposed proposed = PROPOSED_OK;
    struct shard_deadline deadline;
    uint64_t start_us = 0;

    for (int group = 1; group <= MAX_NODES; group++)
        if (tokens[group] > node_config()->write_rate)
            return CONCLAVE_PROPOSED_OVER_RATE;
    shard_deadline_open(&deadline);
    /* Asking for no token first keeps a busy group's refusals from using up the
     * other groups' tokens. */
    for (int group = 1; group <= MAX_NODES && has_several; group++)
        if (tokens[group] > 0 && proposed == PROPOSED_OK)
            proposed = await_reserve(group, 0, deadline_us, &start_us);
    for (int group = 1; group <= MAX_NODES; group++)
        if (tokens[group] > 0 && proposed == PROPOSED_OK)
            proposed = await_reserve(group, tokens[group], deadline_us,
                                     &start_us);
    uint64_t now_us = node_now_us();
    *wait_us = start_us > now_us ? start_us - now_us : 0;
    return shard_deadline_close(&deadline, proposed, false);
}

void conclave_txn_rate_start(void)
{
    if (node_config()->write_rate == 0)
        return;
    conclave_rate_hooks.await_groups = await_groups;
    await_other_entry = await_serve_shard_entry;
    await_serve_shard_entry = await_serve;
}
