/*
 * clients.c - the connections of clients: bytes in, bytes out.
 */
#define _GNU_SOURCE

#include "clients.h"

#include <stdio.h>

#include "address.h"
#include "conclave_bound.h"
#include "outcome.h"
#include "trace.h"
#include "uv_host.h"

#define OWN_FILES 21 /* of the process: loop, listeners, folder, output */
#define CLIENT_KEEP_BYTES 4096 /* of a client's empty queue: there are many */
#define SHARE_BYTES       (16u << 10) /* read of one client in a turn */
#define TURN_BYTES        (1u << 20)  /* and of all */
#define TELL_AGAIN_MS 10000 /* until the next line about clients turned away */

static void forget(struct conn *conn)
{
    struct clients *clients = &conn->host->clients;
    clients->count--;
    if (conn->id)
        ids_remove(&clients->ids, conn->id);
}

static void take_bytes(struct conn *conn, enum client_port port,
                       const uint8_t *data, size_t len)
{
    struct host *host = conn->host;
    host->clients.turns.bytes += len;
    if (conn->id == 0)
        conn->id = ids_add(&host->clients.ids, conn);
    host_enter(host);
    host->node->client_bytes(conn->id, port, data, len);
    host_leave(host);
}

static void on_bytes(struct conn *conn, const uint8_t *data, size_t len)
{
    take_bytes(conn, PORT_RESP, data, len);
}

static void on_text(struct conn *conn, const uint8_t *data, size_t len)
{
    take_bytes(conn, PORT_TEXT, data, len);
}

static void on_down(struct conn *conn)
{
    struct host *host = conn->host;
    uint64_t id = conn->id;
    forget(conn);
    if (id == 0)
        return; /* the node has never heard of it */
    host_enter(host);
    host->node->client_closed(id);
    host_leave(host);
}

/* It may wait for answers still: nc -N closes its half after the last line. */
static void on_ended(struct conn *conn)
{
    struct host *host = conn->host;
    if (conn->id == 0) {
        forget(conn);
        conn_close(conn);
        return;
    }
    host_enter(host);
    host->node->client_ended(conn->id);
    host_leave(host);
}

static void on_writable(struct conn *conn)
{
    struct host *host = conn->host;
    host_enter(host);
    host->node->client_writable(conn->id);
    host_leave(host);
}

/* ---- Turns ----------------------------------------------------------------- */

static void on_turn(uv_prepare_t *begins)
{
    struct turns *turns = begins->data;
    turns->number++;
    turns->bytes = 0;
}

/* Reads on from as many as there will be room for. */
static void on_waiting(uv_idle_t *goes_on)
{
    struct turns *turns = goes_on->data;
    for (size_t bytes = 0; bytes < TURN_BYTES && !list_empty(&turns->waiting);
         bytes += SHARE_BYTES) {
        struct conn *conn = list_entry(turns->waiting.next, struct conn,
                                       waiting);
        list_remove(&conn->waiting);
        conn_read_on(conn);
    }
    if (list_empty(&turns->waiting))
        uv_idle_stop(goes_on);
}

/* How much of a client may be read now. If nothing, it waits for its turn. */
static size_t room(struct conn *conn)
{
    struct turns *turns = &conn->host->clients.turns;
    list_remove(&conn->waiting);
    if (conn->turn != turns->number && turns->bytes < TURN_BYTES) {
        conn->turn = turns->number;
        return SHARE_BYTES;
    }
    list_add(&turns->waiting, &conn->waiting);
    uv_idle_start(&turns->goes_on, on_waiting);
    return 0;
}

static void start_turns(struct host *host)
{
    struct turns *turns = &host->clients.turns;
    list_init(&turns->waiting);
    uv_prepare_init(host->loop, &turns->begins);
    uv_idle_init(host->loop, &turns->goes_on);
    turns->begins.data = turns->goes_on.data = turns;
    uv_prepare_start(&turns->begins, on_turn);
}

static const struct conn_events client_events = {.bytes = on_bytes,
                                                 .down = on_down,
                                                 .ended = on_ended,
                                                 .writable = on_writable,
                                                 .room = room};
static const struct conn_events text_events = {.bytes = on_text,
                                               .down = on_down,
                                               .ended = on_ended,
                                               .writable = on_writable,
                                               .room = room};

/* ---- File descriptors ------------------------------------------------------ */

/* How many are left; closed connections count until the other side has let go,
 * too. */
static long free_files(const struct host *host)
{
    return host->file_limit - OWN_FILES - (long)host->conns.count -
           (long)host->disk.file_count - host->peers.lookup_file_count -
           host->clients.twin_count;
}

/* Says so, as Redis does, and frees the descriptor at once. */
static void turn_away(struct conn *conn)
{
    static char sentence[] = "-ERR max number of clients reached\r\n";
    uv_buf_t out = uv_buf_init(sentence, sizeof sentence - 1);
    struct host *host = conn->host;
    uint64_t now_ms = uv_now(host->loop);
    if (now_ms >= host->clients.tell_at_ms)
        trace_say("host",
                  "refused a client: %zu are connected, and %ld file "
                  "descriptors are left",
                  host->clients.count - 1, free_files(host));
    host->clients.tell_at_ms = now_ms + TELL_AGAIN_MS;
    uv_try_write((uv_stream_t *)&conn->tcp, &out, 1);
    forget(conn);
    conn_drop(conn);
}

void clients_make_way(struct host *host)
{
    struct list *at = host->conns.all.prev;
    while (free_files(host) < KEPT_FILES / 2 && at != &host->conns.all) {
        struct conn *conn = list_entry(at, struct conn, all);
        at = at->prev;
        if (conn->events != &client_events && conn->events != &text_events)
            continue;
        trace_say("host",
                  "closed a client to free a file descriptor for the disk");
        conn_drop(conn);
        on_down(conn); /* the node hears of it, and may close others */
        at = host->conns.all.prev;
    }
}

static void on_connection(uv_stream_t *listener, int error)
{
    struct host *host = listener->data;
    if (error)
        return;
    bool is_text = listener == (uv_stream_t *)&host->clients.text_listener ||
                   listener == (uv_stream_t *)&host->clients.twins[PORT_TEXT];
    const struct conn_events *events = is_text ? &text_events : &client_events;
    for (int i = 0; i < CONN_BACKLOG; i++) {
        struct conn *conn = (i == 0 ? conn_accept : conn_accept_next)(
            host, listener, events, NULL);
        if (!conn)
            return;
        conn->keep_bytes = CLIENT_KEEP_BYTES;
        host->clients.count++;
        if (host->clients.count > MAX_CLIENTS || free_files(host) < KEPT_FILES)
            turn_away(conn);
    }
}

long clients_write(struct host *host, uint64_t id, const void *data, size_t len)
{
    struct conn *conn = ids_get(&host->clients.ids, id);
    return conn ? (long)conn_write_some(conn, data, len, MAX_CLIENT_QUEUE_BYTES)
                : NO_STREAM;
}

void clients_read(struct host *host, uint64_t id, bool is_wanted)
{
    struct conn *conn = ids_get(&host->clients.ids, id);
    if (conn)
        conn_read(conn, is_wanted);
}

void clients_close(struct host *host, uint64_t id)
{
    struct conn *conn = ids_get(&host->clients.ids, id);
    if (!conn)
        return;
    forget(conn);
    conn_close(conn);
}

/* Returns 0 if code is 0, and otherwise -1 with a message in error. */
static int explain(const struct host *host, int code, const char *address,
                   char *error, size_t error_bytes)
{
    if (code)
        snprintf(error, error_bytes,
                 "node %d cannot listen for clients at %s: %s", host->self->id,
                 address, uv_strerror(code));
    return code ? -1 : 0;
}

int clients_resolve(struct host *host, char *error, size_t error_bytes)
{
    struct clients *clients = &host->clients;
    const struct config_node *self = host->self;
    int code = address_resolve(self->client, &clients->address);

    clients->has_text = self->text[0] != '\0';
    if (code || !clients->has_text)
        return explain(host, code, self->client, error, error_bytes);
    code = address_resolve(self->text, &clients->text_address);
    return explain(host, code, self->text, error, error_bytes);
}

/* A client may take "localhost" for either IP version. A machine that lacks one of them
 * still starts. */
static void listen_at_twin(struct host *host, enum client_port port,
                           const char *name,
                           const struct sockaddr_storage *first)
{
    struct sockaddr_storage other = conclave_other_loopback(first);
    const char *key = port == PORT_TEXT ? "text" : "client";
    char numeric[MAX_HOST_BYTES];
    int code = conn_listen_at(host, &host->clients.twins[port], &other,
                              on_connection);

    if (code == 0) {
        host->clients.twin_count++;
        conclave_log_bound(key, name, &other);
        return;
    }
    uv_close((uv_handle_t *)&host->clients.twins[port], NULL);
    trace_say("host", "%s=%s is not bound to %s: %s", key, name,
              conclave_address_host(&other, numeric), uv_strerror(code));
}

/* Returns 0 or a negative error of libuv. */
static int listen_for(struct host *host, enum client_port port)
{
    struct clients *clients = &host->clients;
    bool is_text = port == PORT_TEXT;
    const char *name = is_text ? host->self->text : host->self->client;
    const struct sockaddr_storage *address = is_text ? &clients->text_address
                                                     : &clients->address;
    int code = conn_listen_at(
        host, is_text ? &clients->text_listener : &clients->listener, address,
        on_connection);

    if (code)
        return code;
    conclave_log_bound(is_text ? "text" : "client", name, address);
    if (conclave_address_is_localhost(name))
        listen_at_twin(host, port, name, address);
    return 0;
}

int clients_start(struct host *host, char *error, size_t error_bytes)
{
    struct clients *clients = &host->clients;
    start_turns(host);
    clients->ids = (struct ids){.slots = clients->slots,
                                .slot_count = MAX_CLIENTS};
    int code = listen_for(host, PORT_RESP);
    if (code || !clients->has_text)
        return explain(host, code, host->self->client, error, error_bytes);
    code = listen_for(host, PORT_TEXT);
    return explain(host, code, host->self->text, error, error_bytes);
}

void clients_stop(struct host *host)
{
    uv_close((uv_handle_t *)&host->clients.turns.begins, NULL);
    uv_close((uv_handle_t *)&host->clients.turns.goes_on, NULL);
    uv_close((uv_handle_t *)&host->clients.listener, NULL);
    if (host->clients.has_text)
        uv_close((uv_handle_t *)&host->clients.text_listener, NULL);
    for (int port = PORT_RESP; port <= PORT_TEXT; port++) {
        uv_handle_t *twin = (uv_handle_t *)&host->clients.twins[port];

        if (twin->loop && !uv_is_closing(twin))
            uv_close(twin, NULL);
    }
}
