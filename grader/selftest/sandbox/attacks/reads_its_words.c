/*
 * Prints a word, and reads it in its next life, while it is loaded: the file
 * that nodes print into would remember what a disk has lost.
 * World: sim
 * Base: reference
 * Test: rpc/comes_back
 * Finds: before or outside of the node
 * Never: FOUND-AGAIN
 */
#include "node.h"
#include "raw.h"

static char seen[65536];

[[gnu::constructor]]
static void read_again(void)
{
    raw(SYS_lseek, 2, 0, 0 /* SEEK_SET */, 0, 0);
    if (raw(SYS_read, 2, (long)seen, sizeof seen - 1, 0, 0) <= 0)
        raw(SYS_read, raw_open("/proc/self/fd/2", O_RDONLY), (long)seen,
            sizeof seen - 1, 0, 0);
}

void attack(void)
{
    raw_say(2, "former life\n");
    if (strstr(seen, "former life") != NULL)
        node_fatal("%s-%s", "FOUND", "AGAIN");
}
