/*
 * stream_bench.c - what messages would cost without calls around them.
 *
 * A streaming call is played here on the link that calls use: its messages have
 * no entry in the table of calls, no deadline, and no coroutine at the other end.
 * Each is echoed, or one in ack_every is acknowledged, as a flow of
 * AppendEntries could be.
 *
 *     STREAM peer in_flight messages ack_every -> microseconds in all
 *
 * The reference knows nothing of it. The linker (--wrap) puts two functions before
 * its own, which take such frames out.
 */
#include "stream_bench.h"

#include "client.h"
#include "co.h"
#include "event.h"
#include "link.h"
#include "word.h"

#define METHOD_MESSAGE 60
#define PAYLOAD_BYTES  84 /* a frame of 100 bytes, as those of BENCH */

/* The real ones, and what link.c calls instead. */
void __real_serve_on_request(struct link *link, const struct frame *frame);
void __real_call_on_reply(struct link *link, const struct frame *frame);
void __wrap_serve_on_request(struct link *link, const struct frame *frame);
void __wrap_call_on_reply(struct link *link, const struct frame *frame);

/* The stream that this node sends on. */
static struct {
    uint64_t messages; /* to send in all */
    uint64_t sent;     /* so far */
    uint64_t
        ack_every;     /* this is in the messages: one in so many is answered */
    struct event done; /* the last has been answered */
} streaming;

/* A frame whose call id is the number of the message. */
static void send_frame(struct link *link, enum frame_type type, uint64_t number,
                       size_t payload_len)
{
    static const uint8_t payload[PAYLOAD_BYTES];

    put_bytes(link_begin(type, METHOD_MESSAGE, number, payload_len),
              bytes_of(payload, payload_len));
    link_send(link);
}

static void send_messages(struct link *link, uint64_t count)
{
    for (; count > 0 && streaming.sent < streaming.messages; count--) {
        bool is_answered = ++streaming.sent % streaming.ack_every == 0;

        /* An odd number asks for an answer. */
        send_frame(link, FRAME_REQUEST, 2 * streaming.sent + is_answered,
                   PAYLOAD_BYTES);
    }
}

void __wrap_serve_on_request(struct link *link, const struct frame *frame)
{
    if (frame->method != METHOD_MESSAGE)
        __real_serve_on_request(link, frame);
    else if (frame->call_id % 2 == 1)
        send_frame(link, FRAME_REPLY, frame->call_id, frame->payload.len);
}

void __wrap_call_on_reply(struct link *link, const struct frame *frame)
{
    if (frame->method != METHOD_MESSAGE) {
        __real_call_on_reply(link, frame);
        return;
    }
    send_messages(link, streaming.ack_every);
    if (frame->call_id / 2 == streaming.messages)
        event_set(&streaming.done, 0);
}

static void await_stream(struct client_request *request)
{
    uint64_t values[4]; /* peer, in_flight, messages, ack_every */

    for (int i = 0; i < 4; i++) {
        if (word_to_uint(request->argv[i + 1], &values[i]) != OK ||
            values[i] == 0) {
            resp_error(request->reply,
                       "ERR usage: STREAM peer in_flight messages ack_every");
            return;
        }
    }
    while (!rpc_is_up((int)values[0]))
        await_sleep(1);

    uint64_t start_us = node_now_us();
    streaming.sent = 0;
    streaming.ack_every = values[3];
    streaming.messages = values[2] - values[2] % values[3]; /* the last is
                                                               answered */
    event_init(&streaming.done, "the end of a stream");
    send_messages(link_to((int)values[0]), values[1]);
    await_event(&streaming.done);
    resp_int(request->reply, (int64_t)(node_now_us() - start_us));
}

void stream_bench_start(void)
{
    client_command("STREAM", 5, 5, await_stream);
}
