/*
 * flow_app.c - the clients' commands. A node has the queues 0 to 31.
 *
 *     CHAN queue capacity      makes the queue a channel
 *     OPEN queue peer window [label]
 *                              makes it a flow. The label defaults to the queue.
 *                              The peer's end gets the first unused queue from
 *                              label % 32 on.
 *     PLAIN queue peer         for comparison: sends each item in a plain call,
 *                              to the peer's queue of that number
 *     SEND queue item          These two give up after two seconds.
 *     RECEIVE queue [text]     The item is appended to the text.
 *     CLOSE queue
 *     PRODUCE queue count [option value]...
 *     CONSUME queue count [option value]...
 *     HALT                     cancels all producers and consumers
 *     BATCH queue action...    starts a coroutine for each action, all at once:
 *                              `send`, `receive`, `close`, or the number of a
 *                              call to cancel. `yield` lets those so far run.
 *     QUEUES                   each queue's number, kind, peer and label, and the
 *                              count and last result of its sends and receives
 *     REACHABLE                the peers to which a stream is up
 *
 * A producer or consumer runs in the background, as soon as its queue exists and
 * the one before it on that flow has ended. It stops at an error. Its options are:
 *
 *     after MS      waits before the first item
 *     pause MS      waits between two bursts
 *     burst N       items in a burst; by default 1
 *     timeout MS    gives a call a random deadline up to this, and then retries
 *     bytes N       the size of a producer's items; by default it varies
 *     close MS      a producer closes so long after its last send
 */
#include "app.h"
#include "client.h"
#include "co.h"
#include "conclave_flow.h"
#include "rpc.h"

#define COMMAND_MS 2000

/* After false, the error reply is written. */
static bool get_number(struct client_request *request, int at, const char *what,
                       uint64_t least, uint64_t most, uint64_t *number)
{
    if (at < request->argc && word_to_uint(request->argv[at], number) == OK &&
        *number >= least && *number <= most)
        return true;
    resp_error(request->reply, "ERR %s must be a number from %llu to %llu",
               what, (unsigned long long)least, (unsigned long long)most);
    return false;
}

static struct queue *get_queue(struct client_request *request)
{
    uint64_t number;

    if (!get_number(request, 1, "the queue", 0, QUEUE_COUNT - 1, &number))
        return NULL;
    return conclave_queue(number);
}

static struct queue *get_unused_queue(struct client_request *request)
{
    struct queue *queue = get_queue(request);

    if (!queue || queue->kind == QUEUE_UNUSED)
        return queue;
    resp_error(request->reply, "ERR that queue exists; choose another number");
    return NULL;
}

/* Returns a queue that exists, and on which no job sends, or none receives. */
static struct queue *get_free_queue(struct client_request *request, bool sends)
{
    struct queue *queue = get_queue(request);

    if (!queue)
        return NULL;
    if (queue->kind == QUEUE_UNUSED)
        resp_error(request->reply, "ERR this node has no such queue; create it "
                                   "with CHAN, OPEN or PLAIN");
    else if (sends ? queue->sends.is_busy : queue->receives.is_busy)
        resp_error(request->reply, "ERR this flow has a %s; HALT stops it",
                   sends ? "producer" : "consumer");
    else
        return queue;
    return NULL;
}

static bool get_peer(struct client_request *request, int *peer)
{
    uint64_t id;

    if (!get_number(request, 2, "the peer", 0, MAX_NODES - 1, &id))
        return false;
    *peer = (int)id;
    if (*peer != node_id() && config_find(node_config(), *peer))
        return true;
    resp_error(request->reply,
               "ERR the peer must be another node of the cluster");
    return false;
}

static const char *name_of(int outcome)
{
    return outcome == CLOSED ? "CLOSED" : outcome_name(outcome);
}

/* ---- Creating queues ---- */

static void run_chan(struct client_request *request)
{
    struct queue *queue = get_unused_queue(request);
    uint64_t capacity;

    if (!queue || !get_number(request, 2, "the capacity", 1, CHAN_MAX_CAPACITY,
                              &capacity))
        return;
    queue->chan = chan_new(capacity);
    if (!queue->chan) {
        resp_error(request->reply, "ERR chan_new returned NULL");
        return;
    }
    conclave_queue_set_kind(queue, QUEUE_CHAN);
    resp_simple(request->reply, "OK");
}

static void run_open(struct client_request *request)
{
    struct queue *queue = get_unused_queue(request);
    uint64_t window, label;
    int peer;

    if (!queue || !get_peer(request, &peer) ||
        !get_number(request, 3, "the window", 1, FLOW_MAX_WINDOW, &window) ||
        !get_number(request, request->argc > 4 ? 4 : 1, "the label", 0,
                    UINT32_MAX, &label))
        return;
    queue->flow = flow_open(peer, (uint32_t)label, (uint32_t)window);
    if (!queue->flow) {
        resp_error(request->reply, "ERR flow_open returned NULL");
        return;
    }
    queue->peer = peer;
    queue->label = (uint32_t)label;
    conclave_queue_set_kind(queue, QUEUE_FLOW);
    resp_simple(request->reply, "OK");
}

static void run_plain(struct client_request *request)
{
    struct queue *queue = get_unused_queue(request);
    int peer;

    if (!queue || !get_peer(request, &peer))
        return;
    queue->peer = peer;
    conclave_queue_set_kind(queue, QUEUE_PLAIN);
    resp_simple(request->reply, "OK");
}

/* ---- Single calls ---- */

static void await_run_call(struct client_request *request)
{
    bool sends = word_is(request->argv[0], "SEND");
    struct queue *queue = get_free_queue(request, sends);
    struct buf item = {0};
    struct cancel limit;

    if (!queue)
        return;
    if (request->argc > 2 && request->argv[2].len > CHAN_MAX_ITEM_BYTES) {
        resp_error(request->reply, "ERR an item has at most %d bytes",
                   CHAN_MAX_ITEM_BYTES);
        return;
    }
    struct queue_side *side = sends ? &queue->sends : &queue->receives;

    if (request->argc > 2)
        put_bytes(&item, request->argv[2]);
    side->is_busy = queue->kind == QUEUE_FLOW;
    cancel_open(&limit);
    cancel_after(&limit, COMMAND_MS);
    int outcome = sends ? await_conclave_send(queue, buf_span(&item))
                        : await_conclave_receive(queue, &item);

    cancel_close(&limit);
    side->is_busy = false;
    cond_broadcast(&queue->changed);
    if (outcome != OK)
        resp_error(request->reply, "%s", name_of(outcome));
    else if (sends)
        resp_simple(request->reply, "OK");
    else
        resp_bulk(request->reply, buf_span(&item));
    buf_free(&item);
}

static void run_close(struct client_request *request)
{
    struct queue *queue = get_free_queue(request, true);

    if (!queue)
        return;
    if (queue->kind == QUEUE_PLAIN) {
        resp_error(request->reply, "ERR plain calls cannot be closed");
        return;
    }
    conclave_close(queue);
    resp_simple(request->reply, "OK");
}

/* ---- Jobs ---- */

static bool get_option(struct client_request *request, int at, struct job *job)
{
    const struct {
        const char *name;
        uint64_t *value;
        uint64_t least, most;
        bool applies;
    } options[] = {
        {"after", &job->after_ms, 0, UINT32_MAX, true},
        {"pause", &job->pause_ms, 0, UINT32_MAX, true},
        {"burst", &job->burst, 1, UINT32_MAX, true},
        {"timeout", &job->timeout_ms, 0, UINT32_MAX, true},
        {"bytes", &job->bytes, 0, CHAN_MAX_ITEM_BYTES, job->is_producer},
        {"close", &job->close_ms, 0, UINT32_MAX, job->is_producer},
    };

    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (options[i].applies && word_is(request->argv[at], options[i].name))
            return get_number(request, at + 1, options[i].name,
                              options[i].least, options[i].most,
                              options[i].value);
    resp_error(request->reply, "ERR the options are after, pause, burst and "
                               "timeout, and for a producer bytes and close");
    return false;
}

static void run_job(struct client_request *request)
{
    struct job job = conclave_job(get_queue(request),
                                  word_is(request->argv[0], "PRODUCE"), 0);

    if (!job.queue ||
        !get_number(request, 2, "the count", 0, MAX_JOB_ITEMS, &job.count))
        return;
    for (int at = 3; at < request->argc; at += 2)
        if (!get_option(request, at, &job))
            return;
    conclave_job_spawn(job);
    resp_simple(request->reply, "OK");
}

static void run_halt(struct client_request *request)
{
    conclave_jobs_halt();
    resp_simple(request->reply, "OK");
}

static void cancel_call(void *number)
{
    conclave_cancel_call((uintptr_t)number);
}

static bool await_start_action(struct queue *queue, struct bytes action)
{
    struct job job = conclave_job(queue, !word_is(action, "receive"), 1);
    uint64_t number;

    job.bytes = NAMED_ITEM_BYTES;
    if (word_is(action, "close"))
        job.count = job.close_ms = 0;
    if (word_is(action, "send") || word_is(action, "receive") ||
        word_is(action, "close"))
        conclave_job_spawn(job);
    else if (word_is(action, "yield"))
        await_yield();
    else if (word_to_uint(action, &number) == OK)
        co_spawn("cancel", cancel_call, (void *)(uintptr_t)number);
    else
        return false;
    return true;
}

static void await_run_batch(struct client_request *request)
{
    struct queue *queue = get_queue(request);

    if (!queue)
        return;
    for (int at = 2; at < request->argc; at++) {
        if (!await_start_action(queue, request->argv[at])) {
            resp_error(request->reply, "ERR an action is send, receive, close, "
                                       "yield or the number of a call");
            return;
        }
    }
    resp_simple(request->reply, "OK");
}

static void list_queues(struct client_request *request)
{
    static const char *const kinds[] = {"", "chan", "flow", "plain"};
    struct buf rows = {0};
    size_t count = 0;

    for (int number = 0; number < QUEUE_COUNT; number++) {
        const struct queue *queue = conclave_queue(number);

        if (queue->kind == QUEUE_UNUSED)
            continue;
        count++;
        resp_array(&rows, 8);
        resp_int(&rows, number);
        resp_text(&rows, kinds[queue->kind]);
        resp_int(&rows, queue->peer);
        resp_int(&rows, queue->label);
        resp_int(&rows, (int64_t)queue->sends.done);
        resp_text(&rows, name_of(queue->sends.outcome));
        resp_int(&rows, (int64_t)queue->receives.done);
        resp_text(&rows, name_of(queue->receives.outcome));
    }
    resp_array(request->reply, count);
    put_bytes(request->reply, buf_span(&rows));
    buf_free(&rows);
}

static void list_reachable(struct client_request *request)
{
    const struct config *config = node_config();
    int peers[MAX_NODES];
    size_t count = 0;

    for (int i = 0; i < config->node_count; i++) {
        int id = config->nodes[i].id;

        if (id != node_id() && rpc_is_up(id))
            peers[count++] = id;
    }
    resp_array(request->reply, count);
    for (size_t i = 0; i < count; i++)
        resp_int(request->reply, peers[i]);
}

void app_start(void)
{
    client_command("CHAN", 3, 3, run_chan);
    client_command("OPEN", 4, 5, run_open);
    client_command("PLAIN", 3, 3, run_plain);
    client_command("SEND", 3, 3, await_run_call);
    client_command("RECEIVE", 2, 3, await_run_call);
    client_command("CLOSE", 2, 2, run_close);
    client_command("PRODUCE", 3, 0, run_job);
    client_command("CONSUME", 3, 0, run_job);
    client_command("HALT", 1, 1, run_halt);
    client_command("BATCH", 3, 0, await_run_batch);
    client_command("QUEUES", 1, 1, list_queues);
    client_command("REACHABLE", 1, 1, list_reachable);
    conclave_journal_start();
    conclave_queues_start();
    conclave_jobs_start();
    flow_start();
    rpc_start();
}

struct app_status app_status(void)
{
    bool has_sent = false, has_taken = false;

    for (int number = 0; number < QUEUE_COUNT; number++) {
        has_sent |= conclave_queue(number)->sends.done > 0;
        has_taken |= conclave_queue(number)->receives.done > 0;
    }
    const char *role = has_sent ? "producer" : "consumer";

    return (struct app_status){.role = has_sent == has_taken ? "peer" : role,
                               .leader = node_id()};
}

void await_app_drain(void)
{
}
