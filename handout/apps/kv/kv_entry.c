/*
 * kv_entry.c - see kv_entry.h. The results depend on the bytes alone, so all nodes
 * treat an entry alike.
 */
#include "kv_entry.h"

#define LOST_BYTES   (KV_MAX_ENCODED_KEY_BYTES + 1) /* or a multiple of it */
#define MAX_ATTEMPTS 1000000 /* commands that are decoded for one entry */

bool kv_is_well_formed(const struct kv_command *command)
{
    switch (command->op) {
    case KV_CHECK:
        return command->key_count == 1 && command->amount >= 0;
    case KV_GET:
    case KV_TTL:
    case KV_SET:
    case KV_INCRBY:
    case KV_APPEND:
    case KV_CAS:
    case KV_EXPIRE:
        return command->key_count == 1;
    case KV_MGET:
    case KV_EXISTS:
    case KV_DBSIZE:
    case KV_DEL:
    case KV_OPEN:
    case KV_TICK:
        return true;
    default:
        return false;
    }
}

bool kv_entry_is_valid(struct bytes entry)
{
    struct wire_in in = wire_in(entry);
    uint64_t stamp_ms;

    for (uint32_t left = get_kv_head(&in, &stamp_ms); left > 0; left--) {
        struct kv_command command = get_kv_command(&in);
        if (in.bad || !kv_is_well_formed(&command) ||
            (command.op == KV_CHECK && command.amount >= left))
            return false;
    }
    return wire_end(&in) == OK;
}

/* Whether the input is `left` commands if some keys are longer than their lengths
 * say. Only commands with one key were affected, and a key ends its command. Each
 * level of recursion consumes LOST_BYTES, so there are at most 16. */
static bool fits_longer_keys(struct wire_in in, uint32_t left, int *attempts)
{
    for (; left > 0; left--) {
        /* Only keys that are made to look like commands take so many attempts. */
        if (++*attempts > MAX_ATTEMPTS)
            return true;
        struct kv_command command = get_kv_command(&in);
        if (in.bad || !kv_is_well_formed(&command))
            return false;
        struct wire_in rest = in;
        while (command.key_count == 1 && rest.left >= LOST_BYTES) {
            get_bytes(&rest, LOST_BYTES);
            if (fits_longer_keys(rest, left - 1, attempts))
                return true;
        }
    }
    return wire_end(&in) == OK;
}

bool kv_entry_is_truncated(struct bytes entry)
{
    struct wire_in in = wire_in(entry);
    uint64_t stamp_ms;
    int attempts = 0;

    if (entry.len < LOST_BYTES || kv_entry_is_valid(entry))
        return false;
    uint32_t count = get_kv_head(&in, &stamp_ms);
    return !in.bad && fits_longer_keys(in, count, &attempts);
}
