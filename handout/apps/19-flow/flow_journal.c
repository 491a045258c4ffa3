/*
 * flow_journal.c - the calls of the lab's functions, for the tests.
 *
 *     EVENTS      the node's clock, the number of events that remain, and the
 *                 oldest events, which the node then forgets
 *     NOEVENTS    records nothing until the next EVENTS
 *
 * An event is
 *
 *     | kind:u8 | queue:u8 | outcome:i16 | number:u32 | time_us:u64 |
 *     | item's size:u32 | item's hash:u64 |
 */
#include "client.h"
#include "conclave_flow.h"

#define EVENT_BYTES    28
#define EVENTS_A_REPLY 1000
#define MAX_EVENTS     100000 /* A demo never reads them. */

static struct buf events;
static bool is_off;

void conclave_journal_add(enum journal_kind kind, size_t queue, uint32_t number,
                          int outcome, struct bytes item)
{
    if (is_off || events.len == MAX_EVENTS * EVENT_BYTES)
        return;
    put_u8(&events, (uint8_t)kind);
    put_u8(&events, (uint8_t)queue);
    put_u16(&events, (uint16_t)outcome);
    put_u32(&events, number);
    put_u64(&events, node_now_us());
    put_u32(&events, (uint32_t)item.len);
    put_u64(&events, bytes_hash(0, item));
}

static void list_events(struct client_request *request)
{
    size_t most = EVENTS_A_REPLY * EVENT_BYTES;
    size_t size = events.len < most ? events.len : most;

    resp_array(request->reply, 3);
    resp_int(request->reply, (int64_t)node_now_us());
    resp_int(request->reply, (int64_t)((events.len - size) / EVENT_BYTES));
    resp_bulk(request->reply, bytes_of(events.data, size));
    buf_drop(&events, size);
    is_off = false;
}

static void turn_off(struct client_request *request)
{
    is_off = true;
    resp_simple(request->reply, "OK");
}

void conclave_journal_start(void)
{
    client_command("EVENTS", 1, 1, list_events);
    client_command("NOEVENTS", 1, 1, turn_off);
}
