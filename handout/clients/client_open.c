/*
 * client_open.c - see client_open.h.
 */
#include "client_open.h"

#include <stdlib.h>

#include "client_limits.h"
#include "node.h"

#define CLIENT_BUCKETS 256     /* of the table */
#define MOST_MOVED     100     /* a client is told of the leader so often, */
#define MOVED_US       1000000 /* and for so long, before it is closed */

static struct list table[CLIENT_BUCKETS]; /* connected clients, by id */
static size_t held_bytes;                 /* by all clients */
static struct client_counts counts;       /* for INFO */

void client_open_start(void)
{
    for (int i = 0; i < CLIENT_BUCKETS; i++)
        list_init(&table[i]);
}

struct client_profile *client_profile(struct client *client)
{
    return &client->profile;
}

const struct client_command **client_queue(struct client *client)
{
    return &client->queue;
}

size_t client_held_bytes(const struct client *client)
{
    return client->held_bytes;
}

struct client_counts client_counts(void)
{
    return counts;
}

void client_count_requests(int more)
{
    counts.requests += (uint64_t)more;
}

void client_each(void (*fn)(struct client *client, void *arg), void *arg)
{
    for (int i = 0; i < CLIENT_BUCKETS; i++)
        list_each(at, &table[i])
            fn(list_entry(at, struct client, link), arg);
}

static struct list *bucket_of(uint64_t id)
{
    return &table[id % CLIENT_BUCKETS];
}

struct client *client_find(uint64_t id)
{
    list_each(at, bucket_of(id)) {
        struct client *client = list_entry(at, struct client, link);
        if (client->id == id)
            return client;
    }
    return NULL;
}

struct client *client_open(uint64_t id, enum client_port port)
{
    struct client *client = calloc(1, sizeof *client);

    if (!client)
        node_fatal("out of memory for a client");
    client->id = client->profile.id = id;
    client->profile.protocol = 2;
    client->profile.began_us = node_upcall_us();
    counts.connected++;
    counts.accepted++;
    client->port = port;
    list_init(&client->runs);
    list_init(&client->stall);
    list_add(bucket_of(id), &client->link);
    return client;
}

void client_free(struct client *client)
{
    held_bytes -= client->held_bytes;
    buf_free(&client->unparsed);
    client_profile_reset(&client->profile);
    free(client);
}

void client_lose(struct client *client)
{
    list_remove(&client->link);
    list_remove(&client->stall);
    counts.connected--;
    client->is_gone = true;
    buf_free(&client->unparsed);
}

bool client_is_gone(const struct client *client)
{
    return client->is_gone;
}

void client_holds(struct client *client, size_t bytes)
{
    held_bytes += bytes - client->held_bytes;
    client->held_bytes = bytes;
}

struct client *client_too_large(void)
{
    struct client *largest = NULL;

    if (held_bytes <= MAX_CLIENTS_BYTES)
        return NULL;
    for (int i = 0; i < CLIENT_BUCKETS; i++)
        list_each(at, &table[i]) {
            struct client *client = list_entry(at, struct client, link);
            if (!largest || client->held_bytes > largest->held_bytes)
                largest = client;
        }
    if (largest)
        LOG("client",
            "closing the client that uses the most memory: %zu of %zu bytes",
            largest->held_bytes, held_bytes);
    return largest;
}

void client_was_moved(struct client *client)
{
    uint64_t now_us = node_upcall_us();
    /* Graded nodes, which run without PreVote, close only a client that floods. */
    bool is_deployed = node_config()->pre_vote;

    if (client->moved_count == 0 ||
        (!is_deployed && now_us - client->last_moved_us > MOVED_US)) {
        client->moved_count = 0;
        client->first_moved_us = now_us;
    }
    client->last_moved_us = now_us;
    if (client->moved_count < MOST_MOVED)
        client->moved_count++;
    if ((is_deployed || client->moved_count == MOST_MOVED) &&
        now_us - client->first_moved_us > MOVED_US)
        client->is_ending = true;
}

void client_was_refused(struct client *client)
{
    if (client->is_of_deposed)
        client->is_ending = true;
}
