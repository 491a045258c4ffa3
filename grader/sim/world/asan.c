/*
 * asan.c - see asan.h.
 *
 * Sanitizers print a report and end the program. They can be asked for the same
 * in pieces, of which report.c makes a sentence like those about other crashes.
 */
#include "asan.h"

bool asan_is_freeing;

#ifdef WITH_ASAN

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

/* Of the sanitizer for undefined behaviour, which has no header for them. */
void __ubsan_on_report(void);
void __ubsan_get_current_report_data(const char **kind, const char **message,
                                     const char **file, unsigned *line,
                                     unsigned *column, char **address);

static void (*found)(const struct asan_finding *finding); /* who is told */
static struct asan_finding finding;

/* The start of an instrumented stack frame, as gcc and clang lay it out. */
struct frame_header {
    uintptr_t magic; /* one of the two below */
    const char
        *variables; /* "COUNT" and per variable " OFFSET SIZE LEN NAME" */
    char *function; /* its first instruction */
};

#define LIVE_FRAME_MAGIC     0x41B58AB3
#define RETURNED_FRAME_MAGIC 0x45E0360E
#define FRAME_ALIGN_BYTES    16
#define MAX_FRAME_BYTES      65536

[[gnu::no_sanitize("address")]]
static bool find_frame(uintptr_t address, struct frame_header *header,
                       size_t *offset)
{
    for (size_t back = address % FRAME_ALIGN_BYTES; back < MAX_FRAME_BYTES;
         back += FRAME_ALIGN_BYTES) {
        const volatile struct frame_header *at = (void *)(address - back);

        if (at->magic != LIVE_FRAME_MAGIC && at->magic != RETURNED_FRAME_MAGIC)
            continue;
        header->variables = at->variables;
        header->function = at->function;
        *offset = back;
        return true;
    }
    return false;
}

/* Adds " of variable 'NAME:LINE'" and its function for a stack address. */
static void describe_variable(void *address)
{
    size_t used = strlen(finding.what);
    size_t nearest = SIZE_MAX;
    struct frame_header header;
    size_t offset;
    char *at;

    if (!find_frame((uintptr_t)address, &header, &offset))
        return;
    for (size_t left = strtoul(header.variables, &at, 10); left > 0; left--) {
        size_t begin = strtoul(at, &at, 10);
        size_t end = begin + strtoul(at, &at, 10);
        size_t len = strtoul(at, &at, 10);
        size_t distance = offset < begin ? begin - offset
                          : offset > end ? offset - end
                                         : 0;

        if (distance < nearest) {
            nearest = distance;
            snprintf(finding.what + used, sizeof(finding.what) - used,
                     " of variable '%.*s'", (int)len, at + 1);
        }
        at += len + 1;
    }
    finding.stacks[0] = (struct asan_stack){
        "declared", {header.function + 1}, 1};
}

/* Adds who freed and who allocated a heap block. False: it is not one. */
static bool describe_block(void *address)
{
    struct asan_stack *freed = &finding.stacks[0];
    struct asan_stack *allocated = &finding.stacks[1];
    int thread;

    freed->label = "freed";
    freed->count = (int)__asan_get_free_stack(address, freed->frames,
                                              ASAN_MAX_FRAMES, &thread);
    allocated->label = "allocated";
    allocated->count = (int)__asan_get_alloc_stack(address, allocated->frames,
                                                   ASAN_MAX_FRAMES, &thread);
    return allocated->count > 0;
}

/* Adds " at offset 8 of a block of 8 bytes". */
static void describe_offset(char *address)
{
    size_t used = strlen(finding.what);
    size_t size_bytes = 0;
    void *base = NULL;

    __asan_locate_address(address, NULL, 0, &base, &size_bytes);
    if (size_bytes >= sizeof(struct block))
        snprintf(finding.what + used, sizeof(finding.what) - used,
                 " at offset %td of a block of %zu bytes",
                 address - (char *)base - (ptrdiff_t)sizeof(struct block),
                 size_bytes - sizeof(struct block));
}

/* AddressSanitizer has printed its report. */
static void on_death(void)
{
    const char *what = "a fault";
    void *address = NULL;
    bool is_block = false;

    if (__asan_report_present()) {
        what = __asan_get_report_description();
        address = __asan_get_report_address();
        is_block = describe_block(address);
    }
    /* Only block headers and unused stacks are poisoned by hand. */
    if (asan_is_freeing) {
        what = finding.stacks[0].count > 0 ? "double-free" : "bad-free";
    } else if (strcmp(what, "use-after-poison") == 0 && is_block) {
        what = "heap-buffer-overflow";
    } else if (strcmp(what, "use-after-poison") == 0) {
        what = "use of the stack of a coroutine that has ended";
        finding.defect = "expired-local";
    }
    snprintf(finding.what, sizeof(finding.what), "%s", what);
    if (strcmp(what, "heap-buffer-overflow") == 0)
        describe_offset(address);
    if (strncmp(what, "stack-use-", 10) == 0 ||
        strncmp(what, "stack-buffer-", 13) == 0)
        describe_variable(address);
    found(&finding);
}

/* Undefined behaviour; called before it is printed. */
void __ubsan_on_report(void)
{
    const char *kind, *message, *file;
    unsigned line, column;
    char *address;

    if (found == NULL || guest_running() == NULL)
        return; /* it is the simulator's own: the sanitizer ends it */
    __ubsan_get_current_report_data(&kind, &message, &file, &line, &column,
                                    &address);
    snprintf(finding.what, sizeof(finding.what), "%c%s",
             tolower((unsigned char)message[0]), message + 1);
    found(&finding);
}

void asan_start(void (*fn)(const struct asan_finding *finding))
{
    found = fn;
    __sanitizer_set_death_callback(on_death);
}

#else

void asan_start(void (*fn)(const struct asan_finding *finding))
{
}

#endif
