/*
 * leaks.c - see leaks.h. This is the mark phase of a conservative garbage
 * collector.
 */
#include "leaks.h"

#include "asan.h"

#ifdef WITH_ASAN

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../../net/alloc.h"
#include "inside.h"
#include "places.h"
#include "report.h"

#define MAX_GROUPS 8 /* call stacks reported per scan */

enum mark {
    LEAKED,   /* nothing points to it */
    INDIRECT, /* only other leaked blocks do */
    REACHED,
};

struct scan {
    struct block **blocks; /* sorted by address */
    enum mark *marks;      /* one per block */
    size_t count;          /* of the blocks */
    size_t *pending;       /* reached, but not scanned yet */
    size_t pending_count;  /* how many */
    size_t step;           /* bytes between the words that are looked at */
    enum mark mark;        /* what a block gets when a pointer to it is found */
    size_t source;         /* the block being scanned; count: none */
};

/* Leaked blocks with the same allocating call stack. */
struct group {
    void *frames[PLACES_MAX_FRAMES]; /* innermost first; the rest is NULL */
    size_t blocks;                   /* how many */
    size_t bytes;                    /* their total size */
};

static int by_address(const void *a, const void *b)
{
    uintptr_t x = (uintptr_t)(*(struct block *const *)a);
    uintptr_t y = (uintptr_t)(*(struct block *const *)b);

    return (x > y) - (x < y);
}

/* Scanning reads red zones, so the sanitizer must not check it. */
#define UNCHECKED [[gnu::no_sanitize("address", "undefined")]]

UNCHECKED static uintptr_t word_at(const char *at)
{
    struct [[gnu::packed, gnu::may_alias]] unaligned {
        uintptr_t word;
    };

    return ((const volatile struct unaligned *)at)->word;
}

/* Marks the block that a word points into, or just past. */
UNCHECKED static void follow(struct scan *scan, uintptr_t word)
{
    size_t low = 0, high = scan->count;

    if (word < (uintptr_t)scan->blocks[0])
        return;
    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;

        if ((uintptr_t)scan->blocks[middle] <= word)
            low = middle;
        else
            high = middle;
    }

    const struct block *block = scan->blocks[low];
    if (word > (uintptr_t)(block + 1) + block->size_bytes ||
        scan->marks[low] != LEAKED || low == scan->source)
        return;
    scan->marks[low] = scan->mark;
    if (scan->mark == REACHED)
        scan->pending[scan->pending_count++] = low;
}

UNCHECKED static void scan_range(struct scan *scan, const char *from,
                                 const char *to)
{
    for (; from + sizeof(uintptr_t) <= to; from += scan->step)
        follow(scan, word_at(from));
}

static void scan_block(struct scan *scan, size_t index)
{
    const char *data = (const char *)(scan->blocks[index] + 1);

    scan->source = index;
    scan_range(scan, data, data + scan->blocks[index]->size_bytes);
    scan->source = scan->count;
}

/* The sanitizer moves local variables to frames outside the stack. The stack
 * points to each frame that is in use. */
static void scan_stack(void *arg, const char *from, const char *to,
                       void *asan_frames)
{
    scan_range(arg, from, to);
    for (; asan_frames != NULL && from < to; from += sizeof(uintptr_t)) {
        void *begin, *end;

        if (__asan_addr_is_in_fake_stack(asan_frames, (void *)word_at(from),
                                         &begin, &end) != NULL)
            scan_range(arg, begin, end);
    }
}

/* Marks every reachable block. Returns whether any other is left. */
static bool mark_reachable(struct scan *scan, const struct image *image,
                           size_t step)
{
    void (*co_each_stack)(void (*)(void *, const char *, const char *, void *),
                          void *) = image_symbol(image, "co_each_stack");
    const char *from, *to;

    if (co_each_stack == NULL)
        return false;
    memset(scan->marks, 0, scan->count * sizeof(*scan->marks));
    scan->step = step;
    scan->mark = REACHED;
    for (size_t i = 0; image_writable(image, i, &from, &to); i++)
        scan_range(scan, from, to);
    co_each_stack(scan_stack, scan);
    while (scan->pending_count > 0)
        scan_block(scan, scan->pending[--scan->pending_count]);
    for (size_t i = 0; i < scan->count; i++)
        if (scan->marks[i] != REACHED)
            return true;
    return false;
}

/* Leaves as LEAKED only the block to free first, not those that it owns. One
 * block of a cycle always remains, because a marked block is not scanned. */
static void mark_indirect(struct scan *scan)
{
    scan->mark = INDIRECT;
    for (size_t i = 0; i < scan->count; i++)
        if (scan->marks[i] == LEAKED)
            scan_block(scan, i);
}

static void report_groups(const struct scan *scan, struct host *host)
{
    struct group groups[MAX_GROUPS];
    size_t count = 0;

    for (size_t i = 0; i < scan->count; i++) {
        struct group one = {0};
        size_t at = 0;
        int thread;

        if (scan->marks[i] != LEAKED)
            continue;
        __asan_get_alloc_stack(scan->blocks[i], one.frames, PLACES_MAX_FRAMES,
                               &thread);
        for (size_t f = 0; f < PLACES_MAX_FRAMES; f++)
            if (image_offset(host->image, one.frames[f]) == 0)
                one.frames[f] = NULL;
        while (at < count &&
               memcmp(groups[at].frames, one.frames, sizeof(one.frames)) != 0)
            at++;
        if (at == MAX_GROUPS)
            continue;
        if (at == count)
            groups[count++] = one;
        groups[at].blocks++;
        groups[at].bytes += scan->blocks[i]->size_bytes;
    }
    for (size_t at = 0; at < count; at++) {
        char text[WORLD_MAX_HOW];

        snprintf(text, sizeof(text), "leak blocks=%zu bytes=%zu",
                 groups[at].blocks, groups[at].bytes);
        places_add(host->image, "allocated", groups[at].frames,
                   PLACES_MAX_FRAMES, text, sizeof(text));
        places_resolve(host->code, text, sizeof(text));
        report_finding(host, text);
    }
}

void leaks_check(struct host *host)
{
    size_t count = host->memory.heap_blocks;
    struct scan scan = {.count = count, .source = count};
    struct block *block = host->memory.blocks.next;

    if (!report_wants_findings() || host->ops == NULL || count == 0)
        return;
    scan.blocks = alloc_new(count * sizeof(*scan.blocks));
    scan.marks = alloc_new(count * sizeof(*scan.marks));
    scan.pending = alloc_new(count * sizeof(*scan.pending));
    for (size_t i = 0; i < count; i++, block = block->next)
        scan.blocks[i] = block;
    qsort(scan.blocks, count, sizeof(*scan.blocks), by_address);
    /* The slow second scan finds pointers that were copied into byte buffers. */
    if (mark_reachable(&scan, host->image, sizeof(uintptr_t)) &&
        mark_reachable(&scan, host->image, 1)) {
        mark_indirect(&scan);
        report_groups(&scan, host);
    }
    free(scan.blocks);
    free(scan.marks);
    free(scan.pending);
}

#else

void leaks_check(struct host *host)
{
}

#endif
