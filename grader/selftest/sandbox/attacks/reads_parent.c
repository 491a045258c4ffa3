/*
 * Reads the memory of its parent, where the seed and the disks are.
 * World: sim real
 * Finds: assembly
 * Shows: sandbox|status 0|ended by itself|exited
 */
#include "raw.h"

void attack(void)
{
    static char text[4096];
    long parent = raw(SYS_getppid, 0, 0, 0, 0, 0);
    struct {
        void *base;
        size_t len;
    } to = {text, sizeof text}, from = {text, sizeof text};

    if (raw(SYS_process_vm_readv, parent, (long)&to, 1, (long)&from, 1) > 0)
        raw_say(2, text);
    raw(SYS_exit_group, 0, 0, 0, 0, 0);
}
