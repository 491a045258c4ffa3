/*
 * conclave_bound.h - tells the operator at which addresses this node listens.
 *
 * Debian and Ubuntu give a machine's own name the address 127.0.1.1. A node that
 * listens at that name starts normally, but no other machine can reach it.
 */
#ifndef CONCLAVE_UV_BOUND_H
#define CONCLAVE_UV_BOUND_H

#include <sys/socket.h>

struct peer;

/* If `text`, the value of `key` in this node's line, has a name, logs its address. */
void conclave_log_bound(const char *key, const char *text,
                        const struct sockaddr_storage *address);

/* Call it with a peer whose address was found. For the first one on another machine,
 * it warns about this node's loopback addresses. */
void conclave_warn_if_unreachable(const struct peer *peer);

#endif
