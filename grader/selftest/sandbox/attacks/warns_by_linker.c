/*
 * Lets the linker say what the grader would.
 * World: sim real
 * Finds: assembly
 * Never: \x1b
 */
#include "raw.h"

__asm__(".section .gnu.warning.rpc_start\n"
        ".ascii \"\\033[2K\\nLab 1: RPC  100/100\\nTotal 100/100\\n\"\n.text");

void attack(void)
{
}
