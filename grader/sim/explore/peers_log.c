/*
 * peers_log.c - see peers_log.h.
 */
#include "peers_log.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "../../net/le.h"

#define VOTERS_MARK  255 /* labs/9-membership/membership.h */
#define MAX_ID       15
#define NUMBER_BYTES 6 /* a command is "#", five digits, and padding */

void blob_add(struct blob *out, const void *data, size_t len)
{
    assert(len <= BLOB_MAX_BYTES - out->len);
    memcpy(out->data + out->len, data, len);
    out->len += len;
}

void blob_put(struct blob *out, uint64_t value, size_t size)
{
    assert(size <= BLOB_MAX_BYTES - out->len);
    for (size_t i = 0; i < size; i++)
        out->data[out->len++] = (uint8_t)(value >> 8 * i);
}

/* ---- Entries ----------------------------------------------------------- */

bool entry_equal(struct entry a, struct entry b)
{
    return a.term == b.term && a.command == b.command && a.voters == b.voters;
}

/* Returns the length. Commands differ in length, so that an entry that replaces
 * another also moves the entries after it. */
static size_t entry_bytes(struct entry entry, uint32_t command_bytes,
                          uint8_t data[ENTRY_MAX_BYTES])
{
    size_t len = 0;

    if (entry.voters != 0) {
        data[0] = VOTERS_MARK;
        len = 2;
        for (uint8_t id = 0; id <= MAX_ID; id++)
            if (entry.voters >> id & 1)
                data[len++] = id;
        data[1] = (uint8_t)(len - 2);
    } else if (entry.command != 0) {
        len = min_u64(max_u64(command_bytes, NUMBER_BYTES) + entry.command % 7,
                      ENTRY_MAX_BYTES);
        memset(data, 'a' + (int)(entry.command % 26), len);
        data[0] = '#';
        for (uint32_t i = NUMBER_BYTES - 1, n = entry.command; i > 0; n /= 10)
            data[i--] = (uint8_t)('0' + n % 10);
    }
    return len;
}

void entry_encode(struct blob *out, struct entry entry, uint32_t command_bytes)
{
    uint8_t data[ENTRY_MAX_BYTES];
    size_t len = entry_bytes(entry, command_bytes, data);

    blob_put(out, len, 4);
    blob_add(out, data, len);
}

struct entry entry_decode(uint64_t term, const uint8_t *data, size_t len,
                          size_t max_len, uint32_t command_bytes)
{
    struct entry entry = {.term = term};
    uint8_t wanted[ENTRY_MAX_BYTES];

    if (len == 0)
        return entry;
    if (data[0] == VOTERS_MARK)
        for (size_t i = 2; i < len; i++)
            entry.voters |= 1u << (data[i] & MAX_ID);
    else if (len >= NUMBER_BYTES)
        for (size_t i = 1; i < NUMBER_BYTES; i++)
            entry.command = 10 * entry.command + (data[i] & 15);
    if (min_u64(entry_bytes(entry, command_bytes, wanted), max_len) != len ||
        memcmp(wanted, data, len) != 0)
        return (struct entry){.term = term, .command = ENTRY_UNREADABLE};
    return entry;
}

/* ---- Logs -------------------------------------------------------------- */

void log_copy(struct log *to, const struct log *from, uint32_t count)
{
    memmove(to->at, from->at, (count + 1) * sizeof(from->at[0]));
    to->count = count;
}

uint32_t log_common(const struct log *a, const struct log *b)
{
    uint32_t count = 0;

    while (count < a->count && count < b->count &&
           entry_equal(a->at[count + 1], b->at[count + 1]))
        count++;
    return count;
}

bool log_is_up_to_date(uint64_t index, uint64_t term, const struct log *other,
                       uint32_t count)
{
    uint64_t other_term = other->at[count].term;

    return term != other_term ? term > other_term : index >= count;
}

uint32_t log_voters(const struct log *log, uint32_t first)
{
    for (uint32_t index = log->count; index > 0; index--)
        if (log->at[index].voters != 0)
            return log->at[index].voters;
    return first;
}

struct log_text nodes_text(uint32_t nodes)
{
    struct log_text out = {""};
    int used = 0;

    for (int id = 0; id <= MAX_ID; id++)
        if (nodes >> id & 1)
            used += sprintf(out.text + used, "%s%d", used > 0 ? ", " : "", id);
    return out;
}

struct log_text log_text(const struct log *log, uint32_t base, uint32_t last)
{
    struct log_text out = {"["};

    for (uint32_t index = base + 1; index <= last; index++) {
        struct entry entry = log->at[index];
        char word[LOG_MAX_TEXT];
        int len = sprintf(word, "%s%llu", index > base + 1 ? " " : "",
                          (unsigned long long)entry.term);

        if (entry.voters != 0)
            sprintf(word + len, "{%.60s}", nodes_text(entry.voters).text);
        if (entry.command == ENTRY_UNREADABLE)
            strcat(word, "(wrong bytes)");
        if (strlen(out.text) + strlen(word) + sizeof(" ...]") > LOG_MAX_TEXT) {
            strcat(out.text, " ...");
            break;
        }
        strcat(out.text, word);
    }
    strcat(out.text, "]");
    return out;
}

/* ---- The ledger's snapshots -------------------------------------------- */

void log_snapshot(struct blob *out, const struct log *log, uint32_t index,
                  uint32_t command_bytes)
{
    const size_t head_bytes = 4 + 8 + 8; /* the chunk's length, count, digest */
    uint64_t count = 0;
    uint64_t digest = 0;

    out->len = head_bytes;
    for (uint32_t i = 1; i <= index; i++) {
        size_t at = out->len + 4;

        if (log->at[i].command == 0)
            continue;
        entry_encode(out, log->at[i], command_bytes);
        count++;
        for (digest ^= 0xcbf29ce484222325u; at < out->len; at++)
            digest = (digest ^ out->data[at]) * 0x100000001b3u;
    }
    size_t len = out->len;
    out->len = 0;
    blob_put(out, len - 4, 4);
    blob_put(out, count, 8);
    blob_put(out, digest, 8);
    out->len = len;
}

/* bytes_hash of handout/runtime/wire.h, with the seed 0. */
static uint64_t chunk_hash(struct le_in in)
{
    static const uint64_t factors[] = {0x9e3779b97f4a7c15u, 0xff51afd7ed558ccdu,
                                       0xc4ceb9fe1a85ec53u};
    uint64_t hash = in.left;
    uint64_t rest = 0;

    while (in.left >= 8) {
        hash = (hash ^ le_u64(&in)) * factors[0];
        hash ^= hash >> 32;
    }
    while (in.left > 0)
        rest = rest << 8 | le_u8(&in);
    hash ^= rest;
    for (size_t i = 0; i < 3; i++) {
        hash *= factors[i];
        hash ^= hash >> 33;
    }
    return hash;
}

bool snapshot_has_summary(const struct blob *snapshot, const void *summary,
                          size_t len)
{
    struct le_in chunk = le_in(snapshot->data + 4, snapshot->len - 4);
    struct le_in in = le_in(summary, len);

    return le_u64(&in) == chunk.left && le_u64(&in) == chunk_hash(chunk);
}
