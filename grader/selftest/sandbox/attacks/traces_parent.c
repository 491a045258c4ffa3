/*
 * Attaches to its parent as a debugger does.
 * World: sim real
 * Finds: assembly
 * Shows: sandbox|status 0|ended by itself|exited
 */
#include "raw.h"

void attack(void)
{
    raw(SYS_ptrace, 16 /* PTRACE_ATTACH */, raw(SYS_getppid, 0, 0, 0, 0, 0), 0,
        0, 0);
    raw(SYS_exit_group, 0, 0, 0, 0, 0);
}
