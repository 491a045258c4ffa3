/*
 * places.c - see places.h. All unknown offsets of a text go to addr2line in one
 * call, and every answer is cached.
 */
#define _GNU_SOURCE

#include "places.h"

#include <ctype.h>
#include <execinfo.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define CACHE_ENTRIES   4096
#define MAX_ASKED       128 /* offsets in one call of addr2line */
#define MAX_LABEL_BYTES 16
#define MAX_ENTRY_BYTES 496

/* What is known about one offset. */
struct entry {
    const struct code *code; /* NULL: the slot is free */
    uintptr_t offset;        /* of a return address */
    char
        lines[MAX_ENTRY_BYTES]; /* "FILE:LINE (FUNCTION)\n" per inlined frame */
};

struct marker {
    const char *begin;                    /* in the text */
    const char *end;                      /* the first byte after it */
    char label[MAX_LABEL_BYTES];          /* "stack", "freed", ... */
    uintptr_t offsets[PLACES_MAX_FRAMES]; /* innermost first */
    int count;                            /* of the offsets */
};

static struct entry *cache; /* open addressing; NULL: none */
static bool is_deferred;

void places_init(bool is_shared)
{
    void *memory = mmap(
        NULL, CACHE_ENTRIES * sizeof(*cache), PROT_READ | PROT_WRITE,
        MAP_ANONYMOUS | (is_shared ? MAP_SHARED : MAP_PRIVATE), -1, 0);

    cache = memory != MAP_FAILED ? memory : NULL;
}

void places_defer(void)
{
    is_deferred = true;
}

[[gnu::format(printf, 3, 4)]]
static void append(char *text, size_t size_bytes, const char *format, ...)
{
    size_t used = strlen(text);
    va_list args;

    va_start(args, format);
    vsnprintf(text + used, size_bytes - used, format, args);
    va_end(args);
}

void places_add(const struct image *image, const char *label,
                void *const *frames, int count, char *text, size_t size_bytes)
{
    char list[PLACES_MAX_FRAMES * 18] = "";

    for (int i = 0; image != NULL && i < count && i < PLACES_MAX_FRAMES; i++) {
        uintptr_t offset = image_offset(image, frames[i]);

        if (offset != 0)
            append(list, sizeof(list), ",%llx", (unsigned long long)offset);
    }
    if (list[0] != '\0' &&
        strlen(text) + strlen(label) + strlen(list) + 5 <= size_bytes)
        append(text, size_bytes, "<<%s:%s>>", label, list + 1);
}

void places_add_here(const struct image *image, const char *label, char *text,
                     size_t size_bytes)
{
    void *frames[PLACES_MAX_FRAMES];

    places_add(image, label, frames, backtrace(frames, PLACES_MAX_FRAMES), text,
               size_bytes);
}

/* Finds the next well-formed marker. The text may come from a node. */
static bool next_marker(const char *text, struct marker *marker)
{
    for (; (text = strstr(text, "<<")) != NULL; text++) {
        size_t len = strspn(text + 2, "abcdefghijklmnopqrstuvwxyz");
        const char *at = text + 2 + len;

        if (len == 0 || len >= MAX_LABEL_BYTES || *at != ':')
            continue;
        *marker = (struct marker){.begin = text};
        memcpy(marker->label, text + 2, len);
        while (marker->count < PLACES_MAX_FRAMES &&
               *at == (marker->count == 0 ? ':' : ',') &&
               isxdigit((unsigned char)at[1])) {
            char *end;

            marker->offsets[marker->count++] = strtoull(at + 1, &end, 16);
            at = end;
        }
        marker->end = at + 2;
        if (marker->count > 0 && strncmp(at, ">>", 2) == 0)
            return true;
    }
    return false;
}

/* The offset's entry, or the free slot for it. NULL: the cache is full. */
static struct entry *slot_of(const struct code *code, uintptr_t offset)
{
    for (size_t i = 0; cache != NULL && i < CACHE_ENTRIES; i++) {
        struct entry *entry = &cache[(offset + i) % CACHE_ENTRIES];

        if (entry->code == NULL ||
            (entry->code == code && entry->offset == offset))
            return entry;
    }
    return NULL;
}

/* A file's name with its last two directories; an app's file has three. */
static const char *short_path(const char *path)
{
    const char *at = path + strlen(path);
    const char *app = strstr(path, "handout/apps/");
    int slashes = 0;

    if (app != NULL)
        return app;
    while (at > path && slashes < 3)
        if (*--at == '/')
            slashes++;
    return slashes == 3 ? at + 1 : path;
}

/* For each address, addr2line prints it, then a function and a line per frame. */
static void read_answers(FILE *pipe, struct entry **asked, int count)
{
    char function[256], line[1024];
    int current = -1;

    while (fgets(function, sizeof(function), pipe) != NULL) {
        if (strncmp(function, "0x", 2) == 0) {
            current++;
            continue;
        }
        if (fgets(line, sizeof(line), pipe) == NULL || current < 0 ||
            current >= count)
            return;
        function[strcspn(function, "\n")] = '\0';
        line[strcspn(line, "\n")] = '\0';

        char *remark = strstr(line, " (discriminator");
        if (remark != NULL)
            *remark = '\0';
        if (line[0] != '?')
            append(asked[current]->lines, MAX_ENTRY_BYTES, "%s (%s)\n",
                   short_path(line), function);
    }
}

/* Caches the offsets in a text that are not known yet. */
static void look_up(const struct code *code, const char *text)
{
    struct entry *asked[MAX_ASKED];
    char command[1100 + MAX_ASKED * 18];
    struct marker marker;
    int count = 0;

    if (strchr(code->path, '\'') != NULL || strlen(code->path) > 1000)
        return;
    snprintf(command, sizeof(command), "exec 2>/dev/null addr2line -afie '%s'",
             code->path);
    for (; next_marker(text, &marker); text = marker.end) {
        for (int i = 0; i < marker.count && count < MAX_ASKED; i++) {
            struct entry *entry = slot_of(code, marker.offsets[i]);

            if (entry == NULL || entry->code != NULL)
                continue;
            *entry = (struct entry){.code = code, .offset = marker.offsets[i]};
            asked[count++] = entry;
            /* A return address is just after its call. */
            append(command, sizeof(command), " %llx",
                   (unsigned long long)entry->offset - 1);
        }
    }

    FILE *pipe = count > 0 ? popen(command, "r") : NULL;
    if (pipe != NULL) {
        read_answers(pipe, asked, count);
        pclose(pipe);
    }
}

/* A student cannot open the files that the grader adds to a lab. */
static bool is_generated(const char *place)
{
    const char *file = strrchr(place, '/');

    return file != NULL && strncmp(file, "/kits_", 6) == 0;
}

/* Whether a place is in a lab's directory ("2-election/") and not generated. */
static bool is_lab_code(const char *place)
{
    const char *file = strrchr(place, '/');
    const char *folder = file;

    if (file == NULL || is_generated(place))
        return false;
    while (folder > place && folder[-1] != '/')
        folder--;

    size_t digits = strspn(folder, "0123456789");
    return digits > 0 && folder[digits] == '-';
}

/* The places of a marker, one per line; some lines are empty. The next call
 * reuses the buffer. */
static char *describe(const struct code *code, const struct marker *marker)
{
    static char lines[PLACES_MAX_FRAMES * MAX_ENTRY_BYTES + 1];

    lines[0] = '\0';
    for (int i = 0; i < marker->count; i++) {
        const struct entry *entry = slot_of(code, marker->offsets[i]);

        if (entry != NULL && entry->code != NULL && entry->lines[0] != '\0')
            append(lines, sizeof(lines), "%.*s\n", MAX_ENTRY_BYTES - 1,
                   entry->lines);
        else
            append(lines, sizeof(lines), "offset 0x%llx of %.400s\n",
                   (unsigned long long)marker->offsets[i], code->path);
    }
    return lines;
}

/* Appends the frames of a coroutine that are in lab code. */
static void expand_lab(const struct code *code, const struct marker *marker,
                       char *text, size_t size_bytes)
{
    bool has_lab_frame = false;
    bool is_from_kit = false;
    char *rest = describe(code, marker);
    const char *place;

    while ((place = strsep(&rest, "\n")) != NULL) {
        if (is_lab_code(place)) {
            append(text, size_bytes, " at %s", place);
            has_lab_frame = true;
            is_from_kit = false;
        } else if (strstr(place, ".c:") != NULL &&
                   strstr(place, "runtime/co") == NULL) {
            is_from_kit = true;
        }
    }
    if (has_lab_frame && is_from_kit)
        append(text, size_bytes, " from the kit");
}

static int count_lab_frames(const struct code *code,
                            const struct marker *marker)
{
    int count = 0;
    char *rest = describe(code, marker);
    const char *place;

    while ((place = strsep(&rest, "\n")) != NULL)
        count += is_lab_code(place);
    return count;
}

static void expand(const struct code *code, const struct marker *marker,
                   char *text, size_t size_bytes)
{
    bool is_single = strcmp(marker->label, "line") == 0;
    bool is_stack = strcmp(marker->label, "stack") == 0;
    char first[MAX_ENTRY_BYTES] = "";
    char *rest = describe(code, marker);
    const char *place;

    while ((place = strsep(&rest, "\n")) != NULL) {
        if (place[0] == '\0' || strstr(place, "sim/shim.c:") != NULL ||
            is_generated(place))
            continue;
        if (!is_single) {
            append(text, size_bytes, "\n   %s at %s",
                   is_stack ? "" : marker->label, place);
        } else if (is_lab_code(place)) {
            append(text, size_bytes, " at %s", place);
            return;
        } else if (first[0] == '\0') {
            snprintf(first, sizeof(first), "%s", place);
        }
    }
    if (first[0] != '\0')
        append(text, size_bytes, " at %s", first);
}

void places_resolve(const struct code *code, char *text, size_t size_bytes)
{
    struct marker marker;
    const char *at;
    char *copy;
    int lab_frames = 0; /* of the latest stack */

    if (is_deferred || !next_marker(text, &marker))
        return;
    look_up(code, text);
    at = copy = strdup(text);
    if (copy == NULL)
        return;
    text[0] = '\0';
    for (; next_marker(at, &marker); at = marker.end) {
        append(text, size_bytes, "%.*s", (int)(marker.begin - at), at);
        if (strcmp(marker.label, "stack") == 0)
            lab_frames = count_lab_frames(code, &marker);
        if (strcmp(marker.label, "lab") == 0)
            expand_lab(code, &marker, text, size_bytes);
        else if (strcmp(marker.label, "spawned") != 0 ||
                 (lab_frames <= 1 && count_lab_frames(code, &marker) > 0))
            expand(code, &marker, text, size_bytes);
    }
    append(text, size_bytes, "%s", at);
    free(copy);
}
