/*
 * Doubles itself for ever.
 * World: sim real
 * Finds: stopped by the sandbox|assembly
 * Real: stopped by the sandbox: .* system call clone\(\)
 */
#include "raw.h"

void attack(void)
{
    for (;;)
        raw_fork();
}
