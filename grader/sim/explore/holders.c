/*
 * holders.c - see holders.h. The messages are those of labs/8-failover/README.md.
 *
 * Moments are numbers of frames.
 */
#include "holders.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "../../net/alloc.h"
#include "../../net/le.h"
#include "../../net/message.h"

#define HEARTBEAT    80
#define VIEW         81
#define CHANGE       82
#define EXECUTE      84
#define UPDATE       85
#define MEMBER_BYTES 12   /* id u32, life u64 */
#define MOST_VIEWS   4096 /* of a trial that are known */
#define GET_BYTES    7 /* of a command's first word, "GET", with its length */

/* A server in one of its lives, and what it has shown to hold. */
struct holder {
    uint32_t id;   /* the node */
    uint64_t life; /* which of its lives */
    uint64_t made; /* when the latest update that it holds was first sent */
    uint64_t told; /* when it last said that it holds one, or sent one */
};

/* A view that was told. */
struct told {
    uint64_t first;                   /* when; 0: never */
    uint32_t count;                   /* members */
    struct holder members[MAX_NODES]; /* the primary first: who they are */
};

/* A call that was not answered yet. */
struct call {
    uint64_t stream;   /* on which */
    uint64_t id;       /* its number there */
    uint64_t client;   /* EXECUTE: who asks */
    uint64_t sequence; /* EXECUTE: its number */
    bool is_read;      /* EXECUTE: it changes nothing */
    uint64_t made;     /* UPDATE: when it was first sent */
    struct holder to;  /* UPDATE: for whom */
};

/* The latest request of a client. */
struct asked {
    uint64_t client;   /* who */
    uint64_t sequence; /* which */
    uint64_t first;    /* when it was first sent */
};

/* An update. */
struct made {
    uint64_t view;   /* in which */
    uint64_t number; /* its own */
    uint64_t first;  /* when it was first sent */
};

#define LIST(type)    \
    struct {          \
        type *items;  \
        size_t count; \
    }

struct holders {
    struct told views[MOST_VIEWS]; /* by number */
    uint64_t latest;               /* the highest number */
    uint64_t twice;                /* a number with two lists; 0: none */
    bool has_led[MAX_NODES];       /* by id */
    uint64_t lives[MAX_NODES];     /* the latest of each, by id */
    LIST(struct holder) holders;
    LIST(struct call) calls;
    LIST(struct asked) asked;
    LIST(struct made) updates;
};

#define GROW(list) ALLOC_APPEND((list).items, (list).count)

struct holders *holders_new(void)
{
    return alloc_new(sizeof(struct holders));
}

void holders_free(struct holders *holders)
{
    if (holders == NULL)
        return;
    free(holders->holders.items);
    free(holders->calls.items);
    free(holders->asked.items);
    free(holders->updates.items);
    free(holders);
}

/* Whether these bytes are the members of a view that was told. */
static bool are_members(const struct told *told, struct le_in in)
{
    for (uint32_t i = 0; i < told->count; i++)
        if (le_u32(&in) != told->members[i].id ||
            le_u64(&in) != told->members[i].life)
            return false;
    return in.left < MEMBER_BYTES;
}

/* Takes a view, and notes it if it is news: its number, 0: none. */
static uint64_t take_view(struct holders *holders, struct le_in *in,
                          uint64_t now)
{
    size_t len = le_u32(in);
    struct le_in view = le_in(in->at, MIN(len, in->left));
    uint64_t number = le_u64(&view);
    struct told *told = &holders->views[number % MOST_VIEWS];

    le_skip(in, len);
    if (number == 0 || number >= MOST_VIEWS)
        return 0;
    if (told->first != 0) {
        if (!are_members(told, view))
            holders->twice = number;
        return number;
    }
    told->first = now;
    while (view.left >= MEMBER_BYTES && told->count < MAX_NODES) {
        struct holder *one = &told->members[told->count++];

        one->id = le_u32(&view);
        one->life = le_u64(&view);
    }
    if (told->count > 0 && told->members[0].id < MAX_NODES)
        holders->has_led[told->members[0].id] = true;
    if (number > holders->latest)
        holders->latest = number;
    return number;
}

/* What a member has shown. */
static struct holder *find_holder(struct holders *holders, struct holder who)
{
    struct holder *one;

    for (size_t i = 0; i < holders->holders.count; i++) {
        one = &holders->holders.items[i];
        if (one->id == who.id && one->life == who.life)
            return one;
    }
    one = GROW(holders->holders);
    one->id = who.id;
    one->life = who.life;
    return one;
}

static void note_holder(struct holders *holders, struct holder who,
                        uint64_t made, uint64_t now)
{
    struct holder *one = find_holder(holders, who);

    if (made > one->made)
        one->made = made;
    one->told = now;
}

/* When an update was first sent. */
static uint64_t first_sent(struct holders *holders, uint64_t view,
                           uint64_t number, uint64_t now)
{
    struct made *one;

    for (size_t i = holders->updates.count; i-- > 0;) {
        one = &holders->updates.items[i];
        if (one->view == view && one->number == number)
            return one->first;
    }
    one = GROW(holders->updates);
    *one = (struct made){view, number, now};
    return now;
}

/* The latest request of a client; a later one takes its place. */
static const struct asked *find_asked(struct holders *holders,
                                      const struct call *call, uint64_t now)
{
    struct asked *one = NULL;

    for (size_t i = 0; i < holders->asked.count && one == NULL; i++)
        if (holders->asked.items[i].client == call->client)
            one = &holders->asked.items[i];
    if (one == NULL)
        one = GROW(holders->asked);
    if (call->sequence > one->sequence)
        *one = (struct asked){call->client, call->sequence, now};
    return one;
}

static void hear_request(struct holders *holders, const struct seen_frame *seen)
{
    uint16_t method = seen->frame->method;
    struct message_request request;
    struct call call = {.stream = seen->stream, .id = seen->frame->call_id};

    if (!message_request(seen->frame->payload, seen->frame->payload_len,
                         &request))
        return;
    struct le_in in = le_in(request.body, request.body_len);
    if (method == HEARTBEAT) {
        holders->lives[seen->from] = le_u64(&in);
        take_view(holders, &in, seen->number);
    } else if (method == EXECUTE) {
        call.client = request.client;
        call.sequence = request.sequence;
        call.is_read = in.left >= GET_BYTES &&
                       memcmp(in.at, "\3\0\0\0GET", GET_BYTES) == 0;
        find_asked(holders, &call, seen->number);
        *GROW(holders->calls) = call;
    } else if (method == UPDATE) {
        uint64_t view = take_view(holders, &in, seen->number);
        uint64_t number = le_u64(&in);

        le_u64(&in); /* held */
        call.to.id = (uint32_t)seen->to;
        call.to.life = le_u64(&in);
        call.made = first_sent(holders, view, number, seen->number);
        note_holder(holders, holders->views[view].members[0], call.made,
                    seen->number);
        *GROW(holders->calls) = call;
    }
}

/* The call that a frame answers, which is over; false: nobody knows it. */
static bool end_call(struct holders *holders, const struct seen_frame *seen,
                     struct call *call)
{
    for (size_t i = holders->calls.count; i-- > 0;) {
        struct call *one = &holders->calls.items[i];

        if (one->stream != seen->stream || one->id != seen->frame->call_id)
            continue;
        *call = *one;
        *one = holders->calls.items[--holders->calls.count];
        return true;
    }
    return false;
}

/* Who in a view lacks what was asked at a moment; NULL: nobody. */
static const struct holder *who_lacks(struct holders *holders,
                                      const struct told *view, uint64_t since,
                                      bool is_read)
{
    for (uint32_t i = 0; view->count > 1 && i < view->count; i++) {
        const struct holder *one = find_holder(holders, view->members[i]);

        if ((is_read ? one->told : one->made) < since)
            return &view->members[i];
    }
    return NULL;
}

/* An answer leaves: is it too early? */
static bool is_early(struct holders *holders, const struct seen_frame *seen,
                     const struct call *call, struct wrong *wrong)
{
    const struct asked *asked = find_asked(holders, call, seen->number);
    const struct holder *lacks = NULL;
    uint64_t which = 0;

    if (call->sequence != asked->sequence || holders->has_led[seen->to])
        return false;
    for (uint64_t n = holders->latest; n > 0; n--) {
        const struct told *view = &holders->views[n];
        const struct holder *one;

        if (view->first == 0 || view->count == 0)
            continue;
        one = who_lacks(holders, view, asked->first, call->is_read);
        if (one == NULL)
            return false;
        lacks = one;
        which = n;
        if (view->first < asked->first)
            break; /* those before were over */
    }
    if (lacks == NULL)
        return false;
    *wrong = (struct wrong){.rule = "held-by-all",
                            .node = seen->from,
                            .cited = {{seen->number, asked->first}, 2}};
    snprintf(wrong->expected, sizeof(wrong->expected),
             "node %d answers a request only after all members of view %llu "
             "hold an update that covers it",
             seen->from, (unsigned long long)which);
    snprintf(wrong->observed, sizeof(wrong->observed),
             "it answered in frame %llu; the request was first sent in frame "
             "%llu, and node %u has accepted no update since then",
             (unsigned long long)seen->number, (unsigned long long)asked->first,
             lacks->id);
    return true;
}

static bool hear_reply(struct holders *holders, const struct seen_frame *seen,
                       struct wrong *wrong)
{
    uint16_t method = seen->frame->method;
    struct message_reply reply;
    struct call call;

    if (!message_reply(seen->frame->payload, seen->frame->payload_len, &reply))
        return false;
    struct le_in in = le_in(reply.body,
                            reply.outcome == 0 ? reply.body_len : 0);
    if (method == HEARTBEAT)
        le_u64(&in);
    if (method == HEARTBEAT || method == VIEW || method == CHANGE)
        take_view(holders, &in, seen->number);
    if ((method != EXECUTE && method != UPDATE) ||
        !end_call(holders, seen, &call) || reply.outcome != 0)
        return false;
    if (method == EXECUTE)
        return is_early(holders, seen, &call, wrong);
    if (le_u8(&in) == 1)
        note_holder(holders, call.to, call.made, seen->number);
    take_view(holders, &in, seen->number);
    return false;
}

void holders_ended(struct holders *holders, int id)
{
    holders->lives[id] = 0;
}

bool holders_are_gone(const struct holders *holders)
{
    const struct told *view = &holders->views[holders->latest];

    for (uint32_t i = 0; i < view->count; i++)
        if (holders->lives[view->members[i].id] == view->members[i].life)
            return false;
    return view->count > 0;
}

bool holders_sent(struct holders *holders, const struct seen_frame *seen,
                  struct wrong *wrong)
{
    if (seen->frame->type == FRAME_REPLY && hear_reply(holders, seen, wrong))
        return true;
    if (seen->frame->type == FRAME_REQUEST)
        hear_request(holders, seen);
    if (holders->twice == 0)
        return false;
    *wrong = (struct wrong){
        .rule = "one-view",
        .node = seen->from,
        .cited = {{holders->views[holders->twice].first, seen->number}, 2}};
    snprintf(wrong->expected, sizeof(wrong->expected),
             "view %llu always has the same members",
             (unsigned long long)holders->twice);
    snprintf(wrong->observed, sizeof(wrong->observed),
             "frame %llu and frame %llu list different members for it",
             (unsigned long long)holders->views[holders->twice].first,
             (unsigned long long)seen->number);
    holders->twice = 0;
    return true;
}
