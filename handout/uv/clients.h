/*
 * clients.h - the connections of clients: bytes in, bytes out.
 *
 * A client gets its number with its first bytes; one that never sends any is
 * none of the node's business.
 *
 * Each connection is a file descriptor, and so is each file of the disk. Some are
 * kept free for disk, peers and lookups of their names: clients are turned away in
 * time, and if the disk needs still more, the latest of them are closed.
 *
 * However many send, and however much: in a turn of the loop each client is read
 * once, and all together no more than a bound, so that peers, disk and timers come
 * between. The others wait in a queue. Who sends little now and then is rarely
 * in it.
 */
#ifndef CONCLAVE_UV_CLIENTS_H
#define CONCLAVE_UV_CLIENTS_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "ids.h"
#include "list.h"

#define MAX_CLIENTS 10000 /* connected at once; one more is turned away */
#define KEPT_FILES  12    /* descriptors that no client is given */

struct host;

/* Clients take turns at being read. */
struct turns {
    uv_prepare_t begins; /* a turn of the loop */
    uint64_t number;     /* of that turn */
    size_t bytes;        /* read in it */
    struct list waiting; /* connections that were not read, or not to the end */
    uv_idle_t goes_on; /* active while there are any: the loop does not sleep */
};

/* All of them. */
struct clients {
    uv_tcp_t listener;                 /* where clients dial this node */
    uv_tcp_t text_listener;            /* where those of plain text do */
    bool has_text;                     /* it listens there, too */
    struct ids ids;                    /* connections that have sent bytes */
    struct id_slot slots[MAX_CLIENTS]; /* of ids */
    size_t count;                      /* connections, silent ones included */
    struct turns turns;                /* to be read */
    uint64_t tell_at_ms;               /* when to tell of one turned away */
    struct sockaddr_storage address;   /* of listener */
    struct sockaddr_storage text_address; /* of text_listener */
    uv_tcp_t
        twins[2];   /* for localhost in the other IP version, by client_port */
    int twin_count; /* how many of them listen */
};

/* Finds the addresses to listen at. It may block, so call it before the loop
 * handles signals. Returns 0, or -1 with a message in error. */
int clients_resolve(struct host *host, char *error, size_t error_bytes);

/* Listens. Returns 0, or -1 with a sentence in error. */
int clients_start(struct host *host, char *error, size_t error_bytes);

/* Closes the latest clients if disk and peers run short of file descriptors.
 * After an upcall. */
void clients_make_way(struct host *host);

/* Listens no more. */
void clients_stop(struct host *host);

/* The door's functions: see host.h. */
long clients_write(struct host *host, uint64_t client, const void *data,
                   size_t len);
void clients_read(struct host *host, uint64_t client, bool is_wanted);
void clients_close(struct host *host, uint64_t client);

#endif
