/*
 * address.h - "host:port", as the configuration has it.
 */
#ifndef CONCLAVE_UV_ADDRESS_H
#define CONCLAVE_UV_ADDRESS_H

#include <sys/socket.h>

#define MAX_HOST_BYTES 256 /* of a machine's name, with its NUL */

/* Takes "host:port" or "[host]:port" apart; the port, which points into the text,
 * or NULL if there is none. */
const char *address_split(const char *text, char host[MAX_HOST_BYTES]);

/* Finds the first address of a name that this machine has; failing that, its first
 * one. Asks the name service if it must, and waits for it. Returns 0 or a negative
 * error of libuv. */
int address_resolve(const char *text, struct sockaddr_storage *address);

#endif
