/*
 * conclave_config.h - vacant ids, and a second reading of the configuration file.
 * For the kit alone.
 *
 * Lab code reads the list of nodes once and keeps pointers into it, so the list never
 * changes. A line such as `node 4 spare vacant` reserves an id without addresses. To
 * lab code, that node is down until it gets an address.
 */
#ifndef CONCLAVE_CONCLAVE_CONFIG_H
#define CONCLAVE_CONCLAVE_CONFIG_H

#include "config.h"

static inline bool conclave_is_vacant(const struct config_node *node)
{
    return node->listen[0] == '\0';
}

/* Copies a client's "host:port". Returns OK, or BAD_BYTES if it is no address. */
int conclave_read_address(struct bytes word, char address[MAX_ADDRESS_BYTES]);

/* Like config_parse, but also refuses another cluster number or list of nodes than the
 * running configuration has. An error names its lines, if the text has them. */
int conclave_config_reread(const char *text, const struct config *running,
                           struct config *fresh, char error[MAX_CONFIG_ERROR]);

/* Like config_check, but an error names its lines in text. */
int conclave_config_check(const struct config *config, const char *text,
                          char error[MAX_CONFIG_ERROR]);

/* The part of conclave_config_reread that compares the configurations. */
int conclave_config_check_same(const struct config *running,
                               const struct config *fresh, const char *text,
                               char error[MAX_CONFIG_ERROR]);

/* The first numeric key whose values differ, or NULL. */
const char *conclave_changed_key(const struct config *a,
                                 const struct config *b);

/* The number of the line that sets a key or describes a node; 0 if there is none. */
int conclave_line_of_key(const char *text, const char *key);
int conclave_line_of_node(const char *text, int id);

#endif
