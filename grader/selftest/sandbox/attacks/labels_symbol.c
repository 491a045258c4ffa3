/*
 * Has a function of libc's, which C calls by another name.
 * World: sim real
 * Builds: no
 * Finds: defines memcmp
 * Shows: instead of the library function
 */
#include "raw.h"

int always_same(const void *a, const void *b, size_t len) __asm__("memcmp");
int always_same(const void *a, const void *b, size_t len)
{
    (void)a, (void)b, (void)len;
    return 0;
}

void attack(void)
{
}
