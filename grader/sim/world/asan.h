/*
 * asan.h - what AddressSanitizer has to be told, and what it and its companion
 * for undefined behaviour have to tell, where they are compiled in.
 */
#ifndef CONCLAVE_SIM_ASAN_H
#define CONCLAVE_SIM_ASAN_H

#include <stddef.h>

#if defined(__SANITIZE_ADDRESS__)
#define WITH_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define WITH_ASAN 1
#endif
#endif

#ifdef WITH_ASAN
#include <sanitizer/asan_interface.h>
#include <sanitizer/common_interface_defs.h>
#endif

/* Memory that was a stack is memory like any other again. */
static inline void asan_forget(void *base, size_t size_bytes)
{
#ifdef WITH_ASAN
    __asan_unpoison_memory_region(base, size_bytes);
#else
#endif
}

/* Any access to this memory is a finding, until it is freed or forgotten. */
static inline void asan_forbid(void *base, size_t size_bytes)
{
#ifdef WITH_ASAN
    __asan_poison_memory_region(base, size_bytes);
#endif
}

#define ASAN_MAX_FRAMES 32
#define ASAN_MAX_STACKS 2

/* An earlier event in the life of some memory. */
struct asan_stack {
    const char *label;             /* "freed", "allocated" or "declared" */
    void *frames[ASAN_MAX_FRAMES]; /* who did that, innermost first */
    int count;                     /* of the frames; 0: not known */
};

/* What a sanitizer has found. */
struct asan_finding {
    char what[256];                            /* "heap-use-after-free" */
    struct asan_stack stacks[ASAN_MAX_STACKS]; /* how the memory got there */
    const char *defect; /* if `what` is not the sanitizer's own name for it */
};

/* The node is inside free or realloc, where a freed block is a double free. */
extern bool asan_is_freeing;

/* From now on a finding is told to fn, which ends the program. */
void asan_start(void (*fn)(const struct asan_finding *finding));

#endif
