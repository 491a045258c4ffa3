/*
 * probes.c - linked into the node that commands/recorder.h records.
 *
 * It wraps (--wrap) the functions that the probes of entry.S do not see into. Each
 * passes its own frame pointer on, so none may end in a tail call.
 */
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include "../../../handout/runtime/co.h"
#include "../commands/recorder.h"
#include "../world/memory.h"

#define FRAME __builtin_frame_address(0)

#define WRAP(type, name, parameters) \
    [[gnu::visibility("default")]]   \
    type __real_##name parameters;   \
    type __wrap_##name parameters;   \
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

#define COPY_STRING(name)                              \
    WRAP(char *, name, (char *to, const char *from))   \
    {                                                  \
        sim_record_write(FRAME, to, strlen(from) + 1); \
        return __real_##name(to, from);                \
    }

#define FILL_STRING(name)                                        \
    WRAP(char *, name, (char *to, const char *from, size_t len)) \
    {                                                            \
        sim_record_write(FRAME, to, len);                        \
        return __real_##name(to, from, len);                     \
    }

/* clang-format off */
COPY_STRING(strcpy)
COPY_STRING(stpcpy)
FILL_STRING(strncpy)
FILL_STRING(stpncpy)

WRAP(char *, strcat, (char *to, const char *from))
{
    sim_record_write(FRAME, to + strlen(to), strlen(from) + 1);
    return __real_strcat(to, from);
}

WRAP(char *, strncat, (char *to, const char *from, size_t len))
{
    const char *end = memchr(from, '\0', len);

    sim_record_write(FRAME, to + strlen(to), (end ? (size_t)(end - from) : len) + 1);
    return __real_strncat(to, from, len);
}

static void record_print(void **frame, char *to, size_t size, const char *format,
                         va_list args);

WRAP(int, vsnprintf, (char *to, size_t size, const char *format, va_list args))
{
    record_print(FRAME, to, size, format, args);
    return __real_vsnprintf(to, size, format, args);
}

WRAP(int, vsprintf, (char *to, const char *format, va_list args))
{
    record_print(FRAME, to, SIZE_MAX, format, args);
    return __real_vsprintf(to, format, args);
}

WRAP(int, snprintf, (char *to, size_t size, const char *format, ...))
{
    va_list args;

    va_start(args, format);
    record_print(FRAME, to, size, format, args);
    int len = __real_vsnprintf(to, size, format, args);
    va_end(args);
    return len;
}

WRAP(int, sprintf, (char *to, const char *format, ...))
{
    va_list args;

    va_start(args, format);
    record_print(FRAME, to, SIZE_MAX, format, args);
    int len = __real_vsprintf(to, format, args);
    va_end(args);
    return len;
}
/* clang-format on */

/* A write is recorded before it happens, so the text is measured first. */
static void record_print(void **frame, char *to, size_t size,
                         const char *format, va_list args)
{
    va_list copy;

    va_copy(copy, args);
    int len = __real_vsnprintf(NULL, 0, format, copy);
    va_end(copy);
    if (len >= 0 && size > 0)
        sim_record_write(frame, to,
                         (size_t)len < size ? (size_t)len + 1 : size);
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
