/*
 * leader_check.c - what a leader may send, apply and tell its clients. See
 * leader.h.
 *
 * grader/rules checks the leader against the replies that it has received: votes,
 * commit indexes and reads. The checks here use what only the test knows: the
 * peers' logs, the other leaders' entries, and the leader's disk.
 */
#include <stdlib.h>
#include <string.h>

#include "leader.h"
#include "reply.h"

/* ---- Entries ----------------------------------------------------------- */

static const struct known_entry *find_entry(const struct leader *l,
                                            uint64_t index, uint64_t term)
{
    for (uint32_t i = 0; i < l->known_count; i++)
        if (l->known[i].index == index && l->known[i].entry.term == term)
            return &l->known[i];
    return NULL;
}

void leader_note_entry(struct leader *l, uint32_t index, struct entry entry,
                       uint64_t prev_term)
{
    if (l->known_count == MAX_KNOWN)
        l->c.is_stopped = true;
    else
        l->known[l->known_count++] = (struct known_entry){index, entry,
                                                          prev_term};
}

void leader_note_commit(struct leader *l, const struct log *log)
{
    for (uint32_t index = l->c.committed.count + 1; index <= log->count;
         index++)
        l->committed_by[index] = peers_top_term(l);
    log_copy(&l->c.committed, log, log->count);
}

static void check_not_refused(struct leader *l, uint32_t number)
{
    if (l->clients[number].is_refused && l->clients[number].is_in_a_log)
        FAIL(&l->c, "refusal-true",
             "a command that node 1 has refused is not in its log",
             "client %u was told that its command was not taken, but node 1 "
             "appended that command",
             number);
}

/* An entry that no log has had is a no-op, or a client's command. */
static void check_new_entry(struct leader *l, uint32_t index,
                            struct entry entry)
{
    uint32_t number = entry.command;

    if (number == 0 && entry.voters == 0)
        return;
    if (number > l->client_count || !l->clients[number].is_proposal) {
        FAIL(&l->c, "invented",
             "a new entry in node 1's log is a no-op or a client's command",
             "entry %u of term %llu is neither", index, ULL(entry.term));
        return;
    }
    if (l->clients[number].is_in_a_log)
        FAIL(&l->c, "applied-once", "node 1 appends each command once",
             "node 1 appended client %u's command again, as entry %u of term "
             "%llu",
             number, index, ULL(entry.term));
    l->clients[number].is_in_a_log = true;
    check_not_refused(l, number);
}

static void check_entry(struct leader *l, uint64_t index, struct entry entry,
                        uint64_t prev_term)
{
    const struct known_entry *known = find_entry(l, index, entry.term);

    if (known == NULL) {
        check_new_entry(l, (uint32_t)index, entry);
        leader_note_entry(l, (uint32_t)index, entry, prev_term);
    } else if (known->prev_term != prev_term) {
        FAIL(
            &l->c, "log-matching",
            "an entry follows the same entries in every log",
            "entry %llu of term %llu follows an entry of term %llu, but node 1 "
            "has it after an entry of term %llu",
            ULL(index), ULL(entry.term), ULL(known->prev_term), ULL(prev_term));
    } else if (!entry_equal(known->entry, entry)) {
        FAIL(&l->c, "log-matching", "an entry has the same bytes in every log",
             "node 1 has entry %llu of term %llu with other bytes than before",
             ULL(index), ULL(entry.term));
    }
}

/* ---- Requests ---------------------------------------------------------- */

/* The leader of a term says that its entry at an index has entry_term. */
static void check_complete(struct leader *l, uint64_t term, uint64_t index,
                           uint64_t entry_term)
{
    const struct log *log = &l->c.committed;

    if (index <= log->count && term >= l->committed_by[index] &&
        entry_term != log->at[index].term)
        FAIL(&l->c, "leader-completeness",
             "node 1's requests agree with the committed entries",
             "the committed log is %s, but a request of term %llu says that "
             "entry %llu has term %llu",
             log_text(log, 0, log->count).text, ULL(term), ULL(index),
             ULL(entry_term));
}

static void check_append(struct leader *l, const struct append_request *m)
{
    const uint8_t *at = m->entries;
    uint64_t index = m->prev_log_index;
    uint64_t prev_term = m->prev_log_term;
    struct message_entry sent;

    check_complete(l, m->term, index, prev_term);
    for (uint32_t i = 0; i < m->count; i++) {
        at = message_entry(at, &sent);
        check_complete(l, m->term, ++index, sent.term);
        check_entry(l, index,
                    entry_decode(sent.term, sent.data, sent.len, SIZE_MAX,
                                 l->c.command_bytes),
                    prev_term);
        prev_term = sent.term;
    }
}

static void check_chunk(struct leader *l, const struct snapshot_request *m,
                        const uint8_t *data)
{
    const struct log *log = &l->c.committed;
    uint64_t last = m->last_included_index;
    struct blob state;

    if (last > log->count || m->last_included_term != log->at[last].term) {
        FAIL(&l->c, "snapshot-equal", "a snapshot ends with a committed entry",
             "node 1 sent a snapshot up to entry %llu of term %llu, but the "
             "committed log is %s",
             ULL(last), ULL(m->last_included_term),
             log_text(log, 0, log->count).text);
        return;
    }
    if (!l->c.has_snapshots)
        return;
    log_snapshot(&state, log, (uint32_t)last, l->c.command_bytes);
    uint32_t equal = 0;
    while (equal < m->length && m->offset < state.len - equal &&
           data[equal] == state.data[m->offset + equal])
        equal++;
    if (m->offset > state.len || equal < m->length ||
        m->done != (m->offset + m->length == state.len))
        FAIL(
            &l->c, "snapshot-equal",
            "a chunk holds the state's bytes at its offset, and has `done` "
            "only if it ends the state",
            "the state after entry %llu has %zu bytes; node 1 sent %u bytes at "
            "offset %llu, %s `done`, of which the first %u match the state",
            ULL(last), state.len, m->length, ULL(m->offset),
            m->done ? "with" : "without", equal);
}

static void note_leadership(struct leader *l, uint64_t term)
{
    if (term > l->led_term)
        TELL(&l->c, "node 1 leads term %llu", ULL(term));
    l->led_term = max_u64(l->led_term, term);
    l->node_term = max_u64(l->node_term, term);
}

/* A former leader must sync like any other follower. */
static void note_reply_to_rival(struct leader *l, const struct frame *frame)
{
    struct message_reply head;
    struct append_answer m;

    if (frame->method != METHOD_APPEND ||
        !message_reply(frame->payload, frame->payload_len, &head) ||
        head.outcome != 0 ||
        !message_append_answer(head.body, head.body_len, &m) || !m.success ||
        m.term != l->rival.term || m.match_index == 0)
        return;
    TELL(&l->c, "node 1 acknowledges entries up to %llu to node %d",
         ULL(m.match_index), l->rival.id);
    l->acked_index = (uint32_t)min_u64(m.match_index, LOG_MAX_ENTRIES);
    if (l->acked_index > l->rival.match_index)
        l->rival.match_index = l->acked_index;
}

void leader_check_frame(struct conversation *c, const struct seen_frame *seen)
{
    struct leader *l = (struct leader *)c;
    const struct frame *frame = seen->frame;
    struct message_request head;
    struct vote_request vote;
    struct append_request append;
    struct snapshot_request chunk;

    if (frame->type == FRAME_REPLY)
        note_reply_to_rival(l, frame);
    if (frame->type != FRAME_REQUEST ||
        !message_request(frame->payload, frame->payload_len, &head))
        return;
    if (frame->method == METHOD_VOTE &&
        message_vote_request(head.body, head.body_len, &vote)) {
        l->node_term = max_u64(l->node_term, vote.term);
    } else if (frame->method == METHOD_APPEND &&
               message_append_request(head.body, head.body_len, &append)) {
        note_leadership(l, append.term);
        check_append(l, &append);
    } else if (frame->method == METHOD_SNAPSHOT &&
               message_snapshot_request(head.body, head.body_len, &chunk)) {
        note_leadership(l, chunk.term);
        check_chunk(l, &chunk, head.body + head.body_len - chunk.length);
    }
}

/* ---- Commitment -------------------------------------------------------- */

bool leader_check_commit(struct conversation *c, uint32_t index,
                         struct entry entry)
{
    struct leader *l = (struct leader *)c;
    int majority = c->nodes / 2 + 1;
    int holders = 0;

    for (int id = FIRST_PEER; id <= c->nodes; id++)
        holders += index <= l->peers[id].log.count &&
                   l->peers[id].log.at[index].term == entry.term;
    if (holders + 1 < majority)
        FAIL(c, "commit-quorum",
             "node 1 applies an entry only when a majority has stored it",
             "node 1 applied entry %u of term %llu, which %d of the %d other "
             "nodes had stored",
             index, ULL(entry.term), holders, c->nodes - 1);
    check_entry(l, index, entry, c->committed.at[index - 1].term);
    if (holders < majority)
        l->own_copy_index = index;
    l->committed_by[index] = peers_top_term(l);
    return !conversation_is_over(c);
}

void leader_check_disk(struct conversation *c)
{
    struct leader *l = (struct leader *)c;
    uint32_t index = l->own_copy_index;
    uint32_t acked = l->acked_index;
    struct view view;

    l->own_copy_index = l->acked_index = 0;
    if (index + acked == 0 || !conversation_inspect_disk(c, &view))
        return;
    if (log_common(&view.log, &l->rival.log) < acked)
        FAIL(c, "durable",
             "node 1 acknowledges only entries that it has synced",
             "node 1 acknowledged %u entries of the log %s, but after a power "
             "failure at this moment, node 1 recovers %s",
             acked, log_text(&l->rival.log, 0, l->rival.log.count).text,
             view_text(&view).text);
    if (log_common(&view.log, &c->committed) < index)
        FAIL(c, "own-disk",
             "node 1 counts itself toward a majority only for entries that it "
             "has synced",
             "node 1 applied entry %u of term %llu, which has a majority only "
             "with node 1; after a power failure at this moment, node 1 "
             "recovers %s",
             index, ULL(c->committed.at[index].term), view_text(&view).text);
}

/* ---- Clients ----------------------------------------------------------- */

static void check_result(struct leader *l, uint32_t number,
                         const struct reply *reply)
{
    const struct log *log = &l->c.committed;
    struct test_client *client = &l->clients[number];

    if (!reply->is_array || reply->count != 2) {
        client->is_refused = !reply_is_lost(reply);
        check_not_refused(l, number);
        return;
    }
    uint64_t index = strtoull(reply->words[0].bytes, NULL, 10);
    struct entry entry = {strtoull(reply->words[1].bytes, NULL, 10),
                          .command = number};

    client->is_committed = true;
    if (index > log->count || !entry_equal(log->at[index], entry))
        FAIL(&l->c, "seen-commit",
             "a client is told an index and a term only when its own command "
             "has been applied there",
             "client %u was told entry %llu of term %llu, but %s", number,
             ULL(index), ULL(entry.term),
             index > log->count ? "that entry has not been applied"
                                : "another entry was applied at that index");
}

/* A reply is short, and arrives whole. */
void leader_check_reply(struct conversation *c, uint64_t connection,
                        const void *data, size_t len)
{
    struct leader *l = (struct leader *)c;
    char text[REPLY_MAX_TEXT] = "";
    struct reply reply;
    uint32_t number = l->client_count;

    while (number > 0 && l->clients[number].connection != connection)
        number--;
    if (number == 0)
        return;
    l->clients[number].connection = 0;
    if (data == NULL)
        return;
    world_client_close(c->world, connection);
    memcpy(text, data, min_u64(len, sizeof(text) - 1));
    if (reply_read(text, &reply) == 0)
        return;
    if (c->run->trial->told != NULL) {
        char shown[REPLY_MAX_TEXT];

        reply_print(&reply, shown);
        conversation_tell(c, "node 1 replies to client %u: %.*s", number,
                          (int)strcspn(shown, shown[0] == '-' ? " " : ""),
                          shown);
    }
    if (l->clients[number].is_proposal)
        check_result(l, number, &reply);
}
