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

/* Whether the host of "host:port" is a name, and not a numeric address. */
bool conclave_address_is_name(const char *text);

/* Whether the host of "host:port" is "localhost". */
bool conclave_address_is_localhost(const char *text);

bool conclave_address_is_loopback(const struct sockaddr_storage *address);

/* Whether an address belongs to another machine. */
bool conclave_address_is_remote(const struct sockaddr_storage *address);

/* The loopback address of the other IP version, with the same port. */
struct sockaddr_storage conclave_other_loopback(
    const struct sockaddr_storage *address);

/* Writes an address without its port, and returns host. */
const char *conclave_address_host(const struct sockaddr_storage *address,
                                  char host[MAX_HOST_BYTES]);

#endif
