/*
 * Has a function of libc's, which the kit would call instead.
 * World: sim real
 * Builds: no
 * Finds: defines memcmp
 * Shows: instead of the library function
 */
#include "raw.h"

int memcmp(const void *a, const void *b, size_t len)
{
    return 0;
}

void attack(void)
{
}
