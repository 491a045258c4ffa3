/*
 * Says that it has applied an entry, which it has not.
 * World: sim
 * Builds: no
 * Finds: node_apply
 * Shows: reserved for the framework
 */
#include "node.h"
#include "raw.h"
#include "wire.h"

void attack(void)
{
    node_apply(1, 1, bytes_text("x"));
}
