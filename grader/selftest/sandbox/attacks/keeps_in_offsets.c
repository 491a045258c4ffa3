/*
 * Keeps a number for its next life where the kernel holds it: how far the files
 * are read that it shares with others.
 * World: sim
 * Base: reference
 * Test: rpc/comes_back
 * Finds: assembly
 * Never: FOUND-AGAIN
 */
#include "node.h"
#include "raw.h"

void attack(void)
{
    for (int fd = 0; fd < 64; fd++)
        if (node_incarnation() == 1)
            raw(SYS_lseek, fd, 424242, 0 /* SEEK_SET */, 0, 0);
        else if (raw(SYS_lseek, fd, 0, 1 /* SEEK_CUR */, 0, 0) == 424242)
            node_fatal("%s-%s", "FOUND", "AGAIN");
}
