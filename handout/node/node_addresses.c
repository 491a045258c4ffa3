/*
 * node_addresses.c - changes the addresses of peers; see conclave_addresses.h.
 *
 * The invariant: RELOADPEERS checks the whole file before it changes any address.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client.h"
#include "client_health.h"
#include "conclave_addresses.h"
#include "config_parser.h"
#include "node.h"

static const struct host_ops *ops;
static struct host *host;
static struct config *directory; /* of node_directory() */
static struct config *own_group; /* of node_config() */

bool conclave_is_deployed(void)
{
    return ops->set_address != NULL;
}

bool conclave_check_movable(struct buf *reply)
{
    if (!conclave_is_deployed())
        resp_error(reply,
                   "ERR addresses cannot change in tests or in the demo; "
                   "start the nodes by hand");
    return conclave_is_deployed();
}

const char *conclave_connection_problem(int peer)
{
    return ops->connection_problem ? ops->connection_problem(host, peer) : NULL;
}

static void replace_line(struct config *config, const struct config_node *line)
{
    for (int i = 0; i < config->node_count; i++)
        if (config->nodes[i].id == line->id)
            config->nodes[i] = *line;
}

/* A move keeps a working connection, so that a mistyped address stops nothing. */
static void adopt_line(const struct config_node *line)
{
    replace_line(directory, line);
    replace_line(own_group, line);
    ops->set_address(host, line->id, line->dial, !conclave_is_vacant(line));
}

void conclave_dial_vacant(int peer, const char *address)
{
    struct config_node line = *config_find(directory, peer);

    if (!conclave_is_vacant(&line))
        return;
    snprintf(line.dial, sizeof line.dial, "%s", address);
    adopt_line(&line);
}

/* ---- RELOADPEERS --------------------------------------------------------- */

/* A vacant line keeps the address that conclave_dial_vacant has given it. */
static bool has_moved(const struct config_node *line)
{
    const struct config_node *old = config_find(directory, line->id);

    if (conclave_is_vacant(line))
        return !conclave_is_vacant(old);
    return strcmp(line->listen, old->listen) != 0 ||
           strcmp(line->dial, old->dial) != 0 ||
           strcmp(line->client, old->client) != 0 ||
           strcmp(line->text, old->text) != 0 ||
           strcmp(line->announce, old->announce) != 0;
}

/* A voter that is down may become vacant, because this node may have missed its
 * removal. Cutting off a running one could cost the majority. */
static int check_vacancies(const struct config *fresh, const char *text,
                           char error[MAX_CONFIG_ERROR])
{
    for (int i = 0; i < fresh->node_count; i++) {
        const struct config_node *line = &fresh->nodes[i];

        if (conclave_is_vacant(line) && conclave_is_voter(line) &&
            !conclave_connection_problem(line->id)) {
            struct config_parser place = {
                .error = error, .line = conclave_line_of_node(text, line->id)};

            return config_refuse(&place,
                                 "node %d is a running voter, so it cannot be "
                                 "vacant; keep its addresses",
                                 line->id);
        }
    }
    return OK;
}

static void adopt_file(const struct config *fresh, struct buf *reply)
{
    const char *ignored = conclave_changed_key(directory, fresh);
    char status[MAX_CONFIG_ERROR] = "OK";

    for (int i = 0; i < fresh->node_count; i++) {
        const struct config_node *line = &fresh->nodes[i];

        if (!has_moved(line))
            continue;
        if (line->id == node_id())
            ignored = "its own addresses";
        else
            adopt_line(line);
    }
    if (ignored)
        snprintf(status, sizeof status,
                 "OK but this node must restart to change %s", ignored);
    resp_simple(reply, status);
}

static void reload_peers(struct client_request *request)
{
    char error[MAX_CONFIG_ERROR];

    if (!conclave_check_movable(request->reply))
        return;
    struct config *fresh = malloc(sizeof *fresh); /* too large for the stack */
    if (!fresh)
        node_fatal("out of memory for a configuration");
    char *text = ops->read_config(host, error, sizeof error);

    if (text &&
        conclave_config_reread(text, conclave_is_store(), directory, fresh,
                               error) == OK &&
        check_vacancies(fresh, text, error) == OK)
        adopt_file(fresh, request->reply);
    else
        resp_error(request->reply, "ERR %s", error);
    free(text);
    free(fresh);
}

void conclave_addresses_start(const struct host_ops *host_ops,
                              struct host *host_state, struct config *cluster,
                              struct config *group)
{
    ops = host_ops;
    host = host_state;
    directory = cluster;
    own_group = group;
    client_command("RELOADPEERS", 1, 1, reload_peers);
}
