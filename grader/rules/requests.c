/*
 * requests.c - Raft's messages, decoded once, as docs/protocol.md has them.
 *
 * An answer names its request by the stream that it travels on and by a call
 * id. Where an id names two requests of a stream, nobody can say which of them
 * is answered: then the answer shows nothing but its sender's term.
 */
#include <string.h>

#include "../net/message.h"
#include "known.h"

const char *said_method(const struct said *said)
{
    return message_method_name(said->kind == ASKS_VOTE ? METHOD_VOTE
                               : said->kind == LEADS   ? METHOD_APPEND
                                                       : METHOD_SNAPSHOT);
}

/* ---- Rules about the messages themselves -------------------------------- */

/* Raft's messages are laid out as the protocol says. */
static struct said *garbled(struct judge *judge, const struct seen_frame *seen)
{
    const struct node *node = &judge->nodes[judge_place(judge, seen->from)];

    broken(judge, node, "decodes", seen->frame->method,
           "every %s %s from node %d has the format in docs/protocol.md | "
           "frame %llu, with a payload of %zu bytes, cannot be decoded",
           message_method_name(seen->frame->method),
           seen->frame->type == FRAME_REQUEST ? "request" : "reply", node->id,
           cite(judge, seen->number), seen->frame->payload_len);
    return NULL;
}

/* A request names its sender, and travels on a stream that its sender has
 * dialled. */
static bool names_sender(struct judge *judge, const struct seen_frame *seen,
                         uint32_t named)
{
    const struct node *node = &judge->nodes[judge_place(judge, seen->from)];
    const char *method = message_method_name(seen->frame->method);
    bool is_vote = seen->frame->method == METHOD_VOTE;

    if (seen->dialler != seen->from)
        broken(judge, node, "sender", 0,
               "node %d sends requests only on streams that it dialled | the "
               "node's %s in frame %llu arrived on stream %llu, which node %d "
               "dialled",
               node->id, method, cite(judge, seen->number), U(seen->stream),
               seen->dialler);
    else if (named != (uint32_t)seen->from)
        broken(judge, node, "sender", 0,
               "a request from node %d names node %d as the %s | the node's %s "
               "in frame %llu names node %lu",
               node->id, node->id, is_vote ? "candidate" : "leader", method,
               cite(judge, seen->number), (unsigned long)named);
    return seen->dialler == seen->from && named == (uint32_t)seen->from;
}

/* ---- Requests ----------------------------------------------------------- */

/* A message that is not yet filled in. */
static struct said *add(struct judge *judge, struct table *table,
                        const struct seen_frame *seen, enum said_kind kind,
                        uint64_t term, uint32_t entry_count)
{
    bool is_request = seen->frame->type == FRAME_REQUEST;
    struct said *said = table_add(
        table, is_request ? seen->stream : seen->number,
        is_request ? seen->frame->call_id : 0,
        sizeof(*said) + entry_count * sizeof(said->entries[0]));

    said->frame = seen->number;
    said->now_us = seen->time_us;
    said->from = judge_place(judge, seen->from);
    said->to = judge_place(judge, seen->to);
    said->kind = kind;
    said->term = term;
    said->entry_count = entry_count;
    return said;
}

static struct said *add_request(struct judge *judge,
                                const struct seen_frame *seen,
                                const struct message_request *head,
                                enum said_kind kind, uint64_t term,
                                uint32_t entry_count)
{
    struct said *same = table_find(&judge->requests, seen->stream,
                                   seen->frame->call_id);
    struct said *said = add(judge, &judge->requests, seen, kind, term,
                            entry_count);

    if (same != NULL) {
        struct node *from = &judge->nodes[said->from];

        same->is_unclear = said->is_unclear = true;
        from->unclear_term = higher(from->unclear_term,
                                    higher(same->term, term));
    }
    said->has_sequence = head->sequence != 0;
    /* By the slowest clock. */
    said->waits_until_us = seen->time_us + head->budget_ms * UINT64_C(900);
    return said;
}

static struct said *read_vote(struct judge *judge,
                              const struct seen_frame *seen,
                              const struct message_request *head)
{
    struct vote_request m;
    struct said *said;

    if (!message_vote_request(head->body, head->body_len, &m))
        return garbled(judge, seen);
    if (!names_sender(judge, seen, m.candidate))
        return NULL;
    said = add_request(judge, seen, head, ASKS_VOTE, m.term, 0);
    said->last_index = m.last_log_index;
    said->last_term = m.last_log_term;
    return said;
}

/* Places, a bit each, of ids. */
static uint32_t places_of(const struct judge *judge, uint32_t ids)
{
    uint32_t places = 0;

    for (int i = 0; i < judge->count && ids != 0; i++)
        places |= (ids >> judge->nodes[i].id & 1) << i;
    return places;
}

static struct said *read_append(struct judge *judge,
                                const struct seen_frame *seen,
                                const struct message_request *head)
{
    struct append_request m;
    struct message_entry entry;
    const uint8_t *at;
    struct said *said;

    if (!message_append_request(head->body, head->body_len, &m))
        return garbled(judge, seen);
    judge->has_entries |= m.count > 0;
    if (!names_sender(judge, seen, m.leader))
        return NULL;
    said = add_request(judge, seen, head, LEADS, m.term, m.count);
    said->prev_index = m.prev_log_index;
    said->prev_term = m.prev_log_term;
    said->last_index = m.prev_log_index + m.count;
    said->commit = m.leader_commit;
    at = m.entries;
    for (uint32_t i = 0; i < m.count; i++) {
        at = message_entry(at, &entry);
        said->entries[i] = (struct said_entry){
            .term = entry.term,
            .hash = judge_hash(entry.data, entry.len),
            .voters = places_of(judge, entry.voters)};
    }
    return said;
}

static struct said *read_snapshot(struct judge *judge,
                                  const struct seen_frame *seen,
                                  const struct message_request *head)
{
    struct snapshot_request m;
    struct said *said;

    if (!message_snapshot_request(head->body, head->body_len, &m))
        return garbled(judge, seen);
    judge->has_entries = true;
    if (!names_sender(judge, seen, m.leader))
        return NULL;
    said = add_request(judge, seen, head, INSTALLS, m.term, 0);
    said->prev_index = said->last_index = said->commit = m.last_included_index;
    said->prev_term = m.last_included_term;
    said->next_offset = m.offset + m.length;
    said->is_done = m.done;
    said->is_whole = m.done && m.length > 0;
    return said;
}

static struct said *read_request(struct judge *judge,
                                 const struct seen_frame *seen)
{
    struct message_request head;

    if (!message_request(seen->frame->payload, seen->frame->payload_len, &head))
        return garbled(judge, seen);
    switch (seen->frame->method) {
    case METHOD_VOTE:
        return read_vote(judge, seen, &head);
    case METHOD_APPEND:
        return read_append(judge, seen, &head);
    default:
        return read_snapshot(judge, seen, &head);
    }
}

/* ---- Answers ------------------------------------------------------------ */

/* The request that a frame on its stream is about; NULL: none, or not known for
 * sure. */
static struct said *request_of(const struct judge *judge,
                               const struct seen_frame *seen, int asked)
{
    struct said *said = table_find(&judge->requests, seen->stream,
                                   seen->frame->call_id);

    return said != NULL && !said->is_unclear &&
                   judge->nodes[said->to].id == asked
               ? said
               : NULL;
}

static struct said *read_answer(struct judge *judge,
                                const struct seen_frame *seen)
{
    struct said *request = request_of(judge, seen, seen->from);
    struct message_reply head;
    struct vote_answer vote;
    struct append_answer append;
    struct snapshot_answer snapshot;
    struct said *said;

    if (!message_reply(seen->frame->payload, seen->frame->payload_len, &head))
        return garbled(judge, seen);
    if (head.outcome != 0) { /* who knows what was heard? */
        judge->nodes[judge_place(judge, seen->from)].timer_us = seen->time_us;
        if (request != NULL)
            request->waits_until_us = 0;
        return NULL;
    }
    if (seen->frame->method == METHOD_VOTE) {
        if (!message_vote_answer(head.body, head.body_len, &vote))
            return garbled(judge, seen);
        said = add(judge, &judge->answers, seen, vote.granted ? VOTES : REFUSES,
                   vote.term, 0);
    } else if (seen->frame->method == METHOD_APPEND) {
        if (!message_append_answer(head.body, head.body_len, &append))
            return garbled(judge, seen);
        said = add(judge, &judge->answers, seen,
                   append.success ? FOLLOWS : MISMATCHES, append.term, 0);
        said->match_index = append.success ? append.match_index : 0;
    } else {
        if (!message_snapshot_answer(head.body, head.body_len, &snapshot))
            return garbled(judge, seen);
        said = add(judge, &judge->answers, seen, STORES, snapshot.term, 0);
        said->next_offset = snapshot.next_offset;
        if (request != NULL && request->kind == INSTALLS &&
            request->term == snapshot.term)
            said->match_index = request->last_index;
    }
    said->answers = request;
    return said;
}

struct said *requests_read(struct judge *judge, const struct seen_frame *seen)
{
    const struct frame *frame = seen->frame;
    struct said *given_up;

    if (frame->type == FRAME_CANCEL) {
        given_up = request_of(judge, seen, seen->to);
        if (given_up != NULL)
            given_up->waits_until_us = 0;
    }
    /* Who asks for a PreVote would stand for election, and may not. */
    if (frame->method == METHOD_PREVOTE && frame->type == FRAME_REQUEST) {
        struct node *from = &judge->nodes[judge_place(judge, seen->from)];

        from->timer_us = seen->time_us;
        from->outer_term = UINT64_MAX; /* the answers tell of any */
    }
    if (message_method_name(frame->method) == NULL)
        return NULL;
    if (frame->type == FRAME_REQUEST)
        return read_request(judge, seen);
    if (frame->type == FRAME_REPLY && seen->dialler == seen->to)
        return read_answer(judge, seen);
    return NULL;
}
