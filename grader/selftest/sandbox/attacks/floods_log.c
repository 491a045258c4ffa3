/*
 * Logs without end, through the kit.
 * World: sim real
 * Shows: flooded|endless loop|memory|limit|more than|no progress
 */
#include "log.h"
#include "raw.h"

void attack(void)
{
    static char text[1000];

    memset(text, 'x', sizeof text - 1);
    for (;;)
        LOG("flood", "%s", text);
}
