/*
 * kv_conditions.c - EXPIRE with NX, XX, GT or LT, alone or in a transaction.
 *
 * The state machine knows no such conditions: they are decided here, by what the
 * keys have now, and the entry is refused if somebody writes them meanwhile:
 *
 *     INCR hits | EXPIRE hits 60 NX
 *        | read: hits has version 7, and stays for ever
 *        v
 *     CHECK hits 7 | INCR hits | EXPIRE hits 60        refused: read again
 *
 * What stands before it in the entry may change what it is decided by. So the
 * commands are followed, as far as they concern these keys' expiries.
 */
#include <stdlib.h>

#include "kv_ask.h"
#include "kv_clock.h"
#include "kv_expiry.h"
#include "kv_stub.h"
#include "map.h"
#include "node.h"

#define NO_KEY (-2) /* left_ms */
#define STAYS  (-1)
#define WRITTEN \
    (KV_ANY_VERSION - 1) /* version: the entry itself gives it one */

/* A key that a condition, or a KV_CHECK, is about. */
struct known {
    struct map_node node; /* in the map */
    uint64_t version;     /* as read; then as the commands so far leave it */
    int64_t left_ms;      /* the same: until it expires, or one of the above */
};

/* An entry in the making. */
struct plan {
    struct map map;      /* struct known, by key */
    struct known *known; /* all of them */
    uint32_t count;      /* how many */
    struct kv_list list; /* a KV_CHECK for each, and the commands */
};

bool kv_has_condition(const struct kv_command *command)
{
    return (command->op == KV_EXPIRE || command->op == KV_DEL) &&
           command->amount != 0;
}

static struct known *find(struct plan *plan, struct bytes key)
{
    struct map_node *node = map_find(&plan->map, key);

    return node ? list_entry(node, struct known, node) : NULL;
}

/* ---- Following the commands -------------------------------------------------- */

static bool has_version(const struct known *it, uint64_t version)
{
    return version == KV_ANY_VERSION ? it->left_ms != NO_KEY
                                     : it->version == version;
}

static void expire(struct known *it, uint64_t in_ms)
{
    if (in_ms != KV_KEEP_EXPIRY)
        it->left_ms = in_ms > 0 ? (int64_t)in_ms : STAYS;
}

/* What a command makes of one of its keys. Returns how many of the next ones are
 * left out. */
static uint64_t follow(const struct kv_command *command, struct known *it)
{
    if (command->op == KV_CHECK)
        return has_version(it, command->version) ? 0
                                                 : (uint64_t)command->amount;
    if (KV_IS_READ(command->op) ||
        (command->op == KV_CAS && !has_version(it, command->version)) ||
        (command->op == KV_EXPIRE && it->left_ms == NO_KEY))
        return 0;
    if (it->left_ms == NO_KEY)
        it->left_ms = STAYS;
    if (command->op != KV_INCRBY && command->op != KV_APPEND)
        expire(it, command->expires_in_ms);
    it->version = WRITTEN;
    if (command->op == KV_DEL)
        *it = (struct known){.node = it->node, .left_ms = NO_KEY};
    return 0;
}

/* Decides a condition: what must not be done becomes a read that answers 0. */
static void decide(struct plan *plan, struct kv_command *command)
{
    const struct known *it = find(plan, command->keys[0]);
    int64_t in_ms = (int64_t)command->expires_in_ms; /* 0: KV_DEL */

    if (!kv_may_expire(command->amount, it->left_ms, in_ms))
        *command = (struct kv_command){.op = KV_EXISTS};
    command->amount = 0;
}

static void decide_all(struct plan *plan)
{
    uint64_t left_out = 0;

    for (uint32_t i = plan->count; i < plan->list.count; i++) {
        struct kv_command *command = &plan->list.all[i];
        if (kv_has_condition(command))
            decide(plan, command);
        if (left_out > 0) {
            left_out--;
            continue;
        }
        for (uint32_t k = 0; k < command->key_count; k++) {
            struct known *it = find(plan, command->keys[k]);
            left_out += it ? follow(command, it) : 0;
        }
    }
}

/* ---- Reading, and writing ----------------------------------------------------- */

/* Notes whose keys have to be known. */
static void note_keys(struct plan *plan, const struct kv_list *list)
{
    plan->known = calloc(list->count, sizeof *plan->known);
    if (!plan->known)
        node_fatal("out of memory for %u keys", (unsigned)list->count);
    map_init(&plan->map, node_random());
    for (uint32_t i = 0; i < list->count; i++) {
        const struct kv_command *command = &list->all[i];
        if ((kv_has_condition(command) || command->op == KV_CHECK) &&
            !find(plan, command->keys[0]))
            map_add(&plan->map, &plan->known[plan->count++].node,
                    command->keys[0]);
    }
}

/* Asks for the versions and times of them all. */
static enum proposed await_known(struct plan *plan)
{
    struct kv_ask nobody = {0};
    struct kv_list reads = {0};
    struct buf answers = {0};

    for (uint32_t i = 0; i < plan->count; i++) {
        kv_add(&nobody, &reads, KV_GET, &plan->known[i].node.key, 1);
        kv_add(&nobody, &reads, KV_TTL, &plan->known[i].node.key, 1);
    }
    enum proposed proposed = kv_await(reads.all, reads.count, &answers);
    if (proposed == PROPOSED_OK)
        proposed = kv_stub_find(buf_span(&answers));
    struct wire_in in = wire_in(buf_span(&answers));
    for (uint32_t i = 0; i < plan->count && proposed == PROPOSED_OK; i++) {
        plan->known[i].version = get_kv_answer(&in).version;
        plan->known[i].left_ms = get_kv_answer(&in).number;
    }
    buf_free(&answers);
    free(reads.all);
    return proposed;
}

/* Puts a KV_CHECK for each key before the commands. */
static void make_entry(struct plan *plan, const struct kv_list *list)
{
    struct kv_ask nobody = {0};

    for (uint32_t i = 0; i < plan->count; i++) {
        struct kv_command *check = kv_add(&nobody, &plan->list, KV_CHECK,
                                          &plan->known[i].node.key, 1);
        check->version = plan->known[i].version;
        check->amount = (int64_t)(plan->count - 1 - i) + list->count;
    }
    for (uint32_t i = 0; i < list->count; i++)
        *kv_add(&nobody, &plan->list, KV_TICK, NULL, 0) = list->all[i];
}

/* An entry is stamped when it is proposed; reads are answered after their wait. */
static enum proposed await_commands(const struct kv_list *list,
                                    struct buf *answers)
{
    uint64_t proposed_ms = kv_now_ms();
    enum proposed proposed = kv_await(list->all, list->count, answers);

    kv_answered_ms = kv_is_read(list->all, list->count) ? kv_now_ms()
                                                        : proposed_ms;
    return proposed;
}

/* One try. *is_stale: a key was written meanwhile, and nothing is done. */
static enum proposed await_try(const struct kv_list *list, struct buf *answers,
                               bool *is_stale)
{
    struct plan plan = {0};

    note_keys(&plan, list);
    enum proposed proposed = await_known(&plan);
    make_entry(&plan, list);
    decide_all(&plan);
    if (proposed == PROPOSED_OK)
        proposed = await_commands(&plan.list, answers);
    struct wire_in in = wire_in(buf_span(answers));
    *is_stale = false;
    for (uint32_t i = 0; i < plan.count && proposed == PROPOSED_OK; i++)
        *is_stale |= get_kv_answer(&in).kind == KV_WRONG_VERSION;
    buf_drop(answers, *is_stale ? answers->len : answers->len - in.left);
    map_free(&plan.map);
    free(plan.list.all);
    free(plan.known);
    return proposed;
}

enum proposed kv_await_list(const struct kv_list *list, struct buf *answers)
{
    enum proposed proposed;
    bool is_stale;
    uint32_t i = 0;

    while (i < list->count && !kv_has_condition(&list->all[i]))
        i++;
    if (i == list->count)
        return await_commands(list, answers);
    struct kv_retry retry = kv_retry_start(list->client);
    do
        proposed = await_try(list, answers, &is_stale);
    while (is_stale && kv_may_retry(&retry));
    return is_stale ? PROPOSED_CONTENDED : proposed;
}
