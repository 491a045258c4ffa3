/*
 * session.c - Lab 5, part D: see session.h.
 *
 * An array of all sessions, in the order in which they were opened. Each knows
 * when it wrote last, counted in writes of all sessions: whoever has the lowest
 * number is forgotten next.
 *
 * A snapshot of the table: the count of writes u64, then for each session its
 * number u64, sequence u64, last write u64, answer (length u32, bytes).
 */
#include "session.h"

#include <stdlib.h>
#include <string.h>

#include "node.h"

/* What is known of one client. */
struct session {
    uint64_t number;     /* its own, never given twice; they rise */
    uint64_t sequence;   /* its last request that was done; 0: none */
    uint64_t last_write; /* which of all writes that was */
    struct buf answer;   /* of that request */
};

static struct session *sessions; /* by number */
static size_t count;
static size_t room;
static uint64_t writes; /* of all sessions, openings included */

void session_start(void)
{
    count = 0;
    writes = 0;
}

/* The place of a session, or of the first with a higher number. */
static size_t place_of(uint64_t number)
{
    size_t low = 0;
    size_t high = count;

    while (low < high) {
        size_t middle = (low + high) / 2;
        if (sessions[middle].number < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct session *find(uint64_t number)
{
    size_t place = place_of(number);

    return place < count && sessions[place].number == number ? &sessions[place]
                                                             : NULL;
}

static struct session *add(uint64_t number)
{
    size_t place = place_of(number);

    if (count == room) {
        room = room ? 2 * room : 16;
        sessions = realloc(sessions, room * sizeof *sessions);
        if (!sessions)
            node_fatal("out of memory for sessions");
    }
    memmove(sessions + place + 1, sessions + place,
            (count - place) * sizeof *sessions);
    count++;
    sessions[place] = (struct session){.number = number};
    return &sessions[place];
}

static void forget(size_t place)
{
    buf_free(&sessions[place].answer);
    count--;
    memmove(sessions + place, sessions + place + 1,
            (count - place) * sizeof *sessions);
}

void session_open(uint64_t number)
{
    size_t oldest = 0;

    add(number)->last_write = ++writes;
    if (count <= node_config()->sessions_max)
        return;
    for (size_t i = 1; i < count; i++)
        if (sessions[i].last_write < sessions[oldest].last_write)
            oldest = i;
    forget(oldest);
}

enum session_verdict session_look(uint64_t number, uint64_t sequence,
                                  struct buf *answer)
{
    const struct session *session = find(number);

    if (!session)
        return SESSION_UNKNOWN;
    if (sequence != session->sequence)
        return sequence > session->sequence ? SESSION_FRESH : SESSION_OLD;
    put_bytes(answer, buf_span(&session->answer));
    return SESSION_REPEATED;
}

void session_remember(uint64_t number, uint64_t sequence, struct bytes answer)
{
    struct session *session = find(number);

    if (!session)
        return; /* what it did was to open ten thousand others */
    session->sequence = sequence;
    session->last_write = ++writes;
    buf_clear(&session->answer);
    put_bytes(&session->answer, answer);
}

void session_snapshot(struct buf *out)
{
    put_u64(out, writes);
    for (size_t i = 0; i < count; i++) {
        put_u64(out, sessions[i].number);
        put_u64(out, sessions[i].sequence);
        put_u64(out, sessions[i].last_write);
        put_span(out, buf_span(&sessions[i].answer));
    }
}

int session_restore(struct wire_in *in)
{
    while (count > 0)
        forget(count - 1);
    writes = get_u64(in);
    while (in->left > 0 && !in->bad) {
        struct session *session = add(get_u64(in));
        session->sequence = get_u64(in);
        session->last_write = get_u64(in);
        put_bytes(&session->answer, get_span(in));
    }
    return wire_end(in);
}
