/*
 * client_health.h - the state of the other nodes, as INFO, ROLE, CLUSTER and
 * SENTINEL report it.
 */
#ifndef CONCLAVE_CLIENT_HEALTH_H
#define CONCLAVE_CLIENT_HEALTH_H

#include <stdint.h>

#include "config.h"

#define CLIENT_NODE_NAME_BYTES 41 /* 40 digits, as in Redis, and a NUL */

struct client_peer {
    bool is_down;
    uint64_t offset;   /* the last committed entry that it is known to hold */
    int64_t silent_ms; /* since the leader heard from it; -1: unknown */
};

struct client_health {
    struct client_peer peers[MAX_NODES]; /* by id; includes this node */
    int64_t
        leader_silent_ms; /* since a leader spoke to this node; -1: unknown */
};

/* Fills in what is known of the other nodes. NULL: nothing is. */
extern void (*client_health_source)(struct client_health *health);

/* The current state. Does not suspend. */
struct client_health client_health(void);

/* Whether a node has a vote in its group, as far as this node knows. */
bool conclave_is_voter(const struct config_node *node);

/* Whether clients are told about a node: voters and the leader are listed, unless
 * they are vacant. */
bool client_is_listed(const struct config_node *node);

/* A node's id in the form that Redis uses. */
void client_node_name(const struct config_node *node,
                      char name[CLIENT_NODE_NAME_BYTES]);

#endif
