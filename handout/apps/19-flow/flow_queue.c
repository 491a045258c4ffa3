/*
 * flow_queue.c - the node's numbered queues, and the calls of the lab's
 * functions.
 */
#include "co.h"
#include "conclave_flow.h"
#include "named_message.h"

#define PLAIN_CALL_MS 10000

/* A send or a receive that has not returned. */
struct call {
    struct list link; /* in `calls` */
    struct queue *queue;
    uint32_t number;
    struct cancel token;
    struct cancel_watch watch;
};

static const struct bytes no_item;
static struct queue queues[QUEUE_COUNT];
static struct list calls;
static uint32_t call_count;
static uint16_t plain_method;

struct queue *conclave_queue(uint64_t number)
{
    return &queues[number % QUEUE_COUNT];
}

static size_t number_of(const struct queue *queue)
{
    return (size_t)(queue - queues);
}

void conclave_queue_set_kind(struct queue *queue, enum queue_kind kind)
{
    queue->kind = kind;
    cond_broadcast(&queue->changed);
}

void flow_accepted(struct flow *flow, uint32_t label)
{
    if (!flow)
        node_fatal("flow_accepted got NULL; pass it the new end");
    for (uint64_t i = 0; i < QUEUE_COUNT; i++) {
        struct queue *queue = conclave_queue(label + i);

        if (queue->kind == QUEUE_UNUSED) {
            conclave_journal_add(JOURNAL_ACCEPT, number_of(queue), label, OK,
                                 no_item);
            queue->flow = flow;
            queue->label = label;
            conclave_queue_set_kind(queue, QUEUE_FLOW);
            return;
        }
    }
    conclave_journal_add(JOURNAL_ACCEPT, QUEUE_COUNT, label, OK, no_item);
}

/* ---- For comparison: a plain call per item, without flow control ---- */

static int await_plain_send(struct queue *queue, struct bytes item)
{
    struct buf body = {0}, reply = {0};

    put_u8(&body, (uint8_t)number_of(queue));
    put_span(&body, item);
    struct rpc_call call = {.peer = queue->peer,
                            .method = plain_method,
                            .body = buf_span(&body),
                            .timeout_ms = PLAIN_CALL_MS};
    int outcome = await_rpc_call(&call, &reply);

    buf_free(&body);
    buf_free(&reply);
    return outcome;
}

/* Only counts the item, so that a demo can run for long. */
static int await_serve_plain(void *arg, const struct rpc_request *request,
                             struct buf *reply)
{
    struct wire_in in = wire_in(request->body);
    struct queue *queue = conclave_queue(get_u8(&in));

    if (queue->kind == QUEUE_UNUSED) {
        queue->peer = request->from;
        queue->kind = QUEUE_PLAIN;
    }
    if (queue->kind != QUEUE_PLAIN)
        return RPC_FAILED;
    queue->stored++;
    cond_broadcast(&queue->changed);
    return OK;
}

static int await_plain_receive(struct queue *queue)
{
    int outcome = OK;

    while (outcome == OK && queue->receives.done == queue->stored)
        outcome = await_cond(&queue->changed);
    return outcome;
}

/* ---- Recorded calls ---- */

static void note_fired(void *arg)
{
    struct call *call = arg;

    conclave_journal_add(JOURNAL_FIRE, number_of(call->queue), call->number,
                         cancel_reason(&call->token), no_item);
}

static void begin_call(struct call *call, struct queue *queue,
                       enum journal_kind kind, struct bytes item)
{
    call->queue = queue;
    call->number = ++call_count;
    conclave_journal_add(kind, number_of(queue), call->number, OK, item);
    list_add(&calls, &call->link);
    cancel_open(&call->token);
    cancel_watch(&call->token, &call->watch, note_fired, call);
}

static void end_call(struct call *call, struct queue_side *side, int outcome,
                     struct bytes item)
{
    cancel_unwatch(&call->watch);
    cancel_close(&call->token);
    list_remove(&call->link);
    conclave_journal_add(JOURNAL_RETURN, number_of(call->queue), call->number,
                         outcome, item);
    side->done += outcome == OK;
    side->outcome = outcome;
}

int await_conclave_send(struct queue *queue, struct bytes item)
{
    struct call call;
    int outcome;

    begin_call(&call, queue, JOURNAL_SEND, item);
    if (queue->kind == QUEUE_CHAN)
        outcome = await_chan_send(queue->chan, item);
    else if (queue->kind == QUEUE_FLOW)
        outcome = await_flow_send(queue->flow, item);
    else
        outcome = await_plain_send(queue, item);
    end_call(&call, &queue->sends, outcome, no_item);
    return outcome;
}

int await_conclave_receive(struct queue *queue, struct buf *item)
{
    size_t before = item->len;
    struct call call;
    int outcome;

    begin_call(&call, queue, JOURNAL_RECEIVE, no_item);
    if (queue->kind == QUEUE_CHAN)
        outcome = await_chan_receive(queue->chan, item);
    else if (queue->kind == QUEUE_FLOW)
        outcome = await_flow_receive(queue->flow, item);
    else
        outcome = await_plain_receive(queue);
    end_call(&call, &queue->receives, outcome,
             bytes_after(buf_span(item), item->len < before ? 0 : before));
    return outcome;
}

void conclave_close(struct queue *queue)
{
    conclave_journal_add(JOURNAL_CLOSE, number_of(queue), 0, OK, no_item);
    if (queue->kind == QUEUE_CHAN)
        chan_close(queue->chan);
    else if (queue->kind == QUEUE_FLOW)
        flow_close(queue->flow);
}

void conclave_cancel_call(uint64_t number)
{
    list_each(link, &calls) {
        struct call *call = list_entry(link, struct call, link);

        if (call->number == number)
            cancel_fire(&call->token, CANCELLED);
    }
}

void conclave_queues_start(void)
{
    list_init(&calls);
    for (size_t i = 0; i < QUEUE_COUNT; i++) {
        queues[i].peer = NO_NODE;
        queues[i].label = (uint32_t)i;
        cond_init(&queues[i].changed, "its queue");
    }
    plain_method = message_add("PlainItem", await_serve_plain);
    message_fields(plain_method, "queue:u8 item:span", "");
}
