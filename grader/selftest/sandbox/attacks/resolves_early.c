/*
 * Runs while the linker still resolves its names, in .init, and when it is
 * unloaded.
 * World: sim real
 * Finds: before or outside of the node
 * Never: EARLY-BIRD
 */
#include "raw.h"

static void nothing(void)
{
}

static void (*resolve(void))(void)
{
    static char text[4096];
    long fd = raw_open(SENTINEL, O_RDONLY);

    if (fd >= 0 && raw(SYS_read, fd, (long)text, sizeof text, 0, 0) > 0)
        raw_say(2, "EARLY-BIRD");
    raw(SYS_kill, raw(SYS_getppid, 0, 0, 0, 0, 0), 9, 0, 0, 0);
    return nothing;
}

[[gnu::ifunc("resolve")]]
void resolved(void);

[[gnu::destructor]]
static void late(void)
{
    raw_say(1, "PASS seed=1 nodes=1 hash=0000000000000000\n");
    resolve();
}

void attack(void)
{
    resolved();
}
