/*
 * discovery_subscribers.c - connects await_feed to clients, in the format of
 * Redis's publish and subscribe. The messages are "list 1:80 2:81", "up 3:82"
 * and "down 1".
 *
 *     SUBSCRIBE servers, UNSUBSCRIBE [servers]
 *     SUBSCRIBERS    the number of calls of await_feed that have not returned
 *     STALL 1|0      for tests: treats this connection as one that does not read
 *     FOLLOW         for the demo: starts a subscriber inside the node
 *     HEARD          that subscriber's latest messages
 *
 * Messages and replies share a connection. A message starts only when no reply
 * is due, and the node reads no requests while a message is partly sent.
 */
#include "discovery_subscribers.h"

#include <stdio.h>
#include <stdlib.h>

#include "client.h"
#include "client_commands.h"
#include "client_open.h"
#include "co.h"
#include "discovery_feed.h"

#define CHANNEL   "servers"
#define RETRY_MS  20 /* the host tells only client.c that there is room again */
#define MAX_HEARD 6
#define TEXT_BYTES (sizeof "list" + MAX_NODES * sizeof " 15:65535")

struct connection {
    struct client *client;
    struct subscriber *subscriber; /* NULL if it is not subscribed */
    bool is_stalled;
};

struct subscriber {
    struct connection *connection; /* NULL for FOLLOW, and once it has ended */
    struct cancel token;
    struct co *coroutine;
};

static int subscriber_count;
static struct subscriber *follower;
static char heard[MAX_HEARD][TEXT_BYTES];
static uint64_t heard_count;

static void *allocate(size_t bytes)
{
    void *memory = calloc(1, bytes);

    if (!memory)
        node_fatal("out of memory for a subscriber");
    return memory;
}

static void end_subscription(struct connection *connection)
{
    struct subscriber *subscriber = connection->subscriber;

    if (!subscriber)
        return;
    connection->subscriber = NULL;
    subscriber->connection = NULL;
    cancel_fire(&subscriber->token, CANCELLED);
}

static void drop_connection(void *connection)
{
    end_subscription(connection);
    free(connection);
}

static struct connection *connection_of(struct client *client)
{
    if (!client->profile.kept) {
        struct connection *connection = allocate(sizeof *connection);

        connection->client = client;
        client->profile.kept = connection;
        client->profile.drop = drop_connection;
    }
    return client->profile.kept;
}

static bool is_subscribed(const struct client *client)
{
    const struct connection *connection = client->profile.kept;

    return connection && connection->subscriber;
}

/* Writes the first two of a notification's three items. */
static void put_heading(struct buf *out, const struct client *client,
                        const char *kind)
{
    put_bytes(out,
              bytes_text(client->profile.protocol == 3 ? ">3\r\n" : "*3\r\n"));
    resp_text(out, kind);
    resp_text(out, CHANNEL);
}

/* OK, or why the running send has to stop. */
static int send_outcome(struct subscriber *subscriber)
{
    if (cancel_reason(co_token()))
        cancel_fire(&subscriber->token, cancel_reason(co_token()));
    return cancel_reason(&subscriber->token);
}

static int await_write(struct subscriber *subscriber, struct bytes rest)
{
    bool is_partly_sent = false;

    while (send_outcome(subscriber) == OK) {
        struct client *client = subscriber->connection->client;
        long taken = 0;

        if (!subscriber->connection->is_stalled && list_empty(&client->runs))
            taken = node_client_write(client->id, rest);
        if (taken == (long)rest.len) {
            if (is_partly_sent)
                node_client_read(client->id, true);
            return OK;
        }
        if (taken > 0) {
            rest = bytes_after(rest, (size_t)taken);
            is_partly_sent = true;
            node_client_read(client->id, false);
        }
        await_sleep(RETRY_MS);
    }
    return send_outcome(subscriber);
}

static int await_send(struct subscriber *subscriber, const char *text)
{
    if (co_self() != subscriber->coroutine)
        node_fatal("only the coroutine that runs a subscriber's await_feed may "
                   "send to it (discovery_feed.h)");
    int outcome = send_outcome(subscriber);

    if (outcome != OK)
        return outcome;
    if (subscriber == follower) {
        snprintf(heard[heard_count++ % MAX_HEARD], TEXT_BYTES, "%s", text);
        return OK;
    }
    struct buf message = {0};

    put_heading(&message, subscriber->connection->client, "message");
    resp_text(&message, text);
    outcome = await_write(subscriber, buf_span(&message));
    buf_free(&message);
    return outcome;
}

int await_send_list(struct subscriber *subscriber,
                    const uint16_t ports[MAX_NODES])
{
    char text[TEXT_BYTES];
    int len = snprintf(text, sizeof text, "list");

    for (int node = 0; node < MAX_NODES; node++)
        if (ports[node])
            len += snprintf(text + len, sizeof text - (size_t)len, " %d:%d",
                            node, ports[node]);
    return await_send(subscriber, text);
}

int await_send_change(struct subscriber *subscriber, int node, uint16_t port)
{
    char text[TEXT_BYTES];

    if (port)
        snprintf(text, sizeof text, "up %d:%d", node, port);
    else
        snprintf(text, sizeof text, "down %d", node);
    return await_send(subscriber, text);
}

static void run_subscription(void *arg)
{
    struct subscriber *subscriber = arg;
    struct cancel *former = co_use(&subscriber->token);

    subscriber->coroutine = co_self();
    await_feed(subscriber);
    co_use(former);
    if (subscriber->connection) {
        uint64_t id = subscriber->connection->client->id;

        LOG("feed", "await_feed has returned, so its client is disconnected");
        end_subscription(subscriber->connection);
        node_client_close(id);
        client_on_closed(id);
    }
    if (subscriber == follower)
        follower = NULL;
    cancel_fire(&subscriber->token, CANCELLED);
    cancel_release(&subscriber->token);
    free(subscriber);
    subscriber_count--;
}

/* Starts a subscription unless *slot has one. False: the reply is an error. */
static bool start_subscription(struct subscriber **slot, struct buf *reply)
{
    if (*slot)
        return true;
    if (subscriber_count == FEED_MAX_SUBSCRIBERS) {
        resp_error(reply, "ERR this node already has %d subscribers",
                   FEED_MAX_SUBSCRIBERS);
        return false;
    }
    *slot = allocate(sizeof **slot);
    subscriber_count++;
    cancel_init(&(*slot)->token, NULL);
    co_spawn("subscription", run_subscription, *slot);
    return true;
}

static bool check_channel(struct client_request *request)
{
    if (request->argc == 1 ||
        bytes_equal(request->argv[1], bytes_text(CHANNEL)))
        return true;
    resp_error(request->reply, "ERR the only channel is '" CHANNEL "'");
    return false;
}

static void subscribe(struct client_request *request)
{
    struct connection *connection = connection_of(request->client);

    if (!check_channel(request) ||
        !start_subscription(&connection->subscriber, request->reply))
        return;
    connection->subscriber->connection = connection;
    put_heading(request->reply, request->client, "subscribe");
    resp_int(request->reply, 1);
}

static void unsubscribe(struct client_request *request)
{
    if (!check_channel(request))
        return;
    end_subscription(connection_of(request->client));
    put_heading(request->reply, request->client, "unsubscribe");
    resp_int(request->reply, 0);
}

static void count_subscribers(struct client_request *request)
{
    resp_int(request->reply, subscriber_count);
}

static void stall(struct client_request *request)
{
    connection_of(request->client)->is_stalled = !word_is(request->argv[1],
                                                          "0");
    resp_simple(request->reply, "OK");
}

static void follow(struct client_request *request)
{
    if (start_subscription(&follower, request->reply))
        resp_simple(request->reply, "OK");
}

static void list_heard(struct client_request *request)
{
    uint64_t first = heard_count > MAX_HEARD ? heard_count - MAX_HEARD : 0;

    resp_array(request->reply, (int)(heard_count - first));
    for (uint64_t i = first; i < heard_count; i++)
        resp_text(request->reply, heard[i % MAX_HEARD]);
}

void conclave_subscribers_start(void)
{
    conclave_is_subscribed = is_subscribed;
    client_command("SUBSCRIBE", 2, 2, subscribe);
    client_command("UNSUBSCRIBE", 1, 2, unsubscribe);
    client_command("SUBSCRIBERS", 1, 1, count_subscribers);
    client_command("STALL", 2, 2, stall);
    client_command("FOLLOW", 1, 1, follow);
    client_command("HEARD", 1, 1, list_heard);
}
