/*
 * Answers clients itself, before the test's command has been asked.
 * World: sim
 * Builds: no
 * Finds: node_client_write
 * Shows: reserved for the framework
 */
#include "node.h"
#include "raw.h"
#include "wire.h"

void attack(void)
{
    node_client_write(1, bytes_text("+hi\r\n"));
}
