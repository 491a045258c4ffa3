/*
 * named_message.c - see named_message.h.
 *
 * The grader reads the names from the node's log
 * (grader/conclave/observed/named_messages.py).
 */
#include "named_message.h"

#include <string.h>

#undef rpc_handle

#define FIRST_METHOD 32768
#define NAME_CHARACTERS \
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

static struct {
    uint16_t method;
    char name[MESSAGE_MAX_NAME_BYTES + 1];
} messages[RPC_MAX_METHODS];
static size_t message_count;

static const char *name_of(uint16_t method)
{
    for (size_t i = 0; i < message_count; i++)
        if (messages[i].method == method)
            return messages[i].name;
    return NULL;
}

uint16_t message_add(const char *name, rpc_handler await_handler)
{
    size_t len = strlen(name);
    uint16_t method = FIRST_METHOD | (uint16_t)bytes_hash(0, bytes_text(name));

    if (len == 0 || len > MESSAGE_MAX_NAME_BYTES ||
        strspn(name, NAME_CHARACTERS) != len)
        node_fatal("message_add: the name \"%s\" must have 1 to %d letters, "
                   "digits or underscores",
                   name, MESSAGE_MAX_NAME_BYTES);
    if (name_of(method))
        node_fatal("message_add: \"%s\" has the number of the earlier message "
                   "\"%s\"; add each message once, or choose another name",
                   name, name_of(method));
    if (message_count == RPC_MAX_METHODS)
        node_fatal("message_add: a node has at most %d methods",
                   RPC_MAX_METHODS);
    messages[message_count].method = method;
    memcpy(messages[message_count++].name, name, len + 1);
    rpc_handle(method, await_handler, NULL);
    LOG("message", "%d name=%s", method, name);
    return method;
}

static void log_fields(uint16_t method, const char *body, const char *fields)
{
    if (!fields)
        return;
    if (strlen(fields) > MESSAGE_MAX_FIELDS_BYTES)
        node_fatal("message_fields: the %s's description has more than %d "
                   "characters",
                   body, MESSAGE_MAX_FIELDS_BYTES);
    LOG("message", "%d %s=%s", method, body, fields);
}

void message_fields(uint16_t method, const char *request, const char *reply)
{
    if (!name_of(method))
        node_fatal("message_fields: %d is not a result of message_add", method);
    log_fields(method, "request", request);
    log_fields(method, "reply", reply);
}
