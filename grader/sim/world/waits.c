/*
 * waits.c - see waits.h. The runtime describes its coroutines and visits them
 * in the same order, so visit number n belongs to line n.
 */
#define _GNU_SOURCE

#include "waits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "places.h"

#define MAX_LOCATED    256 /* coroutines; the others get no line number */
#define MAX_LINE_BYTES 1024

struct merge {
    const struct image *image; /* of the node */
    const char *rest;          /* the lines that have not been copied yet */
    char *text;                /* the end of the result so far */
    size_t room;               /* bytes left there */
    int count;                 /* coroutines visited */
};

/* Runs on the stack of a coroutine, if that has started. */
static bool add_line(void *arg)
{
    struct merge *merge = arg;
    size_t len = strcspn(merge->rest, "\n");
    char line[MAX_LINE_BYTES];

    if (merge->rest[len] == '\0')
        return false;
    snprintf(line, sizeof(line), "%.*s", (int)len, merge->rest);
    places_add_here(merge->image, "lab", line, sizeof(line));
    if (strlen(line) + 1 >= merge->room)
        return false;

    size_t written = (size_t)sprintf(merge->text, "%s\n", line);
    merge->text += written;
    merge->room -= written;
    merge->rest += len + 1;
    return ++merge->count < MAX_LOCATED;
}

void waits_describe(struct host *host, char *text, size_t size_bytes)
{
    void (*co_visit)(bool (*)(void *), void *) = image_symbol(host->image,
                                                              "co_visit");
    char *lines;

    host->ops->describe(text, size_bytes);
    if (co_visit == NULL || (lines = strdup(text)) == NULL)
        return;

    struct merge merge = {host->image, lines, text, size_bytes, 0};
    co_visit(add_line, &merge);
    snprintf(merge.text, merge.room, "%s", merge.rest);
    free(lines);
}
