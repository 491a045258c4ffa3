/*
 * contract.h - assertions about the calls that lab code makes.
 *
 * A student cannot be expected to understand a condition on the kit's private
 * state, so the assertion prints a sentence instead: what the caller must do.
 * Only the kit's .c files include this header.
 */
#ifndef CONCLAVE_CONTRACT_H
#define CONCLAVE_CONTRACT_H

#include <assert.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>

#include "list.h"

#define MAX_CONTRACT_BYTES 200 /* of a message */

/* Fails like assert, with a printf-style message. */
#define REQUIRE(condition, ...)                                           \
    ((condition) ? (void)0                                                \
                 : __assert_fail(contract_message(__VA_ARGS__), __FILE__, \
                                 __LINE__, __func__))

/* Checks an object through one of its list heads, which only the object's init
 * function links. This finds zeroed objects, copies and most garbage. */
#define REQUIRE_INITIALIZED(head, init)                                      \
    REQUIRE(contract_is_linked(head),                                        \
            "call %s before you use the struct, and do not copy, overwrite " \
            "or free it while it is in use",                                 \
            init)

/* Whether the current coroutine has asked for a sleep so long that its end
 * overflowed the clock, as a negative delay does. Such a sleep ends at once. */
bool conclave_sleep_wrapped(void);

/* For the hosts' reports; both are safe in a signal handler, and return NULL
 * outside of a coroutine. The first is the return address of the call that spawned
 * the current coroutine. The second names what its waits return if its token has
 * fired, and is NULL otherwise. */
void *conclave_spawner(void);
const char *conclave_fired_reason(void);

/* If the simulator has set it, it is called by each wait that begins under a
 * token that has fired. */
extern void (*conclave_on_cancelled_wait)(void);

/* Does not follow a link that is a small number or is misaligned. */
static inline bool contract_is_linked(const struct list *head)
{
    uintptr_t next = (uintptr_t)head->next;

    return next > UINT16_MAX && next % alignof(struct list) == 0 &&
           head->next->prev == head;
}

[[gnu::cold, gnu::format(printf, 1, 2)]]
static inline const char *contract_message(const char *format, ...)
{
    static char message[MAX_CONTRACT_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(message, sizeof message, format, args);
    va_end(args);
    return message;
}

#endif
