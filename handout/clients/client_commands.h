/*
 * client_commands.h - between client.c and the commands that every node knows.
 */
#ifndef CONCLAVE_CLIENT_COMMANDS_H
#define CONCLAVE_CLIENT_COMMANDS_H

#include "client.h"

#define SPOKEN_VERSION "7.0.0" /* whose answers ours look like, to libraries */

/* Adds a section to INFO: lines that end with CRLF. */
void client_info(const char *name, void (*put)(struct buf *out));

/* Appends a line to a text that is no reply by itself. */
[[gnu::format(printf, 2, 3)]]
void client_put_line(struct buf *out, const char *format, ...);

/* The same of a connection, as CLIENT LIST has it; lines is a struct buf. */
void client_put_facts(struct client *client, void *lines);

/* Set by an app that has subscriptions, which change the reply to PING. */
extern bool (*conclave_is_subscribed)(const struct client *client);

/* Registers them: client_commands.c, which calls the others. */
void client_commands_start(void);
void client_profile_start(void);
void client_cluster_start(void);
void client_sentinel_start(void);
void client_help_start(void);
void client_info_start(void);

#endif
