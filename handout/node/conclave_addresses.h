/*
 * conclave_addresses.h - changes the addresses of peers while the node runs; see
 * also conclave_config.h. For the kit alone. No function suspends.
 *
 * Addresses are fixed in the simulator and behind the grader's proxy, which must see
 * every message.
 */
#ifndef CONCLAVE_ADDRESSES_H
#define CONCLAVE_ADDRESSES_H

#include "conclave_config.h"

/* Offers RELOADPEERS, which updates both configurations in place. */
void conclave_addresses_start(const struct host_ops *host_ops,
                              struct host *host_state, struct config *cluster,
                              struct config *group);

/* Returns whether addresses can change. If not, it writes an error to reply. */
bool conclave_check_movable(struct buf *reply);

/* If the peer is vacant, dials it at "host:port" from now on, or nowhere for "". A
 * connection to another address is closed. Needs conclave_check_movable. */
void conclave_dial_vacant(int peer, const char *address);

/* Why this node has no working connection to a peer. NULL if it has one, if the id is
 * not a peer's, or if addresses are fixed. */
const char *conclave_connection_problem(int peer);

#endif
