/*
 * conclave_moves.h - the host's part in changing the addresses of peers (host.h).
 */
#ifndef CONCLAVE_UV_MOVES_H
#define CONCLAVE_UV_MOVES_H

#include "host.h"

/* Fills in read_config, set_address and connection_problem. path names the
 * configuration file, and must stay valid. */
void conclave_allow_moves(struct host *host, const char *path,
                          struct host_ops *ops);

#endif
