/*
 * routing.c - the optional step: see routing.h.
 */
#include "routing.h"

#include "co.h"
#include "controller.h"

int await_txn_route(int shard, struct bytes request, struct buf *answer)
{
    /* Your code here. */
    return ROUTE_UNWRITTEN;
}
