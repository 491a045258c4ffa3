/*
 * client.c - clients' connections: requests in, executed in coroutines, replies
 * out in the order of the requests; see client.h.
 *
 *      bytes --> unparsed --take--> runs: [done][under way][done][under way]
 *                                    |
 *                    a reply leaves when all before it have left
 *
 * A run is one request, or several that a batch command executes at once: see
 * client_batch.h, which reads them. While a batch command is under way nothing
 * behind it is begun, so that a connection's commands take effect in order.
 *
 * What the host does not take of a reply waits here, and until the client has
 * read it nothing more of that client is begun. When too much waits at the front
 * of unparsed, the host reads no more of it: so the client itself has to wait.
 *
 * The invariants: a client's runs are in the order in which they came, and the
 * first of them is not done (else it would have left) or is_blocked; a client
 * that has gone is kept for as long as one of its runs is under way; a whole
 * request waits at the front of unparsed only while something forbids to take
 * it: a batch, replies that do not leave, or a limit of the client's own (then
 * the end of one of its commands, or its reading, helps), or the node's limit
 * (then it queues in stalled, and the end of any command helps).
 *
 * The commands that every node knows are in client_commands.c and
 * client_cluster.c.
 */
#include "client.h"

#include "client_batch.h"
#include "client_commands.h"
#include "client_open.h"
#include "client_table.h"
#include "co.h"
#include "event.h"
#include "node.h"

#define KEPT_BYTES 4096 /* of an empty buffer; a larger one is given back */

static struct list stalled;  /* held up by the node's limit */
static struct cond ended;    /* a command has ended */
static int running;          /* requests under way */
static size_t running_bytes; /* that they came as */
static int asleep; /* of those requests, in await_conclave_client_sleep */
static size_t asleep_bytes; /* that these came as */
static bool is_paused;      /* nothing new is begun for now */
static bool is_draining;    /* nothing new is begun ever */

void (*await_client_handover)(void);

/* A run whose reply has left. */
static void free_run(struct client *client, struct client_run *run)
{
    const struct client_batch *batch = run->batch;

    client->request_count -= run->count;
    if (batch->kept_runs == 1)
        client->input_bytes -= batch->input_bytes;
    client_run_free(run);
}

static void execute(void *run);

/* Counts what a run has left to execute. */
static void add_running(const struct client_run *run)
{
    running += run->count - run->answered;
    running_bytes += run->input_bytes;
}

/* Whether the node's limit forbids to take what waits as so many bytes. */
static bool is_full(size_t bytes)
{
    return is_paused || running - asleep >= MAX_CLIENT_RUNNING ||
           (bytes > SMALL_CLIENT_BYTES &&
            running_bytes - asleep_bytes >= MAX_CLIENT_RUNNING_BYTES);
}

/* The first run that is not yet begun; they are the last ones. The list's head
 * if there is none. */
static struct list *first_waiting(struct client *client)
{
    struct list *first = &client->runs;

    while (first->prev != &client->runs &&
           !list_entry(first->prev, struct client_run, link)->is_begun)
        first = first->prev;
    return first;
}

/* Begins the runs whose turn has come. */
static void begin_runs(struct client *client)
{
    struct list *at = first_waiting(client);

    for (; at != &client->runs && !client->batch; at = at->next) {
        struct client_run *run = list_entry(at, struct client_run, link);
        run->is_begun = true;
        if (run->is_done)
            continue; /* it is refused */
        if (run->command->batch_fn || run->command->is_ordered)
            client->batch = run;
        co_spawn(run->command->name, execute, run);
    }
}

/* Begins the rest of a batch command when its answers so far have left. */
static void go_on_with_batch(struct client *client)
{
    struct client_run *run = client->batch;

    if (!run || !run->is_resting || run->reply.len > 0)
        return;
    run->is_resting = false;
    add_running(run);
    co_spawn(run->command->name, execute, run);
}

/* Takes on what was read. */
static void begin(struct client_batch *batch)
{
    struct client *client = batch->client;

    client->arrived_us = client->unparsed_us;
    client->input_bytes += batch->input_bytes;
    client->is_ending = client->is_ending || batch->is_last;
    for (int i = 0; i < batch->run_count; i++) {
        struct client_run *run = &batch->runs[i];
        client->request_count += run->count;
        client_count_requests(run->count);
        list_add(&client->runs, &run->link);
        if (run->is_done)
            client->reply_bytes += run->reply.len;
        else
            add_running(run);
        client->has_used_keys |= run->command && run->command->keys[0] > 0;
    }
    begin_runs(client);
}

/* How much the limits let a client begin now. */
static struct client_room room_of(const struct client *client)
{
    int of_client = MAX_CLIENT_PIPELINE - client->request_count;
    int of_node = MAX_CLIENT_RUNNING - (running - asleep);

    if (client->input_bytes >= MAX_CLIENT_INPUT_BYTES)
        return (struct client_room){0, 0};
    return (struct client_room){
        .requests = of_client < of_node ? of_client : of_node,
        .bytes = MAX_CLIENT_INPUT_BYTES - client->input_bytes,
    };
}

/* Begins what is whole at the front of in; is_stalled if that is forbidden.
 * Returns the number of bytes taken. */
static size_t take(struct client *client, struct bytes in)
{
    size_t used = 0;

    list_remove(&client->stall);
    client->is_stalled = false;
    while (!client->is_ending && used < in.len) {
        struct client_room room = room_of(client);
        size_t len;

        if (is_full(in.len - used))
            list_add(&stalled, &client->stall);
        client->is_stalled = !list_empty(&client->stall) ||
                             room.requests <= 0 || client->batch ||
                             client->is_blocked;
        if (client->is_stalled)
            break;
        struct client_batch *batch = client_batch_read(client, client->port,
                                                       bytes_after(in, used),
                                                       room, is_draining, &len);
        used += len;
        if (!batch)
            break; /* nothing is whole */
        begin(batch);
    }
    return used;
}

/* Sends what there is of a reply. False: the host has no room for all of it. */
static bool send_reply(struct client *client, struct client_run *run)
{
    struct bytes rest = bytes_after(buf_span(&run->reply), run->sent_bytes);
    long taken = (long)rest.len;

    if (!client->is_gone && rest.len > 0)
        taken = node_client_write(client->id, rest);
    client->is_blocked = taken >= 0 && (size_t)taken < rest.len;
    if (client->is_blocked) {
        run->sent_bytes += (size_t)taken;
        return false;
    }
    client->reply_bytes -= run->reply.len;
    run->sent_bytes = 0;
    buf_free(&run->reply);
    return true;
}

/* Sends the replies whose turn has come. */
static void send_replies(struct client *client)
{
    while (!list_empty(&client->runs)) {
        struct client_run *first = list_entry(client->runs.next,
                                              struct client_run, link);
        if (!(first->is_done || first->is_resting) ||
            !send_reply(client, first) || !first->is_done)
            return;
        free_run(client, first);
    }
}

/* Notes what a client holds, and reads on from it only if that is little. */
static void take_stock(struct client *client)
{
    size_t held = client->unparsed.cap + client->input_bytes +
                  client->reply_bytes + client->profile.kept_bytes +
                  (client->is_blocked ? MAX_CLIENT_QUEUE_BYTES : 0);
    bool is_unread = client->is_stalled &&
                     client->unparsed.len > MAX_CLIENT_WAITING_BYTES;

    client_holds(client, held);
    if (client->is_gone)
        return;
    if (is_unread != client->is_unread)
        node_client_read(client->id, !is_unread);
    client->is_unread = is_unread;
}

/* Gives the abandonable commands of a client that has left their deadline. */
static void abandon_runs(struct client *client)
{
    if (!client->has_ended && !client->is_gone)
        return;
    list_each(at, &client->runs) {
        struct client_run *run = list_entry(at, struct client_run, link);
        if (run->scope)
            cancel_after(run->scope, CLIENT_DEADLINE_MS);
        run->scope = NULL;
    }
}

/*
 * Does what can be done for a client now. It may be freed by this: nothing may
 * use it afterwards.
 */
static void go_on(struct client *client)
{
    abandon_runs(client);
    send_replies(client);
    while (client->is_stalled && !client->is_gone) {
        buf_drop(&client->unparsed, take(client, buf_span(&client->unparsed)));
        send_replies(client); /* some are refused without a coroutine */
        if (!list_empty(&client->stall) || !list_empty(&client->runs))
            break; /* its turn in stalled, or its next reply, comes first */
    }
    go_on_with_batch(client);
    if (client->unparsed.len == 0 && client->unparsed.cap > KEPT_BYTES)
        buf_free(&client->unparsed);
    take_stock(client);
    if (!list_empty(&client->runs))
        return;
    if (!client->is_gone &&
        (client->is_ending || (client->has_ended && !client->is_stalled))) {
        node_client_close(client->id);
        client_lose(client);
    }
    if (client->is_gone)
        client_free(client);
}

/* Closes the client that holds most, if all together hold too much. */
static void keep_limit(void)
{
    struct client *largest = client_too_large();

    if (!largest)
        return;
    node_client_close(largest->id);
    client_lose(largest);
    go_on(largest);
}

/* Takes from those that the node's limit has held up. */
static void go_on_with_stalled(void)
{
    while (!is_full(SIZE_MAX) && !list_empty(&stalled)) {
        struct list *first = stalled.next;
        list_remove(first);
        go_on(list_entry(first, struct client, stall));
    }
}

bool await_conclave_client_sleep(struct client *client, uint64_t delay_us)
{
    int requests = 0;
    size_t bytes = 0;

    /* The current run, and those that cannot begin before it ends. */
    list_each(at, &client->runs) {
        const struct client_run *run = list_entry(at, struct client_run, link);
        if (run == client->batch || (!run->is_begun && !run->is_done)) {
            requests += run->count - run->answered;
            bytes += run->input_bytes;
        }
    }
    asleep += requests;
    asleep_bytes += bytes;
    go_on_with_stalled();
    cond_broadcast(&ended);
    int outcome = await_sleep_us(delay_us);
    asleep -= requests;
    asleep_bytes -= bytes;
    return outcome == OK && !is_paused;
}

static void await_abandonable_run(struct client_run *run)
{
    struct cancel scope;

    cancel_open(&scope);
    run->scope = &scope;
    abandon_runs(run->batch->client);
    await_client_run(run);
    run->scope = NULL;
    cancel_close(&scope);
}

/* The coroutine of one run, or of a part of it. */
static void execute(void *arg)
{
    struct client_run *run = arg;
    struct client *client = run->batch->client;
    size_t before = run->reply.len;
    int requests = run->count - run->answered;

    if (run->command->is_abandonable)
        await_abandonable_run(run);
    else
        await_client_run(run);
    running -= requests;
    running_bytes -= run->input_bytes;
    client->reply_bytes += run->reply.len - before;
    run->is_resting = !run->is_done;
    if (run->is_done && client->batch == run) {
        client->batch = NULL;
        begin_runs(client);
    }
    go_on(client);
    keep_limit();
    go_on_with_stalled();
    cond_broadcast(&ended);
}

void client_on_bytes(uint64_t id, enum client_port port, const void *data,
                     size_t len)
{
    struct client *client = client_find(id);

    if (!client)
        client = client_open(id, port);
    client->profile.heard_us = node_upcall_us();
    if (!client->is_stalled)
        client->unparsed_us = client->profile.heard_us;
    if (client->is_ending)
        return; /* what follows a QUIT, or an error, is of no account */

    /* Most often nothing is left from before, and nothing is left after. */
    if (client->unparsed.len == 0) {
        size_t used = take(client, bytes_of(data, len));
        put_bytes(&client->unparsed,
                  bytes_of((const uint8_t *)data + used, len - used));
    } else {
        put_bytes(&client->unparsed, bytes_of(data, len));
        if (!client->is_stalled)
            buf_drop(&client->unparsed,
                     take(client, buf_span(&client->unparsed)));
    }
    go_on(client);
    keep_limit();
}

void client_on_writable(uint64_t id)
{
    struct client *client = client_find(id);

    if (client)
        go_on(client);
}

void client_on_ended(uint64_t id)
{
    struct client *client = client_find(id);

    if (!client)
        return;
    client->has_ended = true;
    go_on(client);
}

void client_on_closed(uint64_t id)
{
    struct client *client = client_find(id);

    if (!client)
        return;
    client_lose(client);
    go_on(client);
}

/* May free the client, which client_each allows. */
static void send_away(struct client *client, void *deposed_us)
{
    uint64_t idle_us = node_upcall_us() - client->profile.heard_us;

    if (client->port != PORT_RESP || client->profile.reads_replicas ||
        client->profile.began_us > *(uint64_t *)deposed_us)
        return;
    client->is_of_deposed = true;
    if (!client->has_used_keys || !list_empty(&client->runs) ||
        client->unparsed.len > 0 ||
        idle_us < 1000 * (uint64_t)node_config()->election_min_ms)
        return;
    client->is_ending = true;
    go_on(client);
}

void client_leader_deposed(uint64_t deposed_us)
{
    client_each(send_away, &deposed_us);
}

void client_start(void)
{
    client_open_start();
    list_init(&stalled);
    cond_init(&ended, "the end of a client's command");
    client_commands_start();
}

void await_client_pause(void)
{
    is_paused = true;
    while (running > asleep && await_cond(&ended) == OK)
        continue;
}

void client_go_on(void)
{
    is_paused = false;
    go_on_with_stalled();
}

void await_client_drain(void)
{
    struct cancel limit;

    if (await_client_handover)
        await_client_handover();
    is_draining = true;
    cancel_open(&limit);
    cancel_after(&limit, node_config()->drain_ms);
    while (running > 0 && await_cond(&ended) == OK)
        continue;
    cancel_close(&limit);
    if (running > 0)
        LOG("client", "%d commands did not end within drain_ms", running);
}
