/*
 * leader_peers.c - the nodes around a real leader. They follow Figures 2 and 13 of
 * the Raft paper, and docs/protocol.md. See leader.h.
 */
#include <stdlib.h>
#include <string.h>

#include "../../../handout/runtime/outcome.h"
#include "../../net/alloc.h"
#include "leader.h"

uint64_t peers_top_term(const struct leader *l)
{
    uint64_t term = l->node_term;

    for (int id = FIRST_PEER; id <= l->c.nodes; id++)
        term = max_u64(term, l->peers[id].term);
    return term;
}

/* Figure 2, All Servers, rule 2. Returns whether the request's term is current. */
static bool adopt_term(struct peer *peer, uint64_t term)
{
    if (term > peer->term) {
        peer->term = term;
        peer->voted_for = 0;
    }
    return term == peer->term;
}

static void begin_reply(struct blob *out, uint16_t method, uint64_t call_id,
                        int outcome)
{
    frame_begin(out, FRAME_REPLY, method, call_id);
    blob_put(out, (uint32_t)outcome, 4);
}

/* ---- Handling requests ------------------------------------------------- */

static void answer_vote(struct leader *l, struct peer *peer, uint64_t stream,
                        uint64_t call_id, const struct vote_request *m)
{
    bool is_behind = !log_is_up_to_date(m->last_log_index, m->last_log_term,
                                        &peer->log, peer->log.count);
    bool is_granted = adopt_term(peer, m->term) && !is_behind &&
                      peer->voted_for <= NODE;
    struct blob frame;

    if (is_granted)
        peer->voted_for = NODE;
    l->is_behind |= is_behind;
    begin_reply(&frame, METHOD_VOTE, call_id, OK);
    blob_put(&frame, peer->term, 8);
    blob_put(&frame, is_granted, 1);
    conversation_send(l->c.world, peer->id, stream, &frame);
}

/* Figure 2, AppendEntries, rules 3 and 4. Returns the last index that matches. */
static uint32_t store_entries(struct leader *l, struct peer *peer,
                              const struct exchange *e)
{
    struct log *log = &peer->log;
    uint32_t index = (uint32_t)e->append.prev_log_index;
    uint32_t room = peer->limit;

    for (uint32_t i = 0; i < e->append.count && index < LOG_FULL; i++) {
        if (index == log->count ||
            log->at[index + 1].term != e->entries[i].term) {
            if (room-- == 0)
                break;
            log->count = index + 1;
            log->at[index + 1] = e->entries[i];
        }
        index++;
    }
    l->c.is_stopped |= index >= LOG_FULL;
    return index;
}

static void handle_append(struct leader *l, struct peer *peer,
                          struct exchange *e)
{
    const struct log *log = &peer->log;
    struct append_answer *reply = &e->append_reply;
    uint64_t prev = e->append.prev_log_index;
    bool is_current = adopt_term(peer, e->append.term);

    *reply = (struct append_answer){.term = peer->term};
    if (l->has_noise) {
        reply->match_index = log->count;
        reply->conflict_index = 1;
    }
    if (!is_current)
        return;
    if (prev > log->count) {
        reply->conflict_index = log->count + 1;
    } else if (log->at[prev].term != e->append.prev_log_term) {
        reply->conflict_term = log->at[prev].term;
        while (prev > 1 && log->at[prev - 1].term == reply->conflict_term)
            prev--;
        reply->conflict_index = prev;
    } else {
        uint32_t match = store_entries(l, peer, e);

        reply->success = true;
        reply->match_index = match - min_u64(match, peer->lag);
        l->c.run->used_liberty |= reply->match_index < prev + e->append.count;
    }
}

/* docs/protocol.md, InstallSnapshot. Returns next_offset. leader_check.c has
 * verified the chunk's bytes and its last entry. */
static uint64_t take_chunk(struct leader *l, struct peer *peer,
                           const struct snapshot_request *m)
{
    struct snapshot_request *transfer = &peer->transfer;
    uint64_t last = m->last_included_index;

    if (last <= peer->log.count &&
        peer->log.at[last].term == m->last_included_term)
        return UINT64_MAX;
    if (m->term != transfer->term || last != transfer->last_included_index) {
        /* Lab 3's snapshots are empty, so there 0 would mean "complete". */
        if (m->term == transfer->term && last < transfer->last_included_index &&
            l->c.has_snapshots)
            return 0;
        *transfer = *m;
        transfer->offset = 0;
    }
    if (m->offset != transfer->offset)
        return transfer->offset;
    if (m->done)
        log_copy(&peer->log, &l->c.committed, (uint32_t)last);
    return transfer->offset += m->length;
}

static void handle(struct leader *l, struct peer *peer, struct exchange *e)
{
    e->is_handled = true;
    l->c.run->used_liberty |= l->has_noise;
    if (e->method == METHOD_APPEND) {
        handle_append(l, peer, e);
        return;
    }
    bool is_current = adopt_term(peer, e->chunk.term);

    e->chunk_reply.term = peer->term;
    e->chunk_reply.next_offset = is_current     ? take_chunk(l, peer, &e->chunk)
                                 : l->has_noise ? UINT64_MAX
                                                : 0;
}

/* ---- Replying ---------------------------------------------------------- */

static struct view_text request_text(const struct exchange *e)
{
    const struct append_request *m = &e->append;
    struct view_text out;
    struct log entries;

    if (e->method == METHOD_SNAPSHOT) {
        sprintf(out.text, "term %llu, snapshot up to entry %llu, offset %llu",
                ULL(e->chunk.term), ULL(e->chunk.last_included_index),
                ULL(e->chunk.offset));
        return out;
    }
    entries.count = (uint32_t)min_u64(m->count, LOG_MAX_ENTRIES);
    memcpy(&entries.at[1], e->entries, entries.count * sizeof(e->entries[0]));
    sprintf(out.text, "term %llu, %s after entry %llu", ULL(m->term),
            m->count > 0 ? log_text(&entries, 0, entries.count).text
                         : "no entries",
            ULL(m->prev_log_index));
    return out;
}

static struct log_text reply_text(const struct exchange *e)
{
    const struct append_answer *m = &e->append_reply;
    bool is_append = e->method == METHOD_APPEND;
    uint64_t term = is_append ? m->term : e->chunk_reply.term;
    struct log_text out;

    if (term != (is_append ? e->append.term : e->chunk.term))
        sprintf(out.text, "a rejection with term %llu", ULL(term));
    else if (!is_append && e->chunk_reply.next_offset == UINT64_MAX)
        sprintf(out.text, "it has these entries");
    else if (!is_append)
        sprintf(out.text, "next_offset %llu", ULL(e->chunk_reply.next_offset));
    else if (m->success)
        sprintf(out.text, "match_index %llu", ULL(m->match_index));
    else
        sprintf(out.text, "a rejection with conflict_index %llu",
                ULL(m->conflict_index));
    return out;
}

static void send_reply(struct leader *l, const struct peer *peer,
                       const struct exchange *e, int outcome)
{
    const struct append_answer *m = &e->append_reply;
    struct blob frame;

    begin_reply(&frame, e->method, e->call_id, outcome);
    if (outcome != OK) {
        blob_add(&frame, "disk error", 10);
    } else if (e->method == METHOD_APPEND) {
        blob_put(&frame, m->term, 8);
        blob_put(&frame, m->success, 1);
        blob_put(&frame, m->match_index, 8);
        blob_put(&frame, m->conflict_index, 8);
        blob_put(&frame, m->conflict_term, 8);
    } else {
        blob_put(&frame, e->chunk_reply.term, 8);
        blob_put(&frame, e->chunk_reply.next_offset, 8);
    }
    conversation_send(l->c.world, peer->id, e->stream, &frame);
}

static struct exchange *take_delayed(struct peer *peer, int position)
{
    struct exchange *e = peer->delayed[position];

    memmove(&peer->delayed[position], &peer->delayed[position + 1],
            (size_t)(--peer->delayed_count - position) * sizeof(e));
    return e;
}

void peer_release(struct leader *l, struct peer *peer, int position,
                  enum call_end outcome)
{
    static const char *const verbs[] = {
        [CALL_ANSWERED] = "replies to a delayed",
        [CALL_REPEATED] = "replies to a second copy of a",
        [CALL_FAILED] = "replies with an error to a"};
    int count = peer->delayed_count;

    if (count == 0)
        return;
    struct exchange *e = take_delayed(peer, (position % count + count) % count);

    if (outcome == CALL_LOST) {
        TELL(&l->c, "node %d never replies to a request (%s)", peer->id,
             request_text(e).text);
        free(e);
        return;
    }
    if (!e->is_handled)
        handle(l, peer, e);
    if (outcome == CALL_REPEATED)
        handle(l, peer, e);
    TELL(&l->c, "node %d %s request (%s)%s%s", peer->id, verbs[outcome],
         request_text(e).text, outcome == CALL_FAILED ? "" : ": ",
         outcome == CALL_FAILED ? "" : reply_text(e).text);
    send_reply(l, peer, e, outcome == CALL_FAILED ? RPC_FAILED : OK);
    free(e);
}

void peer_resume(struct leader *l, struct peer *peer)
{
    bool was_quiet = l->c.is_quiet;

    peer->delay = DELAY_NOTHING;
    peer->limit = NO_LIMIT;
    peer->lag = 0;
    while (peer->delayed_count > 0) {
        struct exchange *e = peer->delayed[0];

        if (!e->is_handled)
            handle(l, peer, e);
        /* The report shows only the replies that acknowledge entries. */
        l->c.is_quiet = was_quiet || e->append.count == 0 ||
                        !e->append_reply.success;
        peer_release(l, peer, 0, CALL_ANSWERED);
    }
    l->c.is_quiet = was_quiet;
}

/* Returns NULL if the request does not decode, which grader/rules reports. */
static struct exchange *read_exchange(const struct leader *l,
                                      const struct frame *frame,
                                      const struct message_request *head)
{
    struct exchange read = {.call_id = frame->call_id, .method = frame->method};
    bool is_append = frame->method == METHOD_APPEND;

    if (is_append
            ? !message_append_request(head->body, head->body_len, &read.append)
            : !message_snapshot_request(head->body, head->body_len,
                                        &read.chunk))
        return NULL;
    struct exchange *e = alloc_new(sizeof(*e) +
                                   read.append.count * sizeof(e->entries[0]));
    const uint8_t *at = read.append.entries;
    struct message_entry sent;

    *e = read;
    for (uint32_t i = 0; i < read.append.count; i++) {
        at = message_entry(at, &sent);
        e->entries[i] = entry_decode(sent.term, sent.data, sent.len, SIZE_MAX,
                                     l->c.command_bytes);
    }
    return e;
}

void peer_receive(struct conversation *c, int id, uint64_t stream,
                  const struct frame *frame)
{
    struct leader *l = (struct leader *)c;
    struct peer *peer = &l->peers[id];
    struct message_request head;
    struct vote_request vote;
    struct exchange *e;

    if (conversation_is_over(c) || message_method_name(frame->method) == NULL ||
        !message_request(frame->payload, frame->payload_len, &head))
        return;
    if (frame->method == METHOD_VOTE) {
        if (message_vote_request(head.body, head.body_len, &vote))
            answer_vote(l, peer, stream, frame->call_id, &vote);
        return;
    }
    if ((e = read_exchange(l, frame, &head)) == NULL)
        return;
    e->stream = stream;
    if (peer->delay != DELAY_REQUESTS)
        handle(l, peer, e);
    if (peer->delay == DELAY_NOTHING) {
        send_reply(l, peer, e, OK);
        free(e);
        return;
    }
    /* The oldest calls stay, so that their replies can outlive an election. */
    if (peer->delayed_count == MAX_DELAYED)
        free(take_delayed(peer, MAX_DELAYED / 2));
    peer->delayed[peer->delayed_count++] = e;
}

/* ---- Other leaders ----------------------------------------------------- */

/* Collects no more votes than a majority needs, so that the other peers may still
 * follow node 1. Returns whether the candidate wins. */
static bool collect_votes(struct leader *l, struct peer *candidate)
{
    const struct log *log = &candidate->log;
    int peer_count = l->c.nodes - 1;
    int votes = 1;

    for (int i = 1; i < peer_count && 2 * votes <= l->c.nodes; i++) {
        struct peer *voter =
            &l->peers[FIRST_PEER +
                      (candidate->id - FIRST_PEER + i) % peer_count];

        if (log_is_up_to_date(log->count, log->at[log->count].term, &voter->log,
                              voter->log.count)) {
            adopt_term(voter, candidate->term);
            voter->voted_for = (uint32_t)candidate->id;
            votes++;
        }
    }
    return 2 * votes > l->c.nodes;
}

static void rival_lead(struct leader *l, struct peer *peer, uint32_t entries,
                       uint32_t nodes)
{
    struct log *log = &peer->log;
    int holders = 0;

    for (uint32_t i = 0; i < entries && log->count < LOG_FULL; i++) {
        uint32_t command = i > 0 ? RIVAL_COMMAND + l->rival_commands++ : 0;

        log->at[++log->count] = (struct entry){peer->term, .command = command};
        leader_note_entry(l, log->count, log->at[log->count],
                          log->at[log->count - 1].term);
    }
    nodes &= (2u << l->c.nodes) - (1u << FIRST_PEER);
    nodes |= 1u << peer->id;
    for (int id = FIRST_PEER; id <= l->c.nodes; id++) {
        if (nodes >> id & 1) {
            adopt_term(&l->peers[id], peer->term);
            log_copy(&l->peers[id].log, log, log->count);
            holders++;
        }
    }
    bool commits = 2 * holders > l->c.nodes &&
                   log->at[log->count].term == peer->term;

    TELL(&l->c, "node %d is elected in term %llu; its log %s is on %s %s%s",
         peer->id, ULL(peer->term), log_text(log, 0, log->count).text,
         holders > 1 ? "nodes" : "node", nodes_text(nodes).text,
         commits ? ", and is committed" : "");
    if (log_common(log, &l->c.committed) < l->c.committed.count)
        FAIL(&l->c, "leader-completeness",
             "every later leader has the entries that node 1 has applied",
             "node 1 applied the log %s, but node %d won an election with the "
             "log %s",
             log_text(&l->c.committed, 0, l->c.committed.count).text, peer->id,
             log_text(log, 0, log->count).text);
    else if (commits)
        leader_note_commit(l, log);
}

void rival_campaign(struct leader *l, int id, uint32_t entries, uint32_t nodes)
{
    struct peer *peer = &l->peers[id];
    struct rival *rival = &l->rival;

    adopt_term(peer, max_u64(peers_top_term(l), l->c.first_term) + 1);
    peer->voted_for = (uint32_t)id;
    l->acked_index = 0;
    rival->id = id;
    rival->has_contacted_node = false;
    rival->match_index = 0;
    rival->term = peer->term;
    rival->has_won = collect_votes(l, peer);
    if (rival->has_won)
        rival_lead(l, peer, entries, nodes);
    else
        TELL(&l->c, "node %d starts an election in term %llu, and loses it", id,
             ULL(peer->term));
    log_copy(&rival->log, &peer->log, peer->log.count);
    rival->commit = l->c.committed.count;
}

void rival_contact_node(struct leader *l, uint32_t matched, uint32_t entries)
{
    struct conversation *c = &l->c;
    const struct rival *rival = &l->rival;
    const struct log *log = &rival->log;
    uint64_t call_id = world_counts(c->world).frames + 1; /* unique */
    struct blob frame;

    if (rival->id == 0)
        return;
    l->rival.has_contacted_node = true;
    if (rival->has_won) {
        uint32_t prev = (uint32_t)min_u64(max_u64(c->applied, matched),
                                          log->count);
        struct append_request head = {
            .term = rival->term,
            .leader = (uint32_t)rival->id,
            .prev_log_index = prev,
            .leader_commit = rival->commit,
            .count = (uint32_t)min_u64(entries, log->count - prev)};

        TELL(c,
             "node %d (term %llu) sends node 1 %s after entry %u, commit index "
             "%u",
             rival->id, ULL(rival->term),
             head.count > 0 ? log_text(log, prev, prev + head.count).text
                            : "no entries",
             prev, rival->commit);
        frame_begin_request(&frame, METHOD_APPEND, call_id, PATIENT_MS);
        conversation_put_append(c, &frame, &head, log);
    } else {
        TELL(c, "node %d (term %llu) requests node 1's vote", rival->id,
             ULL(rival->term));
        frame_begin_request(&frame, METHOD_VOTE, call_id, PATIENT_MS);
        conversation_put_vote(&frame, rival->term, (uint32_t)rival->id, log);
    }
    conversation_send(c->world, rival->id, c->streams[rival->id], &frame);
}
