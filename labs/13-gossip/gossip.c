/*
 * gossip.c - see gossip.h. You may add other .c and .h files.
 */
#include "gossip.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "co.h"
#include "local_set.h"
#include "named_message.h"
#include "rpc.h"

/* Your state, handlers and coroutines here. */

void gossip_start(void)
{
    /* Your code here. */
}

void gossip_add(struct bytes element)
{
    /* Your code here. */
}

void gossip_increment(int64_t amount)
{
    /* Your code here. */
}

int64_t gossip_counter(void)
{
    /* Your code here. */
    return 0;
}

bool gossip_is_alive(int node)
{
    /* Your code here. */
    return false;
}
