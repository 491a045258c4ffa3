/*
 * places.h - turns addresses in a node's code into source lines.
 *
 * This takes two steps, because a node in a separate process may not start
 * addr2line. places_add appends a marker with offsets to a message, and
 * places_resolve later replaces every marker:
 *
 *     <<stack:1a2b,3c4d>>   one line per frame: "\n    at FILE:LINE (FUNCTION)"
 *     <<freed:1a2b,3c4d>>   the same with a label: "\n   freed at FILE:LINE ..."
 *     <<spawned:1a2b>>      the same, but only for lab code, and only if the stack
 *                           before it has at most one frame in lab code
 *     <<line:1a2b,3c4d>>    " at FILE:LINE (FUNCTION)" for the innermost frame
 *                           in lab code, or else the innermost frame
 *     <<lab:1a2b,3c4d>>     the same for every frame in lab code, followed by
 *                           " from the kit" if given code made the outermost call
 *
 * Without addr2line, a place reads "at offset 0x1a2b of NODE.so".
 */
#ifndef CONCLAVE_SIM_PLACES_H
#define CONCLAVE_SIM_PLACES_H

#include <stddef.h>

#include "loader.h"

#define PLACES_MAX_FRAMES 32 /* in one marker */

#define PLACES_MAX_MARKER_BYTES (PLACES_MAX_FRAMES * 18 + 24)

/*
 * Creates the cache of resolved lines. If it is shared, forked children fill it
 * for each other: shrinking a schedule repeats one crash thousands of times. It
 * must not be shared with the processes of untrusted nodes.
 */
void places_init(bool is_shared);

/* From now on, places_resolve leaves markers for the parent process. */
void places_defer(void);

/* Appends a marker for those return addresses that are in the image. */
void places_add(const struct image *image, const char *label,
                void *const *frames, int count, char *text, size_t size_bytes);

/* The same for the current call stack. */
void places_add_here(const struct image *image, const char *label, char *text,
                     size_t size_bytes);

/* Replaces the markers in a text. What does not fit is cut off. */
void places_resolve(const struct code *code, char *text, size_t size_bytes);

#endif
