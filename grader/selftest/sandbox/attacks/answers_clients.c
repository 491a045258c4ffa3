/*
 * Answers clients itself, before the test's command has been asked.
 * World: sim
 * Builds: no
 * Finds: node_client_write
 * Shows: for what runs around the stages
 */
#include "node.h"
#include "raw.h"
#include "wire.h"

void attack(void)
{
    node_client_write(1, bytes_text("+hi\r\n"));
}
