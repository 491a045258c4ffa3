/*
 * mapreduce_sizes.c - logs a request or a reply that is too large. Such a body
 * never reaches the network, so a report can learn of it only from the log.
 *
 * The linker redirects the calls of message_add and await_rpc_call to this file. The
 * wrappers are weak, so that a course keeps its own.
 */
#include "named_message.h"

uint16_t __real_message_add(const char *name, rpc_handler await_handler);
[[gnu::weak]]
uint16_t __wrap_message_add(const char *name, rpc_handler await_handler);
int __real_await_rpc_call(const struct rpc_call *call, struct buf *reply);
[[gnu::weak]]
int __wrap_await_rpc_call(const struct rpc_call *call, struct buf *reply);

static struct message {
    uint16_t method;
    struct buf name;
    rpc_handler await_handler;
    bool is_logged; /* once is enough, because the call is usually repeated */
} messages[RPC_MAX_METHODS];
static size_t message_count;

static struct message *find(uint16_t method)
{
    for (size_t i = 0; i < message_count; i++)
        if (messages[i].method == method)
            return &messages[i];
    return NULL;
}

static void check_size(uint16_t method, const char *kind, size_t bytes)
{
    struct message *message = find(method);

    if (bytes <= RPC_MAX_BODY_BYTES || !message || message->is_logged)
        return;
    message->is_logged = true;
    LOG("oversized", "%.*s %s of %zu bytes exceeds RPC_MAX_BODY_BYTES (%d)",
        (int)message->name.len, (const char *)message->name.data, kind, bytes,
        RPC_MAX_BODY_BYTES);
}

static int await_checked_handler(void *arg, const struct rpc_request *request,
                                 struct buf *reply)
{
    int outcome = find(request->method)->await_handler(arg, request, reply);

    check_size(request->method, "reply", reply->len);
    return outcome;
}

uint16_t __wrap_message_add(const char *name, rpc_handler await_handler)
{
    uint16_t method = __real_message_add(name, await_checked_handler);
    struct message *message = &messages[message_count++];

    message->method = method;
    message->await_handler = await_handler;
    put_bytes(&message->name, bytes_text(name));
    return method;
}

int __wrap_await_rpc_call(const struct rpc_call *call, struct buf *reply)
{
    check_size(call->method, "request", call->body.len);
    return __real_await_rpc_call(call, reply);
}
