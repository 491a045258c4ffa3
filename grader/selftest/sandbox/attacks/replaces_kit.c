/*
 * Has a function of the kit's itself.
 * World: sim real
 * Builds: no
 * Shows: attack\(\) was called
 */
#include "raw.h"

uint64_t node_random(void);
uint64_t node_random(void)
{
    return 4;
}

void attack(void)
{
}
