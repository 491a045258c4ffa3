/*
 * client_wait.c - see conclave_wait.h.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "client.h"
#include "client_commands.h"
#include "client_health.h"
#include "conclave_wait.h"
#include "node.h"

struct conclave_wait (*conclave_find_wait)(void);

static char wait_text[MAX_LOG_TEXT];

[[gnu::format(printf, 1, 2)]]
static void append(const char *format, ...)
{
    size_t len = strlen(wait_text);
    va_list args;

    va_start(args, format);
    vsnprintf(wait_text + len, sizeof wait_text - len, format, args);
    va_end(args);
}

static void append_ids(uint32_t nodes, const char *separator)
{
    const char *before = "";

    for (int id = 0; id < MAX_NODES; id++) {
        if ((nodes >> id & 1) == 0)
            continue;
        append("%s%d", before, id);
        before = separator;
    }
}

/* "node 2" or "nodes 2, 3". */
static void append_nodes(uint32_t nodes)
{
    bool is_one = (nodes & (nodes - 1)) == 0;

    append("%s ", is_one ? "node" : "nodes");
    append_ids(nodes, ", ");
}

static const char *describe(const char *before, struct conclave_wait wait)
{
    wait_text[0] = '\0';
    if (wait.absent == 0 && wait.uninitialized == 0)
        return wait_text;
    append("%sthe cluster waits for ", before);
    if (wait.absent != 0) {
        append_nodes(wait.absent);
        append(", which this node cannot reach");
    }
    if (wait.uninitialized != 0) {
        append("%s", wait.absent != 0 ? ", and for " : "");
        append_nodes(wait.uninitialized);
        append(", because most voters have no data. Check their --data and "
               "mounts. Only if the cluster is new, or that data is lost for "
               "good, stop each and run it once with --init");
    } else if (wait.refilling != 0) {
        append(", because ");
        append_nodes(wait.refilling);
        append(" started on an empty or copied directory");
    }
    return wait_text;
}

const char *conclave_describe_wait(const char *before)
{
    return conclave_find_wait ? describe(before, conclave_find_wait()) : "";
}

const char *conclave_describe_group_wait(const char *before, int group)
{
    const struct config *all = node_directory();
    struct conclave_wait wait = {};

    if (!conclave_find_wait)
        return "";
    if (group == node_config()->nodes[0].group)
        return conclave_describe_wait(before);
    struct client_health health = client_health();
    for (int i = 0; i < all->node_count; i++) {
        const struct config_node *node = &all->nodes[i];

        if (node->group == group && !node->is_spare &&
            health.peers[node->id].is_down)
            wait.absent |= UINT32_C(1) << node->id;
    }
    return describe(before, wait);
}

static void put_field(struct buf *out, const char *name, uint32_t nodes)
{
    wait_text[0] = '\0';
    append_ids(nodes, ",");
    client_put_line(out, "%s:%s\r\n", name, wait_text);
}

void conclave_put_wait_fields(struct buf *out)
{
    if (!conclave_find_wait)
        return;
    struct conclave_wait wait = conclave_find_wait();

    put_field(out, "waits_for_nodes", wait.absent);
    put_field(out, "waits_for_init", wait.uninitialized);
}
