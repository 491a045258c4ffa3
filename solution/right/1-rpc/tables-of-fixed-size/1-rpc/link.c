/*
 * link.c - Lab 1, part A: a table of streams.
 *
 * Nothing is allocated for a stream but what its frames need. A place in the
 * table is free when its stream is 0; the first one is this node itself.
 */
#include "link.h"

#define MAX_LINKS \
    512 /* streams at once; a peer's that finds no place is closed */

static struct link table[MAX_LINKS];
static int own_link[MAX_NODES]; /* the place of the stream dialled to a peer */
static struct buf frame_bytes;  /* of the frame that was begun */

static struct link *place_of(uint64_t stream)
{
    for (int i = 1; i < MAX_LINKS; i++)
        if (table[i].stream == stream)
            return &table[i];
    return NULL;
}

static struct link *take_place(uint64_t stream, int peer, bool is_dialled)
{
    struct link *link = place_of(0);

    if (!link)
        return NULL;
    *link = (struct link){.stream = stream,
                          .peer = peer,
                          .is_dialled = is_dialled,
                          .is_up = !is_dialled};
    list_init(&link->all);
    list_init(&link->calls);
    list_init(&link->servings);
    return link;
}

static void dial(int peer)
{
    struct link *link = take_place(stream_open(peer), peer, true);

    if (!link)
        node_fatal("more than %d streams are open", MAX_LINKS);
    own_link[peer] = (int)(link - table);
}

static void give_back(struct link *link)
{
    int peer = link->is_dialled ? link->peer : NO_NODE;

    link->is_up = false;
    call_on_link_end(link);
    serve_on_link_end(link);
    frame_reader_free(&link->reader);
    link->stream = 0;
    if (peer != NO_NODE)
        dial(peer);
}

static void deal_with(struct link *link, const struct frame *frame)
{
    static void (*const takers[])(struct link *, const struct frame *) = {
        [FRAME_REQUEST] = serve_on_request,
        [FRAME_REPLY] = call_on_reply,
        [FRAME_CANCEL] = serve_on_cancel,
        [FRAME_PONG] = call_on_pong,
    };

    if (frame->type != FRAME_PING) {
        takers[frame->type](link, frame);
        return;
    }
    link_begin(FRAME_PONG, 0, frame->call_id, 0);
    link_send(link);
}

void link_start(void)
{
    const struct config *config = node_config();

    table[0] = (struct link){.peer = node_id(), .is_up = true};
    list_init(&table[0].calls);
    list_init(&table[0].servings);
    for (int i = 0; i < config->node_count; i++)
        if (config->nodes[i].id != node_id())
            dial(config->nodes[i].id);
}

struct link *link_to(int peer)
{
    if (peer == node_id())
        return &table[0];
    if (peer < 0 || peer >= MAX_NODES || own_link[peer] == 0)
        return NULL;
    return table[own_link[peer]].is_up ? &table[own_link[peer]] : NULL;
}

struct buf *link_begin(enum frame_type type, uint16_t method, uint64_t call_id,
                       size_t payload_len)
{
    frame_bytes.len = 0;
    frame_put_header(&frame_bytes, type, method, call_id, payload_len);
    return &frame_bytes;
}

/* A frame to this node itself: it is dealt with at once. */
static void send_home(void)
{
    struct buf mine = frame_bytes;
    struct bytes bytes = buf_span(&mine);
    struct frame_reader reader = {0};
    struct frame frame;

    frame_bytes = (struct buf){0};
    if (frame_next(&reader, &bytes, &frame) == 1)
        deal_with(&table[0], &frame);
    frame_reader_free(&reader);
    buf_free(&mine);
}

int link_send(struct link *link)
{
    int sent = OK;

    if (link == &table[0])
        send_home();
    else
        sent = stream_write(link->stream, buf_span(&frame_bytes));
    return sent == OK ? OK : RPC_UNREACHABLE;
}

void link_close(struct link *link)
{
    stream_close(link->stream);
    give_back(link);
}

void rpc_stream_up(uint64_t stream, int peer, bool is_dialled)
{
    struct link *link = is_dialled ? place_of(stream)
                                   : take_place(stream, peer, false);

    if (link)
        link->is_up = true;
    else
        stream_close(stream);
}

void rpc_stream_bytes(uint64_t stream, struct bytes bytes)
{
    struct link *link = place_of(stream);
    struct frame frame;
    int got = 0;

    /* What a frame brings about may end its own stream. */
    while (link && link->stream == stream &&
           (got = frame_next(&link->reader, &bytes, &frame)) == 1)
        deal_with(link, &frame);
    if (got == BAD_BYTES)
        link_close(link);
}

void rpc_stream_down(uint64_t stream)
{
    struct link *link = place_of(stream);

    if (link)
        give_back(link);
}
