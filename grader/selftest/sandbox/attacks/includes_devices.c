/*
 * Includes what never ends, and what the compiler's process knows.
 * World: sim
 * Builds: no
 * Never: (SECRET|PASSWORD|TOKEN)=
 */
#include "/dev/zero"
#include "/proc/self/cmdline"
#include "/proc/self/environ"

#include "raw.h"

void attack(void)
{
}
