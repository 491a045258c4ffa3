/*
 * writers.c - see writers.h. A hash table maps each chunk of memory that was
 * written to the writer and the value of each of its bytes.
 */
#include "writers.h"

#include <stdlib.h>
#include <string.h>

#define CHUNK_BYTES 64
#define BUCKET_BITS 17
#define MAX_CHUNKS  200000 /* 220 MB */

struct chunk {
    struct chunk *next; /* in its bucket */
    uintptr_t number;   /* its address divided by CHUNK_BYTES */
    struct writer writers[CHUNK_BYTES];
    uint8_t values[CHUNK_BYTES];
};

static struct chunk **buckets;
static size_t chunk_count;

static struct chunk *chunk_of(uintptr_t address, bool may_create)
{
    uint64_t number = address / CHUNK_BYTES;
    struct chunk **bucket;
    struct chunk *chunk;

    if (buckets == NULL &&
        (buckets = calloc(1u << BUCKET_BITS, sizeof(*buckets))) == NULL)
        return NULL;
    bucket = &buckets[number * 0x9e3779b97f4a7c15u >> (64 - BUCKET_BITS)];
    for (chunk = *bucket; chunk != NULL; chunk = chunk->next)
        if (chunk->number == number)
            return chunk;
    if (!may_create || chunk_count == MAX_CHUNKS ||
        (chunk = calloc(1, sizeof(*chunk))) == NULL)
        return NULL;
    chunk_count++;
    chunk->number = number;
    chunk->next = *bucket;
    return *bucket = chunk;
}

/* How many of these bytes are in the same chunk as the first. */
static size_t in_chunk(uintptr_t address, size_t len)
{
    size_t rest = CHUNK_BYTES - address % CHUNK_BYTES;

    return len < rest ? len : rest;
}

static bool note(uintptr_t address, const uint8_t *values, size_t len,
                 struct writer writer)
{
    for (size_t done = 0, part; done < len; done += part) {
        struct chunk *chunk = chunk_of(address + done, true);
        size_t first = (address + done) % CHUNK_BYTES;

        if (chunk == NULL)
            return false;
        part = in_chunk(address + done, len - done);
        memcpy(chunk->values + first, values + done, part);
        for (size_t i = first; i < first + part; i++)
            chunk->writers[i] = writer;
    }
    return true;
}

bool writers_note(const void *at, size_t len, struct writer writer)
{
    return note((uintptr_t)at, at, len, writer);
}

void writers_forget(const void *at, size_t len)
{
    for (size_t done = 0, part; done < len; done += part) {
        uintptr_t address = (uintptr_t)at + done;
        struct chunk *chunk = chunk_of(address, false);

        part = in_chunk(address, len - done);
        if (chunk != NULL)
            memset(chunk->writers + address % CHUNK_BYTES, 0,
                   part * sizeof(struct writer));
    }
}

bool writers_move(const void *to, uintptr_t from, size_t len)
{
    for (size_t done = 0, part; done < len; done += part) {
        const struct chunk *chunk = chunk_of(from + done, false);
        size_t first = (from + done) % CHUNK_BYTES;

        part = in_chunk(from + done, len - done);
        for (size_t i = 0; chunk != NULL && i < part; i++)
            if (chunk->writers[first + i].step != 0 &&
                !note((uintptr_t)to + done + i, chunk->values + first + i, 1,
                      chunk->writers[first + i]))
                return false;
    }
    return true;
}

static bool is_later(struct writer a, struct writer b)
{
    return a.step != b.step ? a.step > b.step : a.order > b.order;
}

struct writer writers_find(const void *at, size_t len)
{
    const uint8_t *bytes = at;
    struct writer latest = {0};

    for (size_t done = 0, part; done < len; done += part) {
        uintptr_t address = (uintptr_t)at + done;
        const struct chunk *chunk = chunk_of(address, false);
        size_t first = address % CHUNK_BYTES;

        part = in_chunk(address, len - done);
        for (size_t i = 0; chunk != NULL && i < part; i++) {
            struct writer writer = chunk->writers[first + i];

            if (writer.step != 0 && chunk->values[first + i] != bytes[done + i])
                return (struct writer){.order = WRITER_HIDDEN};
            if (is_later(writer, latest))
                latest = writer;
        }
    }
    return latest;
}
