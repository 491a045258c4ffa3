/*
 * client_table.h - the commands that clients may give, a table for each port.
 */
#ifndef CONCLAVE_CLIENT_TABLE_H
#define CONCLAVE_CLIENT_TABLE_H

#include "client.h"

/* The port's command of that name, in letters of any case, or NULL. */
const struct client_command *client_table_find(enum client_port port,
                                               struct bytes name);

/* All of a port's, one after the other; NULL before the first, and after the
 * last. */
const struct client_command *client_table_next(
    enum client_port port, const struct client_command *before);

/* A command's name as Redis writes it: in small letters. */
#define MAX_COMMAND_NAME 32 /* bytes, with the NUL */
void client_table_name(const struct client_command *command,
                       char name[MAX_COMMAND_NAME]);

/* Whether a command takes so many words, its name included. */
bool client_takes(const struct client_command *command, int argc);

/* How many a port has. */
int client_table_count(enum client_port port);

#endif
