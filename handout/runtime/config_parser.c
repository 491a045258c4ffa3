/*
 * config_parser.c - see config_parser.h.
 */
#include "config_parser.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "outcome.h"

int config_refuse(const struct config_parser *parser, const char *format, ...)
{
    int used = snprintf(parser->error, MAX_CONFIG_ERROR,
                        "configuration, line %d: ", parser->line);
    va_list args;

    va_start(args, format);
    vsnprintf(parser->error + used, MAX_CONFIG_ERROR - (size_t)used, format,
              args);
    va_end(args);
    return BAD_BYTES;
}

struct bytes config_cut(struct bytes *text, char separator)
{
    const uint8_t *end = text->len > 0
                             ? memchr(text->data, separator, text->len)
                             : NULL;
    size_t len = end ? (size_t)(end - text->data) : text->len;
    struct bytes front = bytes_of(text->data, len);
    size_t used = end ? len + 1 : len;

    text->data += used;
    text->len -= used;
    return front;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

struct bytes config_next_word(struct bytes *line)
{
    while (line->len > 0 && is_blank(line->data[0])) {
        line->data++;
        line->len--;
    }

    size_t len = 0;
    while (len < line->len && !is_blank(line->data[len]))
        len++;
    struct bytes word = bytes_of(line->data, len);
    line->data += len;
    line->len -= len;
    return word;
}

struct bytes config_next_key(struct bytes *line, bool *has_equals)
{
    struct bytes word = config_next_word(line);
    struct bytes key = config_cut(&word, '=');
    const uint8_t *end = line->data + line->len;
    const uint8_t *at = key.data + key.len;

    while (at < end && is_blank(*at))
        at++;
    *has_equals = at < end && *at == '=';
    at += *has_equals;
    *line = bytes_of(at, (size_t)(end - at));
    return key;
}

bool config_is_comment_mark(struct bytes word)
{
    return word.len > 0 &&
           (word.data[0] == ';' ||
            (word.len > 1 && word.data[0] == '/' && word.data[1] == '/'));
}

int config_refuse_comment(const struct config_parser *parser)
{
    return config_refuse(parser,
                         "comments start with '#', not with ';' or '//'");
}
