/*
 * front_words.c - what clients say to lab 8's node, on any of its ports.
 *
 *     GET key     SET key value     APPEND key value     INCR key
 *     INCRBY key n
 *     SESSION                       -> a number that nobody else has
 *     REQ session sequence command  -> as the command; it is done once, however
 *                                      often it is asked with these numbers
 *
 * The group knows requests by a client and a number. Who says REQ has given both;
 * for all others this node has clients of its own, one for each command that is
 * under way.
 */
#include <stdlib.h>

#include "app.h"
#include "client.h"
#include "failover_app.h"
#include "list.h"
#include "node.h"
#include "resp.h"
#include "server.h"
#include "word.h"

#define MAX_COMMAND_BYTES (600u << 10) /* fits into one frame */

/* A client of this node's own. */
struct proxy {
    struct list link;  /* among those that wait for a command */
    uint64_t client;   /* its number */
    uint64_t sequence; /* of its latest request */
};

static struct list idle;

/* A number that nobody else draws, and that a client can write. */
static uint64_t new_client(void)
{
    return node_random() >> 1 | 1;
}

static struct proxy *take_proxy(void)
{
    struct proxy *proxy;

    if (list_empty(&idle)) {
        proxy = calloc(1, sizeof *proxy);
        if (!proxy)
            node_fatal("out of memory for one more command");
        proxy->client = new_client();
        return proxy;
    }
    proxy = list_entry(idle.next, struct proxy, link);
    list_remove(&proxy->link);
    return proxy;
}

/* Has the group execute a command's words, and replies. */
static void await_words(struct client_request *request, int first,
                        uint64_t client, uint64_t sequence)
{
    struct buf command = {0};
    int outcome = TOO_LARGE;

    await_app_begun();
    for (int i = first; i < request->argc; i++)
        put_span(&command, request->argv[i]);
    if (command.len <= MAX_COMMAND_BYTES)
        outcome = await_group_execute(client, sequence, buf_span(&command),
                                      request->reply);
    buf_free(&command);
    if (outcome == TOO_LARGE)
        resp_error(request->reply, "TOOLARGE a command has at most %u bytes",
                   MAX_COMMAND_BYTES);
    else if (outcome == RPC_FAILED)
        resp_error(request->reply,
                   "OLDSEQUENCE the session has executed a later request; this "
                   "request's reply is no longer stored");
    else if (outcome != OK)
        resp_error(request->reply, "LOST the group did not answer; this may "
                                   "yet take effect, or never");
}

static void await_command(struct client_request *request)
{
    struct proxy *proxy = take_proxy();

    await_words(request, 0, proxy->client, ++proxy->sequence);
    list_add(&idle, &proxy->link);
}

/* The commands, and how many words each has. */
static const struct {
    const char *name;
    int words;
    bool is_write;
} commands[] = {{"GET", 2, false},
                {"SET", 3, true},
                {"APPEND", 3, true},
                {"INCR", 2, true},
                {"INCRBY", 3, true}};

#define COMMAND_COUNT (sizeof commands / sizeof commands[0])

static void await_numbered(struct client_request *request)
{
    uint64_t client = 0;
    uint64_t sequence = 0;

    if (word_to_uint(request->argv[1], &client) != OK ||
        word_to_uint(request->argv[2], &sequence) != OK || sequence == 0) {
        resp_error(request->reply, "ERR REQ takes a session number and a "
                                   "sequence number (1, 2, 3, ...)");
        return;
    }
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        if (word_is(request->argv[3], commands[i].name) &&
            request->argc == 3 + commands[i].words) {
            await_words(request, 3, client, sequence);
            return;
        }
    }
    resp_error(request->reply, "ERR REQ does not take this command");
}

static void open_session(struct client_request *request)
{
    resp_int(request->reply, (int64_t)new_client());
}

void front_words_start(void)
{
    list_init(&idle);
    for (size_t i = 0; i < COMMAND_COUNT; i++)
        client_add(&(struct client_command){.name = commands[i].name,
                                            .min_argc = commands[i].words,
                                            .max_argc = commands[i].words,
                                            .keys = {1, 1, 1},
                                            .is_write = commands[i].is_write,
                                            .is_ordered = true,
                                            .fn = await_command});
    client_command("SESSION", 1, 1, open_session);
    client_add(&(struct client_command){.name = "REQ",
                                        .min_argc = 5,
                                        .max_argc = 6,
                                        .is_write = true,
                                        .is_ordered = true,
                                        .fn = await_numbered});
}
