/*
 * rpc_frames.c - lab 1's node: calls the functions of frame.h directly, so that
 * they can be tested before the node can send or receive anything.
 *
 *     FRAME.HEADER type method call_id payload_len [prefix]
 *     FRAME.READ chunk [chunk ...]
 *
 * FRAME.HEADER returns the bytes that frame_put_header appends, after the
 * prefix that the buffer already held. FRAME.READ
 * passes the chunks to frame_next in order. It returns an array with one item
 * per frame, [type, method, call id, payload]. If frame_next fails, the last
 * item is the name of its outcome.
 */
#include "frame.h"
#include "node.h"
#include "rpc_app.h"

/* Stops a frame_next that returns frames forever. */
#define MAX_FRAMES_READ 256

static void await_header_command(struct client_request *request)
{
    uint64_t type, method, call_id, payload_len;
    struct buf header = {0};

    if (!app_number(request, 1, FRAME_PONG, &type) ||
        !app_number(request, 2, UINT16_MAX, &method) ||
        !app_number(request, 3, INT64_MAX, &call_id) ||
        !app_number(request, 4, FRAME_MAX_PAYLOAD, &payload_len))
        return;
    if (request->argc > 5)
        put_bytes(&header, request->argv[5]);
    frame_put_header(&header, (enum frame_type)type, (uint16_t)method, call_id,
                     (size_t)payload_len);
    resp_bulk(request->reply, buf_span(&header));
    buf_free(&header);
}

static void put_frame(struct buf *out, const struct frame *frame)
{
    resp_array(out, 4);
    resp_int(out, frame->type);
    resp_int(out, frame->method);
    resp_int(out, (int64_t)frame->call_id);
    resp_bulk(out, frame->payload);
}

static void await_read_command(struct client_request *request)
{
    struct frame_reader state = {0};
    struct buf items = {0};
    int count = 0;
    int result = 0;

    for (int i = 1; i < request->argc && result == 0; i++) {
        struct bytes chunk = request->argv[i];
        struct frame frame = {0};

        while (result >= 0 && (result = frame_next(&state, &chunk, &frame))) {
            if (result > 0 && count == MAX_FRAMES_READ)
                result = TOO_LARGE;
            if (result > 0)
                put_frame(&items, &frame);
            else
                resp_text(&items, outcome_name(result));
            count++;
        }
    }
    resp_array(request->reply, count);
    put_bytes(request->reply, buf_span(&items));
    buf_free(&items);
    frame_reader_free(&state);
}

void rpc_frames_start(void)
{
    client_command("FRAME.HEADER", 5, 6, await_header_command);
    client_command("FRAME.READ", 2, 0, await_read_command);
}
