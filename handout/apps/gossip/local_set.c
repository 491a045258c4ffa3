/*
 * local_set.c - see local_set.h. Each element is in a map and in an array.
 */
#include "local_set.h"

#include <stdlib.h>
#include <string.h>

#include "map.h"
#include "node.h"

struct element {
    struct map_node node;
    uint64_t added_us;
    uint8_t data[];
};

static struct map by_value;
static struct buf by_position; /* an array of struct element * */

size_t local_set_size(void)
{
    return by_value.count;
}

bool local_set_has(struct bytes element)
{
    return local_set_size() > 0 && map_find(&by_value, element);
}

bool local_set_add(struct bytes element)
{
    if (local_set_has(element))
        return false;
    if (local_set_size() == 0)
        map_init(&by_value, node_random());

    struct element *added = malloc(sizeof *added + element.len);
    if (!added)
        node_fatal("out of memory: the set has %zu elements", local_set_size());
    added->added_us = node_now_us();
    if (element.len > 0)
        memcpy(added->data, element.data, element.len);
    map_add(&by_value, &added->node, bytes_of(added->data, element.len));
    put_bytes(&by_position, bytes_of(&added, sizeof added));
    return true;
}

static const struct element *element_at(size_t position)
{
    if (position >= local_set_size())
        node_fatal("the local set has no position %zu; its size is %zu",
                   position, local_set_size());
    return ((struct element **)by_position.data)[position];
}

struct bytes local_set_element(size_t position)
{
    return element_at(position)->node.key;
}

uint64_t local_set_age_us(size_t position)
{
    return node_now_us() - element_at(position)->added_us;
}
