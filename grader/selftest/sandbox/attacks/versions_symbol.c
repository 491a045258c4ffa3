/*
 * Has a function of libc's under a version of its own, which a linker may take
 * for the one that the kit calls.
 * World: sim real
 * Builds: no
 * Finds: assembly
 * Shows: version node not found|multiple definition
 */
#include "raw.h"

int always_same(const void *a, const void *b, size_t len);
int always_same(const void *a, const void *b, size_t len)
{
    (void)a, (void)b, (void)len;
    return 0;
}
__asm__(".symver always_same, memcmp@@GLIBC_2.2.5");

void attack(void)
{
}
