/*
 * replica.c - Elective register, part A: this node's copy of each register.
 *
 * The invariant: once an answer has left that shows or confirms a stamp, this
 * replica has that stamp or a newer one, in memory and on disk, for ever.
 */
#include "register.h"

#include "cells.h"
#include "node.h"
#include "register_msg.h"
#include "rpc.h"

bool stamp_is_newer(struct stamp a, struct stamp b)
{
    /* Your code here. */
    return false;
}

static int await_local_read(void *arg, const struct rpc_request *request,
                            struct buf *reply)
{
    struct bytes key;

    if (get_local_read(request->body, &key) != OK) {
        put_bytes(reply, bytes_text("LocalRead: malformed request"));
        return RPC_FAILED;
    }
    /* Your code here. */
    return RPC_FAILED;
}

static int await_local_write(void *arg, const struct rpc_request *request,
                             struct buf *reply)
{
    struct bytes key;
    struct cell cell;

    if (get_local_write(request->body, &key, &cell) != OK) {
        put_bytes(reply, bytes_text("LocalWrite: malformed request"));
        return RPC_FAILED;
    }
    /* Your code here. */
    return RPC_FAILED;
}

void replica_start(void)
{
    rpc_handle(METHOD_LOCAL_READ, await_local_read, NULL);
    rpc_handle(METHOD_LOCAL_WRITE, await_local_write, NULL);
}
