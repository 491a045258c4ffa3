/*
 * kv_expiry.c - see kv_expiry.h.
 */
#include "kv_expiry.h"

#include <stdckdint.h>

#include "kv_clock.h"
#include "node.h"

#define INVALID "ERR invalid expire time in '%s' command"

#define YEAR_2100_MS INT64_C(4102444800000) /* since 1970 */

/* How a time is written. */
struct unit {
    int64_t ms;    /* of one */
    bool is_point; /* since 1970, not from now on */
};

/* Redis refuses a TTL that overflows when it is added to the present time. A session
 * uses a fixed later time, so that a retry is accepted if its first attempt was. */
static int64_t max_ttl_ms(const struct kv_ask *ask)
{
    int64_t start_ms = node_wall_us() / 1000;

    if (ask->session > 0 && start_ms < YEAR_2100_MS)
        start_ms = YEAR_2100_MS;
    return start_ms > 0 ? INT64_MAX - start_ms : INT64_MAX;
}

/* A number of units. What is not after now is past. */
static const char *read_time(const struct kv_ask *ask, struct bytes word,
                             struct unit unit, struct kv_expiry *expiry)
{
    int64_t count;

    if (word_to_int(word, &count) != OK)
        return "ERR value is not an integer or out of range";
    int64_t left_ms;
    if (ckd_mul(&left_ms, count, unit.ms))
        return INVALID;
    if (!unit.is_point && left_ms > max_ttl_ms(ask))
        return INVALID;
    if (unit.is_point) {
        /* This call comes first, because it may set the state's time. */
        int64_t now_ms = kv_wall_offset_ms();
        now_ms += (int64_t)kv_now_ms();
        left_ms = left_ms > 0 ? left_ms - now_ms : -1;
    }
    expiry->is_past = left_ms <= 0;
    expiry->in_ms = left_ms <= 0              ? 0
                    : left_ms > KV_LONGEST_MS ? (uint64_t)KV_LONGEST_MS
                                              : (uint64_t)left_ms;
    return NULL;
}

struct kv_command *kv_add_expiry(struct kv_ask *ask, struct kv_list *list,
                                 const struct kv_expiry *expiry)
{
    struct kv_command *command = kv_add(
        ask, list, expiry->is_past ? KV_DEL : KV_EXPIRE, ask->argv + 1, 1);

    command->expires_in_ms = expiry->in_ms;
    return command;
}

bool kv_expiry_read(struct bytes unit, struct bytes time,
                    struct kv_expiry *expiry, const char **wrong)
{
    return kv_expiry_read_for(&(struct kv_ask){0}, unit, time, expiry, wrong);
}

bool kv_expiry_read_for(const struct kv_ask *ask, struct bytes unit,
                        struct bytes time, struct kv_expiry *expiry,
                        const char **wrong)
{
    static const struct {
        const char *name;
        struct unit unit;
    } units[] = {{"EX", {1000, false}},
                 {"PX", {1, false}},
                 {"EXAT", {1000, true}},
                 {"PXAT", {1, true}}};

    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        int64_t count;
        if (!word_is(unit, units[i].name))
            continue;
        *wrong = read_time(ask, time, units[i].unit, expiry);
        if (!*wrong && word_to_int(time, &count) == OK && count <= 0)
            *wrong = INVALID; /* EXPIRE takes these, and removes the key */
        return true;
    }
    return false;
}

/* ---- EXPIRE ---------------------------------------------------------------- */

/* What stands behind its time: a sum of these. */
enum conditions {
    IF_NONE = 1,    /* NX: only if the key has no expiry */
    IF_SOME = 2,    /* XX: only if it has */
    IF_LATER = 4,   /* GT: only if that makes it live longer */
    IF_EARLIER = 8, /* LT: or less long */
};

static const char *read_conditions(struct kv_ask *ask, int64_t *to)
{
    static const char *const names[] = {"NX", "XX", "GT", "LT"};

    for (int i = 3; i < ask->argc; i++) {
        int at = 0;
        while (at < 4 && !word_is(ask->argv[i], names[at]))
            at++;
        if (at == 4) {
            ask->wrong_word = ask->argv[i];
            return "ERR Unsupported option %s";
        }
        *to |= 1 << at;
    }
    if (*to & IF_NONE && *to != IF_NONE)
        return "ERR NX and XX, GT or LT options at the same time are not "
               "compatible";
    if (*to & IF_LATER && *to & IF_EARLIER)
        return "ERR GT and LT options at the same time are not compatible";
    return NULL;
}

const char *kv_expire_read(struct kv_ask *ask, struct kv_list *list)
{
    const char *name = ask->word->name;
    struct unit unit = {name[0] == 'p' ? 1 : 1000,
                        name[bytes_text(name).len - 1] == 't'};
    struct kv_expiry expiry;
    int64_t conditions = 0;
    const char *wrong = read_conditions(ask, &conditions);

    if (!wrong)
        wrong = read_time(ask, ask->argv[2], unit, &expiry);
    if (!wrong)
        kv_add_expiry(ask, list, &expiry)->amount = conditions;
    return wrong;
}

const char *kv_persist_read(struct kv_ask *ask, struct kv_list *list)
{
    kv_add(ask, list, KV_EXPIRE, ask->argv + 1, 1)->amount = IF_SOME;
    return NULL;
}

bool kv_may_expire(int64_t conditions, int64_t left_ms, int64_t in_ms)
{
    if ((conditions & IF_NONE && left_ms >= 0) ||
        (conditions & IF_SOME && left_ms < 0))
        return false;
    if (conditions & IF_LATER)
        return left_ms >= 0 && in_ms > left_ms;
    return !(conditions & IF_EARLIER) || left_ms < 0 || in_ms < left_ms;
}
