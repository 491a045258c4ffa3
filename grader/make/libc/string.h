/*
 * string.h - adds the permitted functions of C23 that an older glibc declares
 * only with _GNU_SOURCE, so that lab code compiles alike on every machine.
 */
#include_next <string.h>

#if !__GLIBC_PREREQ(2, 31)
char *strdup(const char *);
char *strndup(const char *, size_t);
void *memccpy(void *restrict, const void *restrict, int, size_t);
#endif
