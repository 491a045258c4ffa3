/*
 * print_capture.h - turns what lab code prints into log lines.
 *
 * During an upcall, stdout and stderr are streams that collect lines, so
 * printf, puts, perror and the rest of stdio work like LOG. The libuv host and
 * the simulator both use this.
 */
#ifndef CONCLAVE_PRINT_CAPTURE_H
#define CONCLAVE_PRINT_CAPTURE_H

/* Receives one line without its newline. The topic is "stdout" or "stderr". */
typedef void print_capture_fn(const char *topic, const char *line);

/* Replaces stdout and stderr until print_capture_end. Long lines are split. */
void print_capture_begin(print_capture_fn *on_line);

/* Delivers unfinished lines and restores both streams, if they were replaced. */
void print_capture_end(void);

#endif
