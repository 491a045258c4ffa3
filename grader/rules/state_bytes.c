/*
 * state_bytes.c - see state_bytes.h.
 */
#include "state_bytes.h"

#include <inttypes.h>
#include <stdio.h>

#define SHOWN_BYTES 10

struct excerpt {
    char text[4 * SHOWN_BYTES + 1];
};

/* The bytes from `at`, up to `end`, with C's escapes. */
static struct excerpt excerpt(const uint8_t *data, size_t at, size_t end)
{
    struct excerpt shown = {""};
    char *out = shown.text;

    for (size_t i = at; i < end && i < at + SHOWN_BYTES; i++) {
        /* Space and '|' separate the fields of the simulator's output. */
        bool is_plain = data[i] > '"' && data[i] <= 'z' && data[i] != '\\';

        out += sprintf(out, is_plain ? "%c" : "\\x%02x", data[i]);
    }
    return shown;
}

void state_difference(char *text, size_t room, const struct state_bytes *first,
                      const struct state_bytes *second)
{
    size_t common = first->len < second->len ? first->len : second->len;
    size_t at = 0;
    char sizes[64];

    while (at < common && first->data[at] == second->data[at])
        at++;
    if (first->size == second->size)
        snprintf(sizes, sizeof(sizes), "both have %" PRIu64 " bytes",
                 first->size);
    else
        snprintf(sizes, sizeof(sizes),
                 "they have %" PRIu64 " and %" PRIu64 " bytes", first->size,
                 second->size);
    if (at < common)
        snprintf(
            text, room,
            "%s; at offset %zu, after \"%s\", they have \"%s\" and \"%s\"",
            sizes, at,
            excerpt(first->data, at < SHOWN_BYTES ? 0 : at - SHOWN_BYTES, at)
                .text,
            excerpt(first->data, at, first->len).text,
            excerpt(second->data, at, second->len).text);
    else if (common > 0)
        snprintf(text, room, "%s; the first %zu are equal", sizes, common);
    else
        snprintf(text, room, "%s", sizes);
}
