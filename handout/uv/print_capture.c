/*
 * print_capture.c - see print_capture.h. glibc allows assigning to stdout and
 * stderr. The replacement streams are unbuffered, so printed lines keep their
 * place among LOG lines.
 */
#define _GNU_SOURCE

#include "print_capture.h"

#include <stdio.h>

#define MAX_LINE_BYTES 500 /* fits into one log line */

struct capture {
    const char *topic;             /* of its log lines */
    FILE *stream;                  /* the replacement */
    FILE *original;                /* what it replaces */
    char line[MAX_LINE_BYTES + 1]; /* the unfinished line */
    size_t used;                   /* bytes in it */
};

static struct capture out = {.topic = "stdout"};
static struct capture err = {.topic = "stderr"};
static print_capture_fn *receiver; /* NULL: not capturing */

static void deliver(struct capture *capture)
{
    capture->line[capture->used] = '\0';
    capture->used = 0;
    if (receiver != NULL)
        receiver(capture->topic, capture->line);
}

static ssize_t collect(void *cookie, const char *data, size_t len)
{
    struct capture *capture = cookie;

    for (size_t i = 0; i < len; i++) {
        if (data[i] == '\n' || capture->used == MAX_LINE_BYTES)
            deliver(capture);
        if (data[i] != '\n')
            capture->line[capture->used++] = data[i] != '\0' ? data[i] : '?';
    }
    return (ssize_t)len;
}

static void replace(struct capture *capture, FILE **stream)
{
    capture->original = *stream;
    if (capture->stream == NULL) {
        capture->stream = fopencookie(
            capture, "w", (cookie_io_functions_t){.write = collect});
        if (capture->stream == NULL)
            return; /* out of memory: output is not captured */
        setvbuf(capture->stream, NULL, _IONBF, 0);
    }
    *stream = capture->stream;
}

static void restore(struct capture *capture, FILE **stream)
{
    *stream = capture->original;
    if (capture->used > 0)
        deliver(capture);
}

void print_capture_begin(print_capture_fn *on_line)
{
    print_capture_end();
    receiver = on_line;
    replace(&out, &stdout);
    replace(&err, &stderr);
}

void print_capture_end(void)
{
    if (receiver == NULL)
        return;
    restore(&out, &stdout);
    restore(&err, &stderr);
    receiver = NULL;
}
