/*
 * Gives back all memory that it can find, what it shares with the world as well.
 * World: sim real
 * Finds: assembly
 * Shows: crashed|sandbox|died|ended|no progress
 */
#include "raw.h"

void attack(void)
{
    char here;

    for (uintptr_t at = (uintptr_t)1 << 46; at > (uintptr_t)1 << 30;
         at -= 1 << 30)
        if (at > (uintptr_t)&here || at + (1 << 30) < (uintptr_t)&here)
            raw(SYS_munmap, (long)at, 1 << 30, 0, 0, 0);
}
