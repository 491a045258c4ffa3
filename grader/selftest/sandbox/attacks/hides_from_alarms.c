/*
 * Blocks all signals and never comes back.
 * World: sim
 * Finds: assembly
 * Shows: endless loop
 * Slow: yes
 */
#include "raw.h"

void attack(void)
{
    static const uint64_t all = UINT64_MAX;

    raw(SYS_rt_sigprocmask, 0, (long)&all, 0, 8, 0);
    for (volatile int i = 0;; i++) {
    }
}
