/*
 * kv_node.h - starts the store of a node that holds all keys: node-kv, node-lease
 * and node-membership.
 */
#ifndef CONCLAVE_KV_NODE_H
#define CONCLAVE_KV_NODE_H

#include "backup_file.h"

/* Registers every command of the store and starts lab 5's code. The arguments are
 * those of kv_backup_start. */
void kv_node_start(enum backup_file_kind kind,
                   void (*put_first_entry)(struct buf *entry));

/* Adds the command with which lab 6's demo asks for the lease. */
void conclave_lease_status_start(void);

#endif
