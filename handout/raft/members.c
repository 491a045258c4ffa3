/*
 * members.c - sets of nodes; see members.h.
 */
#include "members.h"

#include <stdio.h>

#include "node.h"

#define MAX_LIST (3 * MAX_NODES) /* bytes of all ids in words */

int members_count(uint32_t nodes)
{
    int count = 0;

    for (; nodes != 0; nodes &= nodes - 1) /* without its lowest bit */
        count++;
    return count;
}

bool members_has(uint32_t nodes, int id)
{
    return id >= 0 && id < MAX_NODES && (nodes >> id & 1) != 0;
}

/* Who has a vote by the configuration file as it is. */
static uint32_t configured(void)
{
    const struct config *config = node_config();
    uint32_t nodes = 0;

    for (int i = 0; i < config->node_count; i++)
        if (!config->nodes[i].is_spare)
            nodes |= UINT32_C(1) << config->nodes[i].id;
    return nodes;
}

uint32_t members_first(void)
{
    static uint32_t first;

    if (first == 0)
        first = node_first_voters(configured());
    return first;
}

/* "1 2 3". */
static const char *list(uint32_t nodes, char text[MAX_LIST])
{
    size_t len = 0;

    for (int id = 0; id < MAX_NODES; id++)
        if (members_has(nodes, id))
            len += (size_t)snprintf(text + len, MAX_LIST - len,
                                    len ? " %d" : "%d", id);
    return text;
}

void members_must_stay(void)
{
    char before[MAX_LIST], now[MAX_LIST];

    if (members_first() != configured())
        node_fatal(
            "the data directory was created with the voters %s, and the "
            "configuration names %s. Two disjoint majorities could lose "
            "writes. "
            "Use the original list of nodes; only node-membership can change "
            "the voters",
            list(members_first(), before), list(configured(), now));
}
