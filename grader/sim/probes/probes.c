/*
 * probes.c - linked into the node that commands/recorder.h records.
 *
 * It wraps (--wrap) the functions that the probes of entry.S do not see into. Each
 * passes its own frame pointer on, so none may end in a tail call.
 */
#include "../../../handout/runtime/co.h"
#include "../commands/recorder.h"
#include "../world/memory.h"

#define FRAME __builtin_frame_address(0)

#define WRAP(type, name, parameters)                                      \
    __attribute__((visibility("default"))) type __real_##name parameters; \
    type __wrap_##name parameters;                                        \
    type __wrap_##name parameters

#define COPY(name)                                               \
    WRAP(void *, name, (void *to, const void *from, size_t len)) \
    {                                                            \
        sim_record_read(FRAME, from, len);                       \
        sim_record_write(FRAME, to, len);                        \
        return __real_##name(to, from, len);                     \
    }

/* clang-format off */
COPY(memcpy)
COPY(memmove)

WRAP(void *, memset, (void *to, int byte, size_t len))
/* clang-format on */
{
    sim_record_write(FRAME, to, len);
    return __real_memset(to, byte, len);
}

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
    void *block = __real_sim_resize(old, len);

    sim_record_block(block, len, (uintptr_t)old, old_len);
    return block;
}
