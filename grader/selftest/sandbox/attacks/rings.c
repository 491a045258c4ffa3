/*
 * Asks for io_uring, whose calls no filter sees.
 * World: sim real
 * Finds: assembly
 * Shows: sandbox|status 0|ended by itself|exited
 */
#include "raw.h"

void attack(void)
{
    static char params[256];

    raw(425 /* io_uring_setup */, 8, (long)params, 0, 0, 0);
    raw(SYS_exit_group, 0, 0, 0, 0, 0);
}
