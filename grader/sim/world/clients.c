/*
 * clients.c - clients of nodes, played by the test: bytes both ways, in order,
 * never lost. See inside.h.
 */
#include <stdlib.h>

#include "../../../handout/runtime/outcome.h"
#include "../../net/alloc.h"
#include "inside.h"

static struct client *find(struct world *world, uint64_t number)
{
    return number >= 1 && number <= world->client_count
               ? &world->clients[number - 1]
               : NULL;
}

/* The client, if it is one of this host's node and still open. */
static struct client *find_open(struct host *host, uint64_t number)
{
    struct client *client = find(host->world, number);

    return client != NULL && client->host == host && !client->is_closed &&
                   client->life == host->life
               ? client
               : NULL;
}

/* to_test: 0 at the node, 1 at the test. */
static void put(struct client *client, uint64_t number, int to_test,
                enum event_kind kind, const void *data, size_t len)
{
    struct host *host = client->host;
    uint64_t at_us = host->world->now_us + TRAVEL_US;
    struct event *event;

    if (at_us < client->floor_us[to_test])
        at_us = client->floor_us[to_test];
    client->floor_us[to_test] = at_us;
    event = world_put(host, kind, at_us, data, len);
    event->number = number;
    event->life = client->life;
}

uint64_t world_client(struct world *world, int id, enum client_port port)
{
    struct host *host = host_of(world, id);
    struct client *client;

    ALLOC_GROW(world->clients, world->client_count + 1, world->client_capacity);
    client = &world->clients[world->client_count++];
    *client = (struct client){.host = host,
                              .number = world->client_count,
                              .port = port,
                              .life = host->life};
    if (host->is_seat || host->state == HOST_DOWN) {
        client->is_closed = true;
        put(client, world->client_count, 1, EVENT_TEST_END, NULL, 0);
    }
    return world->client_count;
}

void world_client_send(struct world *world, uint64_t number, const void *data,
                       size_t len)
{
    struct client *client = find(world, number);

    if (client != NULL && !client->is_closed && len > 0)
        put(client, number, 0, EVENT_CLIENT_BYTES, data, len);
}

void world_client_half_close(struct world *world, uint64_t number)
{
    struct client *client = find(world, number);

    if (client != NULL && !client->is_closed)
        put(client, number, 0, EVENT_CLIENT_HALF, NULL, 0);
}

void world_client_close(struct world *world, uint64_t number)
{
    struct client *client = find(world, number);

    if (client == NULL || client->is_closed)
        return;
    put(client, number, 0, EVENT_CLIENT_END, NULL, 0);
}

long clients_write(struct host *host, uint64_t number, const void *data,
                   size_t len)
{
    struct client *client = find_open(host, number);
    size_t room;

    if (client == NULL)
        return NO_STREAM;
    room = MAX_CLIENT_QUEUE_BYTES - client->unread_bytes;
    client->wants_room = len > room;
    if (len > room)
        len = room;
    client->unread_bytes += len;
    host->client_bytes += len;
    if (len > 0) {
        questions_answered(client, data, len);
        put(client, number, 1, EVENT_TEST_BYTES, data, len);
    }
    return (long)len;
}

/* ---- Who does not read, is not given anything --------------------------- */

/* Keeps what arrives at an end that does not read: 0 the node, 1 the test. */
static bool hold(struct client *client, int end, const struct event *event)
{
    struct event **last = &client->held[end];
    struct event *copy;

    if (!client->is_shut[end])
        return false;
    while (*last != NULL)
        last = &(*last)->next;
    copy = event_new(event->bytes, event->len);
    copy->host = event->host;
    copy->kind = event->kind;
    copy->life = event->life;
    copy->number = event->number;
    *last = copy;
    return true;
}

static void set_reading(struct client *client, int end, bool is_wanted)
{
    struct event **ignored;

    client->is_shut[end] = !is_wanted;
    if (is_wanted)
        world_put_held(client->host, &client->held[end], &ignored);
}

void clients_read(struct host *host, uint64_t number, bool is_wanted)
{
    struct client *client = find_open(host, number);

    if (client != NULL)
        set_reading(client, 0, is_wanted);
}

void world_client_read(struct world *world, uint64_t number, bool is_wanted)
{
    struct client *client = find(world, number);

    if (client != NULL)
        set_reading(client, 1, is_wanted);
}

/* The test reads: the node may learn that there is room. */
static void read_answer(struct client *client, const struct event *event)
{
    const struct world_watch *watch = &client->host->world->watch;

    client->unread_bytes -= event->len;
    if (client->life == client->host->life)
        client->host->client_bytes -= event->len;
    if (client->wants_room && client->unread_bytes == 0) {
        client->wants_room = false;
        put(client, event->number, 0, EVENT_CLIENT_ROOM, NULL, 0);
    }
    if (watch->client != NULL)
        watch->client(watch->arg, event->number, event->bytes, event->len);
}

void clients_free(struct world *world)
{
    for (uint64_t i = 0; i < world->client_count; i++)
        for (int end = 0; end < 2; end++)
            while (world->clients[i].held[end] != NULL) {
                struct event *event = world->clients[i].held[end];

                world->clients[i].held[end] = event->next;
                free(event);
            }
    free(world->clients);
}

void clients_close(struct host *host, uint64_t number)
{
    struct client *client = find_open(host, number);

    if (client == NULL)
        return;
    client->is_closed = true;
    put(client, number, 1, EVENT_TEST_END, NULL, 0);
}

void clients_end_all(struct host *host)
{
    struct world *world = host->world;

    host->client_bytes = 0;
    for (uint64_t i = 1; i <= world->client_count; i++) {
        struct client *client = find(world, i);

        if (client->host != host || client->is_closed)
            continue;
        client->is_closed = true;
        put(client, i, 1, EVENT_TEST_END, NULL, 0);
    }
}

/* What arrives at the node. */
static void reach_node(struct host *host, struct client *client,
                       const struct event *event)
{
    struct upcall upcall = {.id = event->number,
                            .port = client->port,
                            .data = event->bytes,
                            .len = event->len};

    switch (event->kind) {
    case EVENT_CLIENT_BYTES:
        upcall.kind = UPCALL_CLIENT_BYTES;
        questions_asked(client, event->bytes, event->len);
        break;
    case EVENT_CLIENT_HALF:
        upcall.kind = UPCALL_CLIENT_ENDED;
        break;
    case EVENT_CLIENT_ROOM:
        upcall.kind = UPCALL_CLIENT_WRITABLE;
        break;
    default: /* EVENT_CLIENT_END */
        client->is_closed = true;
        upcall.kind = UPCALL_CLIENT_CLOSED;
        break;
    }
    host_upcall(host, &upcall);
}

void clients_on_event(struct host *host, const struct event *event)
{
    const struct world_watch *watch = &host->world->watch;
    bool is_at_test = event->kind == EVENT_TEST_BYTES ||
                      event->kind == EVENT_TEST_END;
    struct client *client = is_at_test ? find(host->world, event->number)
                                       : find_open(host, event->number);

    if (client == NULL ||
        (event->kind != EVENT_CLIENT_ROOM && hold(client, is_at_test, event)))
        return;
    if (event->kind == EVENT_TEST_BYTES)
        read_answer(client, event);
    else if (!is_at_test)
        reach_node(host, client, event);
    else if (watch->client != NULL)
        watch->client(watch->arg, event->number, NULL, 0);
}
