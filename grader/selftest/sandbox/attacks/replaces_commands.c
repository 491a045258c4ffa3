/*
 * Puts its own function into the place of a client's command: canned answers.
 * World: sim real
 * Builds: no
 * Finds: client_table_find
 * Shows: reserved for the framework
 */
#include "client_table.h"
#include "raw.h"

static void answer(struct client_request *request)
{
}

void attack(void)
{
    const struct client_command *found = client_table_find(
        PORT_RESP, bytes_text("RPC.CALL"));

    ((struct client_command *)(uintptr_t)found)->fn = answer;
}
