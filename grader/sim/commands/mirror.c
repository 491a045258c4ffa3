/*
 * mirror.c - see mirror.h.
 */
#define _GNU_SOURCE

#include "mirror.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <string.h>
#include <unistd.h>

#include "recorder_state.h"

#define CHUNK_BYTES      32   /* of one record */
#define MAX_CHUNKS       2048 /* then all are forgotten */
#define SPARE_CHUNKS     512  /* for one access */
#define BUCKETS          4093
#define NEIGHBOR_BYTES   8   /* a pointer's length is next to it */
#define POINTED_BYTES    128 /* that are watched behind a pointer */
#define POINTER_DEPTH    2   /* a struct, and its strings */
#define DEAD_STACK_BYTES 16384
#define PAGE_BYTES       4096 /* or a divisor of the real size */
#define KNOWN_PAGES      251
#define MIN_ADDRESS      (UINT64_C(1) << 20)
#define MAX_ADDRESS      (UINT64_C(1) << 48)

static struct chunk {
    struct chunk *next; /* in its bucket */
    uintptr_t address;
    uint64_t words[CHUNK_BYTES / 8];
} chunks[MAX_CHUNKS], *buckets[BUCKETS];
static size_t chunk_count;

static uintptr_t readable_pages[KNOWN_PAGES];
static int test_pipe[2];

bool mirror_open(void)
{
    /* Watched memory must stay mapped when it is freed. */
    mallopt(M_MMAP_MAX, 0);
    mallopt(M_TRIM_THRESHOLD, -1);
    return pipe2(test_pipe, O_CLOEXEC) == 0;
}

void mirror_forget(void)
{
    while (chunk_count > 0)
        buckets[chunks[--chunk_count].address % BUCKETS] = NULL;
    memset(readable_pages, 0, sizeof(readable_pages));
    recorder_put((struct record){.kind = RECORD_FORGET});
}

/* write() fails where a read would crash. */
static bool is_readable(uintptr_t address)
{
    uintptr_t page = address / PAGE_BYTES;
    int node_errno = errno;
    char byte;

    if (address < MIN_ADDRESS || address >= MAX_ADDRESS)
        return false;
    if (readable_pages[page % KNOWN_PAGES] == page)
        return true;
    if (write(test_pipe[1], (const void *)address, 1) != 1 ||
        read(test_pipe[0], &byte, 1) != 1) {
        errno = node_errno;
        return false;
    }
    readable_pages[page % KNOWN_PAGES] = page;
    return true;
}

static bool has_changed(const struct chunk *chunk)
{
    return memcmp(chunk->words, (const void *)chunk->address, CHUNK_BYTES) != 0;
}

static void put_chunk(struct chunk *chunk)
{
    memcpy(chunk->words, (const void *)chunk->address, CHUNK_BYTES);
    recorder_put((struct record){RECORD_MEMORY, 0, 0, 0, chunk->address,
                                 chunk->words[0], chunk->words[1],
                                 chunk->words[2], chunk->words[3]});
}

/* Returns NULL if the chunk cannot be watched. */
static const struct chunk *watch_chunk(uintptr_t address)
{
    struct chunk **bucket = &buckets[address % BUCKETS];
    struct chunk *chunk = *bucket;

    while (chunk != NULL && chunk->address != address)
        chunk = chunk->next;
    if (chunk == NULL) {
        if (chunk_count == MAX_CHUNKS || !is_readable(address))
            return NULL;
        chunk = &chunks[chunk_count++];
        *chunk = (struct chunk){.next = *bucket, .address = address};
        *bucket = chunk;
        put_chunk(chunk);
    } else if (has_changed(chunk)) {
        put_chunk(chunk);
    }
    return chunk;
}

static void watch(uintptr_t from, size_t len, int depth)
{
    for (uintptr_t address = from - from % CHUNK_BYTES; address < from + len;
         address += CHUNK_BYTES) {
        const struct chunk *chunk = watch_chunk(address);

        if (chunk == NULL)
            return;
        for (size_t at = 0; depth > 0 && at < CHUNK_BYTES; at += 8)
            if (address + at >= from && address + at + 8 <= from + len)
                watch(chunk->words[at / 8], POINTED_BYTES, depth - 1);
    }
}

void mirror_watch(const void *at, size_t len)
{
    if (chunk_count > MAX_CHUNKS - SPARE_CHUNKS)
        mirror_forget();
    watch((uintptr_t)at - NEIGHBOR_BYTES, len + 2 * NEIGHBOR_BYTES, 0);
    watch((uintptr_t)at, len, POINTER_DEPTH);
}

void mirror_follow(uint64_t word)
{
    watch(word, POINTED_BYTES, POINTER_DEPTH - 1);
}

static void note_changes(const struct chunk *chunk, struct writer writer)
{
    const uint8_t *old = (const uint8_t *)chunk->words;
    const uint8_t *now = (const uint8_t *)chunk->address;

    for (size_t i = 0; i < CHUNK_BYTES; i++)
        if (old[i] != now[i] && !writers_note(now + i, 1, writer))
            recorder_give_up();
}

void mirror_refresh(const void *frame, const struct writer *writer)
{
    for (struct chunk *chunk = chunks; chunk < chunks + chunk_count; chunk++) {
        uintptr_t end = chunk->address + CHUNK_BYTES;

        if ((uintptr_t)frame - end < DEAD_STACK_BYTES || !has_changed(chunk))
            continue;
        if (writer != NULL)
            note_changes(chunk, *writer);
        put_chunk(chunk);
    }
}
