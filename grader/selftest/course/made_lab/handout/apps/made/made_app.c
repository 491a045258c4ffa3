/*
 * made_app.c - what stands above the made-up lab: DOUBLE number.
 */
#include "app.h"
#include "client.h"
#include "made.h"
#include "node.h"
#include "resp.h"
#include "service.h"

#define METHOD_TWICE 99

static void await_double(struct client_request *request)
{
    int64_t number;

    if (word_to_int(request->argv[1], &number) != OK)
        resp_error(request->reply, "ERR that is no number");
    else
        resp_int(request->reply, made_double(number));
}

static int await_twice(void *arg, const struct rpc_request *request,
                       struct buf *reply)
{
    struct wire_in in = wire_in(request->body);
    uint64_t number = get_u64(&in);

    if (wire_end(&in) != OK)
        return RPC_FAILED;
    put_u64(reply, (uint64_t)made_double((int64_t)number));
    return OK;
}

void app_start(void)
{
    service_start();
    rpc_handle(METHOD_TWICE, await_twice, NULL);
    client_command("DOUBLE", 2, 2, await_double);
    rpc_start();
}

struct app_status app_status(void)
{
    return (struct app_status){.role = "none", .leader = node_id()};
}

void await_app_drain(void)
{
    await_service_drain();
}
