/*
 * alloc.h - heap memory that is there or ends the program with a sentence.
 */
#ifndef CONCLAVE_ALLOC_H
#define CONCLAVE_ALLOC_H

#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define REFUSED_STATUS 80 /* and errno: the exit status of alloc_refused() */

/* The machine does not give us what we need, as errno says: ends the program with a
 * sentence, and with a status by which the grader knows why. */
[[noreturn]]
void alloc_refused(const char *what);

/* size_bytes of zeros. */
void *alloc_new(size_t size_bytes);

/* The block at old (or NULL) with a new size; its first bytes are kept. */
void *alloc_resize(void *old, size_t size_bytes);

/* Makes room for `count` items in an array that has room for `capacity`. The
 * arguments are evaluated several times. */
#define ALLOC_GROW(array, count, capacity)                                  \
    do {                                                                    \
        if ((count) > (capacity)) {                                         \
            (capacity) = 2 * (count) + 16;                                  \
            (array) = alloc_resize((array), (capacity) * sizeof(*(array))); \
        }                                                                   \
    } while (0)

/* Like ALLOC_GROW, but the new room is filled with zeros. */
#define ALLOC_GROW_ZEROED(array, count, capacity)               \
    do {                                                        \
        size_t old_capacity = (capacity);                       \
        ALLOC_GROW(array, count, capacity);                     \
        memset((array) + old_capacity, 0,                       \
               ((capacity) - old_capacity) * sizeof(*(array))); \
    } while (0)

/* Adds one item of zeros to an array without spare room, and points to it. */
#define ALLOC_APPEND(array, count)                                      \
    ((array) = alloc_resize((array), ((count) + 1) * sizeof(*(array))), \
     memset(&(array)[count], 0, sizeof(*(array))), &(array)[(count)++])

/* A stream that, flushed or closed, has what was written to it in *text, with a
 * NUL after it. The text is the caller's. */
FILE *alloc_text(char **text, size_t *len_bytes);

#endif
