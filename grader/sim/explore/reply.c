/*
 * reply.c - see reply.h.
 */
#define _GNU_SOURCE

#include "reply.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Reads a word, or an array's head: what is behind it; NULL: it is not whole. */
static const char *read_word(const char *text, struct reply_word *word)
{
    const char *end = strstr(text, "\r\n");

    if (end == NULL)
        return NULL;
    *word = (struct reply_word){text[0], text + 1, (size_t)(end - text) - 1};
    end += 2;
    if (text[0] != '$')
        return end;
    if (text[1] == '-') {
        word->type = '_';
        return end;
    }
    word->len = strtoul(word->bytes, NULL, 10);
    word->bytes = end;
    return strnlen(end, word->len + 2) == word->len + 2 ? end + word->len + 2
                                                        : NULL;
}

size_t reply_read(const char *text, struct reply *reply)
{
    struct reply_word word;
    const char *at = read_word(text, &word);
    long left;

    if (at == NULL)
        return 0;
    *reply = (struct reply){.count = 1, .words = {word}};
    if (word.type != '*')
        return (size_t)(at - text);
    left = strtol(word.bytes, NULL, 10);
    if (left < 0) {
        reply->words[0].type = '_';
        return (size_t)(at - text);
    }
    *reply = (struct reply){.is_array = true};
    for (; left > 0; left--) {
        at = read_word(at, &word);
        if (at == NULL)
            return 0;
        if (reply->count < REPLY_WORDS)
            reply->words[reply->count++] = word;
    }
    return (size_t)(at - text);
}

bool reply_is_error(const struct reply *reply, const char *name)
{
    return reply->count > 0 && reply->words[0].type == '-' &&
           strncmp(reply->words[0].bytes, name, strlen(name)) == 0;
}

bool reply_is_lost(const struct reply *reply)
{
    return reply_is_error(reply, "LOST");
}

void reply_print(const struct reply *reply, char text[REPLY_MAX_TEXT])
{
    size_t used = 0;

    text[0] = '\0';
    for (size_t i = 0; i < reply->count && used < REPLY_MAX_TEXT; i++) {
        const struct reply_word *word = &reply->words[i];
        const char *before = i > 0 ? ", " : reply->is_array ? "[" : "";

        used += (size_t)snprintf(
            text + used, REPLY_MAX_TEXT - used, "%s%s%.*s", before,
            word->type == '-' ? "-" : "",
            word->type == '_' ? 3 : (int)(word->len < 100 ? word->len : 100),
            word->type == '_' ? "nil" : word->bytes);
    }
    if (reply->is_array && used < REPLY_MAX_TEXT)
        snprintf(text + used, REPLY_MAX_TEXT - used, reply->count ? "]" : "[]");
}
