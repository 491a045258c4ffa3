/*
 * probes.c - linked into the node that commands/recorder.h records.
 *
 * It defines the functions that -fsanitize=thread and -fsanitize-coverage call,
 * and wraps (--wrap) what those do not report. Each function passes its own frame
 * pointer on, so none may end in a tail call.
 */
#include "../../../handout/runtime/co.h"
#include "../commands/recorder.h"
#include "../world/memory.h"

#define FRAME __builtin_frame_address(0)

#define PROBE(name, parameters, statement) \
    void name parameters;                  \
    void name parameters                   \
    {                                      \
        statement;                         \
    }

#define ACCESS(kind, size)                                                     \
    PROBE(__tsan_##kind##size, (void *at), sim_record_##kind(FRAME, at, size)) \
    PROBE(__tsan_unaligned_##kind##size, (void *at),                           \
          sim_record_##kind(FRAME, at, size))

#define ACCESSES(kind)                                   \
    ACCESS(kind, 1)                                      \
    ACCESS(kind, 2)                                      \
    ACCESS(kind, 4)                                      \
    ACCESS(kind, 8)                                      \
    ACCESS(kind, 16)                                     \
    PROBE(__tsan_##kind##_range, (void *at, size_t len), \
          sim_record_##kind(FRAME, at, len))

#define COMPARISON(size, type)                                     \
    PROBE(__sanitizer_cov_trace_cmp##size, (type a, type b),       \
          sim_record_compare(FRAME, false, a, b))                  \
    PROBE(__sanitizer_cov_trace_const_cmp##size, (type a, type b), \
          sim_record_compare(FRAME, true, a, b))

#define WRAP(type, name, parameters)                                      \
    __attribute__((visibility("default"))) type __real_##name parameters; \
    type __wrap_##name parameters;                                        \
    type __wrap_##name parameters

/* clang 15 and later call __tsan_memcpy, and earlier ones memcpy. */
#define COPY(name)                                               \
    WRAP(void *, name, (void *to, const void *from, size_t len)) \
    {                                                            \
        sim_record_read(FRAME, from, len);                       \
        sim_record_write(FRAME, to, len);                        \
        return __real_##name(to, from, len);                     \
    }                                                            \
    __typeof__(__wrap_##name) __tsan_##name                      \
        __attribute__((alias("__wrap_" #name)));

/* clang-format off */
ACCESSES(read)
ACCESSES(write)
COMPARISON(1, int8_t)
COMPARISON(2, int16_t)
COMPARISON(4, int32_t)
COMPARISON(8, int64_t)
PROBE(__tsan_init, (void), )
PROBE(__tsan_func_entry, (void *caller), sim_record_point(FRAME, RECORD_ENTER))
PROBE(__tsan_func_exit, (void), sim_record_point(FRAME, RECORD_HERE))
PROBE(__sanitizer_cov_trace_pc, (void), sim_record_point(FRAME, RECORD_BLOCK))
PROBE(__sanitizer_cov_trace_switch, (uint64_t value, void *cases), sim_record_point(FRAME, RECORD_HERE))
PROBE(__sanitizer_cov_trace_cmpf, (float a, float b), )
PROBE(__sanitizer_cov_trace_cmpd, (double a, double b), )
COPY(memcpy)
COPY(memmove)

WRAP(void *, memset, (void *to, int byte, size_t len))
/* clang-format on */
{
    sim_record_write(FRAME, to, len);
    return __real_memset(to, byte, len);
}

__typeof__(__wrap_memset) __tsan_memset __attribute__((alias("__wrap_memset")));

/* Switches alternate between the main stack and a coroutine. */
WRAP(void, co_switch, (void **from, void *to))
{
    static bool is_in_coroutine;
    bool is_leaving = is_in_coroutine;

    is_in_coroutine = !is_leaving;
    if (is_leaving)
        sim_record_wait(FRAME);
    else
        sim_record_turn(co_self(), co_name());
    __real_co_switch(from, to);
    if (is_leaving)
        sim_record_resume(FRAME);
}

WRAP(void *, sim_alloc, (size_t len))
{
    void *block = __real_sim_alloc(len);

    sim_record_block(block, len, 0, 0);
    return block;
}

WRAP(void *, sim_alloc_zeroed, (size_t count, size_t len))
{
    void *block = __real_sim_alloc_zeroed(count, len);

    sim_record_block(block, count * len, 0, 0);
    return block;
}

WRAP(void *, sim_resize, (void *old, size_t len))
{
    size_t old_len = old != NULL ? ((struct block *)old - 1)->size_bytes : 0;
    void *block;

    sim_record_block(NULL, 0, 0, 0);
    block = __real_sim_resize(old, len);
    sim_record_block(block, len, (uintptr_t)old, old_len);
    return block;
}

WRAP(void, sim_free, (void *block))
{
    sim_record_block(NULL, 0, 0, 0);
    __real_sim_free(block);
}
