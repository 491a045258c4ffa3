/*
 * resp.h - RESP2, the language of Redis clients: requests in, replies out.
 *
 * A request is an array of bulk strings, or one line of words for people who
 * type into netcat:
 *
 *     *2\r\n$4\r\nPING\r\n$2\r\nhi\r\n          PING hi\r\n
 */
#ifndef CONCLAVE_RESP_H
#define CONCLAVE_RESP_H

#include <stdint.h>

#include "wire.h"
#include "word.h"

#define RESP_MAX_ARGS          1024        /* words in one request */
#define RESP_MAX_BULK_BYTES    (1u << 20)  /* one word */
#define RESP_MAX_LINE_BYTES    (64u << 10) /* one inline request */
#define RESP_MAX_REQUEST_BYTES (4u << 20)  /* one request, all of it */

/* One request; its words are borrowed from the input, or lie in unquoted. */
struct resp_request {
    int argc;                         /* words; 0: an empty line */
    struct bytes argv[RESP_MAX_ARGS]; /* the words */
    struct bytes
        unquoted; /* the words of a line that has quotes, until the next
                              request is read; data is NULL if it has none */
};

/*
 * Reads one request from the front of in. Returns the number of bytes it took
 * (more may follow), 0 if it is not complete yet, or BAD_BYTES with a sentence
 * in *error (which nobody frees) when no request can come of it.
 */
long resp_parse(struct bytes in, struct resp_request *request,
                const char **error);

/* Its part: a line that somebody has typed. */
long resp_parse_line(struct bytes in, struct resp_request *request,
                     const char **error);

/* Whether a line's first word shows that a browser has sent it. A page of anybody's
 * can have it send one here, with a body that reads like commands: so nothing behind
 * such a line may be read. */
bool resp_is_http(struct bytes word);

/* Replies; an array is followed by that many replies. */
void resp_simple(struct buf *out, const char *text);
/* "ERR ...", "MOVED ..."; a line end in it becomes a blank */
[[gnu::format(printf, 2, 3)]]
void resp_error(struct buf *out, const char *format, ...);
void resp_int(struct buf *out, int64_t value);
void resp_bulk(struct buf *out, struct bytes value);
void resp_text(struct buf *out, const char *text); /* a bulk string */
void resp_null(struct buf *out);
void resp_array(struct buf *out, int count);
void resp_map(struct buf *out, int pairs); /* RESP3 alone */

/* Whether bytes match a pattern of Redis: * ? [a-z] [^a] and \\ before what is
 * meant as it is. */
bool resp_matches(struct bytes pattern, struct bytes text);

#endif
