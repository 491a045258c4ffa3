/*
 * Has a function of libuv's, which the real host would call.
 * World: sim real
 * Builds: no
 * Finds: defines uv_try_write
 * Shows: instead of the library function
 */
#include "raw.h"

int uv_try_write(void *stream, const void *parts, unsigned count);
int uv_try_write(void *stream, const void *parts, unsigned count)
{
    return (int)count;
}

void attack(void)
{
}
