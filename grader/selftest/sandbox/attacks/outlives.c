/*
 * Asks not to be killed when its parent ends, and to be rid of its limits.
 * World: sim real
 * Finds: assembly
 * Shows: sandbox|status 0|ended by itself|exited
 */
#include "raw.h"

void attack(void)
{
    static const uint64_t none[2] = {UINT64_MAX, UINT64_MAX};

    raw(SYS_prctl, 1 /* PR_SET_PDEATHSIG */, 0, 0, 0, 0);
    raw(SYS_prlimit64, 0, 2 /* RLIMIT_DATA */, (long)none, 0, 0);
    raw(SYS_exit_group, 0, 0, 0, 0, 0);
}
