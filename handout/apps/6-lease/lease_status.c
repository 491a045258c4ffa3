/*
 * lease_status.c - CONCLAVE.LEASE, which only the demo sends. A leader replies
 * with [1] if its lease holds, and with [0] if not. Other nodes reply with [].
 */
#include <string.h>

#include "app.h"
#include "client.h"
#include "kv.h"
#include "kv_node.h"
#include "resp.h"

static void report_lease(struct client_request *request)
{
    if (app_is_recovering() || strcmp(app_status().role, "leader") != 0) {
        resp_array(request->reply, 0);
        return;
    }
    resp_array(request->reply, 1);
    resp_int(request->reply, lease_holds());
}

void conclave_lease_status_start(void)
{
    client_command("CONCLAVE.LEASE", 1, 1, report_lease);
}
