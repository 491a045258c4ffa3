/*
 * kv_write_rate.c - see conclave_write_rate.h.
 *
 * The bucket is one time: that of the next free token. It is at most a second in the
 * past, and lies in the future while writes wait.
 */
#include "app.h"
#include "client_open.h"
#include "co.h"
#include "conclave_write_rate.h"
#include "node.h"
#include "raft.h"

#define MAX_WAIT_US 1000000
#define SECOND_NS   INT64_C(1000000000)

/* A pipeline reserves the tokens of so long at a time, so that clients take turns. */
#define TURN_NS (SECOND_NS / 100)

struct conclave_rate_hooks conclave_rate_hooks;

static int64_t next_token_ns;

/* ---- The bucket ---------------------------------------------------------- */

static bool is_limited(void)
{
    return node_config()->write_rate > 0 && raft.role == LEADER;
}

static int64_t token_ns(void)
{
    int64_t rate = node_config()->write_rate;

    return (SECOND_NS + rate - 1) / rate;
}

static int64_t now_ns(void)
{
    return (int64_t)node_now_us() * 1000;
}

/* Drops the tokens that do not fit into the bucket. */
static void refill(int64_t at_ns)
{
    int64_t oldest_ns = at_ns - SECOND_NS + token_ns();

    if (next_token_ns < oldest_ns)
        next_token_ns = oldest_ns;
}

/* When the last of so many further tokens is free; for none, when the next one is. */
static int64_t free_at_ns(uint32_t tokens)
{
    return next_token_ns + (tokens > 0 ? tokens - 1 : 0) * token_ns();
}

static bool is_over_rate(uint32_t tokens)
{
    return tokens > node_config()->write_rate;
}

bool conclave_rate_reserve(uint32_t tokens, uint64_t max_wait_us,
                           uint64_t *wait_us)
{
    *wait_us = 0;
    if (!is_limited())
        return true;
    int64_t at_ns = now_ns();

    refill(at_ns);
    if (free_at_ns(tokens) > at_ns)
        *wait_us = (uint64_t)(free_at_ns(tokens) - at_ns) / 1000;
    if (next_token_ns > at_ns &&
        (uint64_t)(next_token_ns - at_ns) / 1000 > max_wait_us)
        return false;
    next_token_ns += tokens * token_ns();
    return true;
}

static void empty_at_elections(void *unused)
{
    uint64_t term = 0;

    if (await_app_begun() != OK)
        return;
    do {
        if (raft.role == LEADER && raft.current_term != term) {
            term = raft.current_term;
            next_token_ns = now_ns();
        }
    } while (await_cond(&raft.changed) == OK);
}

void conclave_rate_start(void)
{
    if (node_config()->write_rate > 0)
        co_spawn("empty the bucket of write_rate", empty_at_elections, NULL);
}

/* ---- Requests ------------------------------------------------------------ */

bool conclave_rate_counts(const struct kv_command *command)
{
    return !KV_IS_READ(command->op) && command->op != KV_CHECK &&
           command->op != KV_TICK;
}

static uint32_t count_tokens(const struct kv_list *list, uint32_t first,
                             uint32_t count)
{
    uint32_t tokens = 0;

    for (uint32_t i = first; i < first + count; i++) {
        const struct kv_command *command = &list->all[i];

        if (conclave_rate_counts(command) &&
            !(conclave_rate_hooks.is_elsewhere &&
              conclave_rate_hooks.is_elsewhere(command)))
            tokens++;
    }
    return tokens;
}

/* The time behind a connection's earlier requests counts as waiting too. */
static uint64_t deadline_us(const struct client *client)
{
    return client->arrived_us + MAX_WAIT_US;
}

static enum proposed await_tokens(struct client *client, uint64_t wait_us)
{
    return wait_us == 0 || await_conclave_client_sleep(client, wait_us)
               ? PROPOSED_OK
               : CONCLAVE_PROPOSED_THROTTLED;
}

enum proposed await_conclave_rate(struct client *client, uint32_t tokens)
{
    if (tokens == 0 || !is_limited())
        return PROPOSED_OK;
    if (is_over_rate(tokens))
        return CONCLAVE_PROPOSED_OVER_RATE;
    uint64_t now_us = node_now_us();
    uint64_t until_us = deadline_us(client);
    uint64_t wait_us;

    if (!conclave_rate_reserve(
            tokens, until_us > now_us ? until_us - now_us : 0, &wait_us))
        return CONCLAVE_PROPOSED_THROTTLED;
    return await_tokens(client, wait_us);
}

enum proposed await_conclave_rate_entry(struct client *client,
                                        const struct kv_list *list)
{
    return await_conclave_rate(client, count_tokens(list, 0, list->count));
}

enum proposed await_conclave_rate_transaction(struct client *client,
                                              const struct kv_list *list)
{
    uint64_t wait_us;

    if (node_config()->write_rate == 0 || !conclave_rate_hooks.await_groups)
        return await_conclave_rate_entry(client, list);
    enum proposed proposed = conclave_rate_hooks.await_groups(
        list, deadline_us(client), &wait_us);
    return proposed == PROPOSED_OK ? await_tokens(client, wait_us) : proposed;
}

/* ---- Pipelines ----------------------------------------------------------- */

static uint32_t tokens_of(const struct kv_ask *ask, const struct kv_list *list)
{
    return count_tokens(list, ask->first, ask->count);
}

/* Whether a request has its turn by a time, or why not. Its size does not matter, or
 * smaller requests would starve it. */
static enum proposed check_tokens(uint32_t tokens, int64_t until_ns)
{
    if (is_over_rate(tokens))
        return CONCLAVE_PROPOSED_OVER_RATE;
    return tokens > 0 && next_token_ns > until_ns ? CONCLAVE_PROPOSED_THROTTLED
                                                  : PROPOSED_OK;
}

/* Takes the tokens that are free by a time, for as many requests as they suffice.
 * Returns the number of those requests. */
static int take_tokens(const struct kv_ask asks[], int count,
                       const struct kv_list *list, int64_t until_ns)
{
    for (int i = 0; i < count; i++) {
        uint32_t tokens = tokens_of(&asks[i], list);

        if (is_over_rate(tokens) ||
            (tokens > 0 && free_at_ns(tokens) > until_ns))
            return i;
        next_token_ns += tokens * token_ns();
    }
    return count;
}

/* Counts the writes at the start of a batch for which check_tokens has one result. */
static int count_leading_writes(const struct kv_ask asks[], int count,
                                const struct kv_list *list, int64_t until_ns,
                                enum proposed result)
{
    for (int i = 0; i < count; i++) {
        uint32_t tokens = tokens_of(&asks[i], list);

        if (tokens == 0 || check_tokens(tokens, until_ns) != result)
            return i;
    }
    return count;
}

/* A read never shares the fate of a write that waits or is refused. */
enum proposed await_conclave_rate_batch(const struct kv_ask asks[], int *count,
                                        struct kv_list *list)
{
    if (!is_limited())
        return PROPOSED_OK;
    int64_t at_ns = now_ns();
    struct client *client = asks[0].request->client;
    int64_t last_ns = (int64_t)deadline_us(client) * 1000;
    enum proposed proposed = PROPOSED_OK;

    refill(at_ns);
    int taken = take_tokens(asks, *count, list, at_ns);
    if (taken == 0) {
        uint32_t tokens = tokens_of(&asks[0], list);
        int64_t turn_ns = free_at_ns(tokens);

        proposed = check_tokens(tokens, last_ns);
        taken = count_leading_writes(asks, *count, list, last_ns, proposed);
        if (proposed == PROPOSED_OK) {
            if (last_ns > turn_ns + TURN_NS)
                last_ns = turn_ns + TURN_NS;
            if (last_ns < turn_ns)
                last_ns = turn_ns;
            taken = take_tokens(asks, taken, list, last_ns);
            proposed = await_tokens(client, (uint64_t)(turn_ns - at_ns) / 1000);
        }
    }
    if (taken < *count)
        list->count = asks[taken].first;
    *count = taken;
    return proposed;
}
