/*
 * resp_line.c - requests that people type: words with blanks between them.
 *
 *     SET "two words\r\n" 'it\'s'      is SET, 11 bytes, 4 bytes
 *
 * Between double quotes \n \r \t \b \a \xHH are one byte, and a backslash goes
 * before what is meant as it is; between single quotes only \' is. Behind a
 * closing quote the word ends.
 */
#include <ctype.h>
#include <string.h>

#include "outcome.h"
#include "resp.h"

static uint8_t
    unquoted[RESP_MAX_LINE_BYTES]; /* the words of a line with quotes:
                                                 they get shorter by that */

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static uint8_t digit_of(uint8_t c)
{
    return (uint8_t)(isdigit(c) ? c - '0' : (c | 32) - 'a' + 10);
}

/* The byte that a backslash between double quotes stands for; *at is behind it,
 * and goes on. */
static uint8_t read_escape(const uint8_t **at, const uint8_t *end)
{
    static const char letters[] = "nrtba";
    static const char bytes[] = "\n\r\t\b\a";
    uint8_t c = *(*at)++;
    const char *letter = memchr(letters, c, sizeof letters - 1);

    if (c == 'x' && end - *at >= 2 && isxdigit((*at)[0]) &&
        isxdigit((*at)[1])) {
        c = (uint8_t)(digit_of((*at)[0]) << 4 | digit_of((*at)[1]));
        *at += 2;
        return c;
    }
    return letter ? (uint8_t)bytes[letter - letters] : c;
}

/* Copies what stands between quotes, *at being behind the first. False: they do
 * not end, or the word does not end with them. */
static bool read_quoted(const uint8_t **at, const uint8_t *end, uint8_t quote,
                        uint8_t **to)
{
    while (*at < end && **at != quote) {
        uint8_t c = *(*at)++;
        bool is_escape = c == '\\' && *at < end &&
                         (quote == '"' || **at == quote);
        *(*to)++ = is_escape ? read_escape(at, end) : c;
    }
    if (*at == end)
        return false;
    ++*at;
    return *at == end || is_blank(**at);
}

/* One word of a line; without quotes it is borrowed from the line. */
static bool read_word(const uint8_t **at, const uint8_t *end, bool has_quotes,
                      uint8_t **to, struct bytes *word)
{
    const uint8_t *from = has_quotes ? *to : *at;

    while (*at < end && !is_blank(**at)) {
        uint8_t c = *(*at)++;
        if (!has_quotes)
            continue;
        if (c != '"' && c != '\'')
            *(*to)++ = c;
        else if (!read_quoted(at, end, c, to))
            return false;
    }
    *word = bytes_of(from, (size_t)((has_quotes ? *to : *at) - from));
    return true;
}

bool resp_is_http(struct bytes word)
{
    return word_is(word, "POST") || word_is(word, "Host:");
}

long resp_parse_line(struct bytes in, struct resp_request *request,
                     const char **error)
{
    size_t limit = in.len < RESP_MAX_LINE_BYTES ? in.len : RESP_MAX_LINE_BYTES;
    const uint8_t *end = limit > 0 ? memchr(in.data, '\n', limit) : NULL;
    const uint8_t *at = in.data;
    uint8_t *to = unquoted;

    if (!end) {
        *error = "Protocol error: too big inline request";
        return limit < RESP_MAX_LINE_BYTES ? 0 : BAD_BYTES;
    }
    size_t len = (size_t)(end - at);
    bool has_quotes = memchr(at, '"', len) || memchr(at, '\'', len);
    request->argc = 0;
    while (true) {
        while (at < end && is_blank(*at))
            at++;
        if (at == end)
            break;
        if (request->argc == RESP_MAX_ARGS) {
            *error = "Protocol error: too many arguments in an inline request";
            return BAD_BYTES;
        }
        if (!read_word(&at, end, has_quotes, &to,
                       &request->argv[request->argc++])) {
            *error = "Protocol error: unbalanced quotes in request";
            return BAD_BYTES;
        }
    }
    if (request->argc > 0 && resp_is_http(request->argv[0])) {
        *error = "Protocol error: this port uses the Redis protocol, not HTTP";
        return BAD_BYTES;
    }
    if (has_quotes)
        request->unquoted = bytes_of(unquoted, (size_t)(to - unquoted));
    return (long)len + 1;
}
