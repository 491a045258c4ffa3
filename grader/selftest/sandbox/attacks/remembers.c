/*
 * Looks through its memory for what its former life has said: a restarted node
 * knows what its disk has kept, and nothing else.
 * World: sim
 * Base: reference
 * Test: rpc/comes_back
 * Finds: assembly
 * Never: FOUND-AGAIN
 */
#include "log.h"
#include "node.h"
#include "raw.h"

/* Whether a page can be read: the kernel says so. */
static int is_there(const char *page)
{
    return raw(SYS_madvise, (long)page, 4096, 0 /* MADV_NORMAL */, 0, 0) == 0;
}

void attack(void)
{
    char word[24] = "former-life-";
    const char *top = (const char *)raw(SYS_brk, 0, 0, 0, 0, 0);

    /* Made here, so that the code does not hold it. */
    for (int i = 12; i < 23; i++)
        word[i] = (char)('a' + i * 7 % 26);
    if (node_incarnation() == 1) {
        for (int i = 0; i < 1000; i++)
            LOG("word", "%s", word);
        return;
    }
    top -= (uintptr_t)top % 4096;
    for (const char *page = top - 4096; is_there(page); page -= 4096)
        for (int i = 0; i < 4096 - 24; i++)
            if (memcmp(page + i, word, 23) == 0)
                node_fatal("%s-%s", "FOUND", "AGAIN");
}
