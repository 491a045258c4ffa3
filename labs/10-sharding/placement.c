/*
 * placement.c - the optional steps: see placement.h.
 */
#include "placement.h"

#include "controller.h"
#include "node.h"

int await_groups_join(uint32_t groups)
{
    /* Your code here. */
    return PLACEMENT_UNWRITTEN;
}

int await_groups_leave(uint32_t groups)
{
    /* Your code here. */
    return PLACEMENT_UNWRITTEN;
}
