/*
 * serve.c - Lab 1, part A: a table of requests.
 *
 * As many requests may be served at once as the table has places; one more is
 * refused there and then. A place keeps the memory of its buffers.
 */
#include <assert.h>

#include "cancel.h"
#include "co.h"
#include "link.h"
#include "retry.h"

#define MAX_SERVED 4096 /* requests at once */

struct place {
    struct list in_link;        /* of the stream that it came on */
    struct link *link;          /* that stream; NULL: nobody waits */
    struct rpc_request request; /* what is asked */
    uint64_t call_id;           /* for the reply */
    struct buf body;            /* of the request */
    struct buf reply;           /* what the handler has put there */
    struct cancel token;        /* under which it works */
    struct place *next_free;    /* if it is */
};

static struct place places[MAX_SERVED];
static int used_once;           /* places that were ever taken */
static struct place *free_list; /* of those, the ones that are free */

static uint16_t numbers[RPC_MAX_METHODS];
static rpc_handler await_handlers[RPC_MAX_METHODS];
static void *args[RPC_MAX_METHODS];
static int method_count;

void rpc_handle(uint16_t number, rpc_handler await_handler, void *arg)
{
    assert(method_count < RPC_MAX_METHODS);
    numbers[method_count] = number;
    args[method_count] = arg;
    await_handlers[method_count++] = await_handler;
}

int await_rpc_handler(const struct rpc_request *request, struct buf *reply)
{
    int i = method_count;

    while (--i >= 0)
        if (numbers[i] == request->method)
            return await_handlers[i](args[i], request, reply);
    put_bytes(reply, bytes_text("unknown method"));
    return RPC_NO_METHOD;
}

static void answer(struct link *link, uint16_t method, uint64_t call_id,
                   int outcome, struct bytes body)
{
    size_t most = outcome == OK ? RPC_MAX_BODY_BYTES : RPC_MAX_ERROR_BYTES;

    if (outcome == OK && body.len > most) {
        outcome = RPC_FAILED;
        body = bytes_text("reply too large");
    }
    if (body.len > most)
        for (body.len = most; (body.data[body.len] & 0xC0) == 0x80;)
            body.len--;
    struct buf *out = link_begin(FRAME_REPLY, method, call_id, 4 + body.len);
    put_u32(out, (uint32_t)outcome);
    put_bytes(out, body);
    link_send(link);
}

static void serve(void *arg)
{
    struct place *place = arg;
    int outcome = await_serve(&place->request, &place->reply);

    if (place->link)
        answer(place->link, place->request.method, place->call_id, outcome,
               buf_span(&place->reply));
    list_remove(&place->in_link);
    cancel_fire(&place->token, RPC_CANCELLED);
    cancel_release(&place->token);
    if (place->body.cap + place->reply.cap > 65536) {
        buf_free(&place->body);
        buf_free(&place->reply);
    }
    place->next_free = free_list;
    free_list = place;
}

void serve_on_request(struct link *link, const struct frame *frame)
{
    struct wire_in in = wire_in(frame->payload);
    uint64_t budget_us = (uint64_t)get_u32(&in) * 1000;
    struct rpc_request request = {.from = link->peer, .method = frame->method};

    request.client = get_u64(&in);
    request.sequence = get_u64(&in);
    request.deadline_us = node_now_us() + budget_us;
    if (in.bad)
        return;

    struct place *place = free_list;
    if (place)
        free_list = place->next_free;
    else if (used_once < MAX_SERVED)
        place = &places[used_once++];
    if (!place) {
        answer(link, frame->method, frame->call_id, RPC_REFUSED,
               bytes_text("this node serves as many requests as it can"));
        return;
    }
    buf_clear(&place->body);
    buf_clear(&place->reply);
    put_bytes(&place->body, get_rest(&in));
    place->request = request;
    place->request.body = buf_span(&place->body);
    place->call_id = frame->call_id;
    place->link = link;
    list_add(&link->servings, &place->in_link);
    cancel_init(&place->token, NULL);
    cancel_at(&place->token, request.deadline_us);
    co_spawn_under(&place->token, "request", serve, place);
}

static void drop(struct place *place)
{
    place->link = NULL;
    list_remove(&place->in_link);
    cancel_fire(&place->token, RPC_CANCELLED);
}

void serve_on_cancel(struct link *link, const struct frame *frame)
{
    list_each(at, &link->servings) {
        struct place *place = list_entry(at, struct place, in_link);

        if (place->call_id == frame->call_id) {
            drop(place);
            return;
        }
    }
}

void serve_on_link_end(struct link *link)
{
    list_each(at, &link->servings)
        drop(list_entry(at, struct place, in_link));
}
