/*
 * broadcast_trace.c - the latest sends, receipts and saved accounts, for the
 * demo's diagram. They are not in the journal, so they affect no test.
 *
 *     TRACE    when this node started, and its latest entries
 *
 * An entry is    | index:u32 | kind:u8 | sender:u8 | count:u32 | position:u32 |
 *                | time_us:u64 | data:span |
 *
 * `count` numbers the entries of one kind and sender, so a receipt has the count
 * of its send. `position` is the length of the journal at that moment.
 */
#include <string.h>

#include "broadcast_app.h"
#include "client.h"
#include "node.h"

#define KEPT_ENTRIES 256
#define KEPT_BYTES 160 /* of a message: enough for a vector clock and a text */
#define KINDS      (CONCLAVE_TRACE_RECEIVE - CONCLAVE_TRACE_SAVE + 1)

struct entry {
    uint64_t time_us;
    uint32_t count;
    uint32_t position;
    uint8_t kind;
    uint8_t sender;
    uint8_t len;
    uint8_t data[KEPT_BYTES];
};

static struct entry entries[KEPT_ENTRIES]; /* a ring */
static uint32_t entry_count;
static uint32_t counts[KINDS][MAX_NODES];
static int64_t started_us;

void conclave_trace(enum conclave_trace_kind kind, int sender,
                    struct bytes data)
{
    struct entry *entry = &entries[entry_count++ % KEPT_ENTRIES];

    entry->time_us = (uint64_t)node_wall_us();
    entry->count = ++counts[kind - CONCLAVE_TRACE_SAVE][sender];
    entry->position = (uint32_t)journal_length();
    entry->kind = (uint8_t)kind;
    entry->sender = (uint8_t)sender;
    entry->len = data.len < KEPT_BYTES ? (uint8_t)data.len : KEPT_BYTES;
    memcpy(entry->data, data.data, entry->len);
}

static void list_entries(struct client_request *request)
{
    struct buf out = {0};
    uint32_t first = entry_count > KEPT_ENTRIES ? entry_count - KEPT_ENTRIES
                                                : 0;

    for (uint32_t index = first; index < entry_count; index++) {
        const struct entry *entry = &entries[index % KEPT_ENTRIES];

        put_u32(&out, index);
        put_u8(&out, entry->kind);
        put_u8(&out, entry->sender);
        put_u32(&out, entry->count);
        put_u32(&out, entry->position);
        put_u64(&out, entry->time_us);
        put_span(&out, bytes_of(entry->data, entry->len));
    }
    resp_array(request->reply, 2);
    resp_int(request->reply, started_us);
    resp_bulk(request->reply, buf_span(&out));
    buf_free(&out);
}

void conclave_trace_start(void)
{
    started_us = node_wall_us();
    client_command("TRACE", 1, 1, list_entries);
}
