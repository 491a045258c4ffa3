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
#include "client.h"
#include "frame.h"
#include "node.h"
#include "rpc_app.h"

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

/* What frame_next has done with the chunks of one command, in bytes. */
struct tally {
    size_t given;    /* in the chunks so far */
    size_t returned; /* in the frames so far */
    size_t left;     /* of the latest frame, that are still in the chunk */
};

/* Calls frame_next, and stops before a wrong length is used to read memory. */
static int checked_next(struct frame_reader *reader, struct bytes *chunk,
                        struct frame *frame, struct tally *tally)
{
    size_t before = chunk->len;
    int result = frame_next(reader, chunk, frame);
    size_t rest = tally->given - tally->returned;
    bool is_invented = result > 0 &&
                       (rest < FRAME_HEADER_BYTES ||
                        frame->payload.len > rest - FRAME_HEADER_BYTES);

    if (tally->left > 0 && is_invented)
        node_fatal("frame_next must remove a whole frame from *in, but it left "
                   "%zu bytes of one, and then read them as the next frame",
                   tally->left);
    if (is_invented)
        node_fatal(
            "frame_next must return only whole frames, but it returned a "
            "payload of %zu bytes when %zu bytes had arrived, including the "
            "header",
            frame->payload.len, rest);
    if (result <= 0)
        return result;
    if (chunk->len > before)
        node_fatal("frame_next must shrink *in by the bytes that it used, but "
                   "it took %zu of %zu bytes",
                   before - chunk->len, before);
    tally->returned += FRAME_HEADER_BYTES + frame->payload.len;
    rest = tally->given - tally->returned;
    tally->left = chunk->len > rest ? chunk->len - rest : 0;
    return result;
}

static void await_read_command(struct client_request *request)
{
    struct frame_reader state = {0};
    struct tally tally = {0};
    struct buf items = {0};
    int count = 0;
    int result = 0;

    for (int i = 1; i < request->argc && result == 0; i++) {
        struct bytes chunk = request->argv[i];
        struct frame frame = {0};

        tally.given += chunk.len;
        while (result >= 0 &&
               (result = checked_next(&state, &chunk, &frame, &tally))) {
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
