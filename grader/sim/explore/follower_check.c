/*
 * follower_check.c - what a follower may reply, and what it must then keep. See
 * follower.h.
 *
 * The node may serve overlapping requests in any order, store part of a request,
 * reply late, or reply with an error. So there is no model that predicts replies.
 * Instead, each reply must be true in some order, and is a promise from then on:
 *
 *     acknowledged entries stay in the log and on the disk, until a later leader
 *     with another log has sent a request
 *
 * grader/rules checks terms and votes, across restarts too.
 */
#include "follower.h"

/* How many of the entries acknowledged in a term the node must still hold. */
static uint32_t still_promised(const struct follower *f,
                               const struct promises *promises, int record)
{
    const struct term_record *own = &f->records[record];
    uint32_t count = promises->acked[record];

    for (int i = 0; i < f->record_count && count > 0; i++)
        if (f->records[i].has_leader && f->records[i].term > own->term)
            count = (uint32_t)min_u64(
                count, log_common(&own->log, &f->records[i].log));
    return count;
}

uint32_t follower_must_hold(const struct follower *f,
                            const struct promises *promises,
                            const struct log *log)
{
    uint64_t count = 0;

    for (int i = 0; i < f->record_count; i++)
        count = max_u64(count, min_u64(still_promised(f, promises, i),
                                       log_common(&f->records[i].log, log)));
    return (uint32_t)count;
}

bool follower_is_installing(const struct follower *f)
{
    for (uint32_t id = 1; id <= f->call_count; id++)
        if (f->calls[id].is_open &&
            f->calls[id].request.method == METHOD_SNAPSHOT)
            return true;
    return false;
}

/* Saying no is always safe. It is no failure if the node may have been unable to
 * handle the request: in time, on a failing disk, or during an installation. */
static bool may_decline(const struct follower *f, const struct call *call)
{
    return call->request.budget_ms != 0 || f->c.run->had_bad_disk[0] ||
           call->overlaps_install;
}

/* ---- Replies ----------------------------------------------------------- */

/* Returns whether the node replied in the request's term. */
static bool check_term(struct follower *f, const struct call *call,
                       uint64_t term)
{
    uint64_t least = call->shown_term;

    if (term < least || term > f->top_term)
        FAIL(&f->c, term < least ? "term-kept" : "term-taken",
             "a reply carries the highest term that node 1 has seen",
             "node 1 replied with term %llu; it had shown term %llu before, "
             "and the highest term in any request is %llu",
             ULL(term), ULL(least), ULL(f->top_term));
    f->is_disk_check_due |= term > f->shown_term;
    f->shown_term = max_u64(f->shown_term, term);
    return term == call->request.term;
}

static void acknowledge(struct follower *f, struct call *call, uint64_t index)
{
    const struct log *log = &f->records[call->record].log;
    uint8_t *acked = &f->promises.acked[call->record];

    if (index > log->count) {
        FAIL(&f->c, "match-true",
             "node 1 acknowledges only entries of the leader's log",
             "node 1 acknowledged %llu entries, but the leader's log is %s",
             ULL(index), log_text(log, 0, log->count).text);
        return;
    }
    f->is_disk_check_due |= index > follower_must_hold(f, &f->promises, log);
    *acked = (uint8_t)max_u64(*acked, index);
    call->is_accepted = true;
    call->match_index = (uint32_t)index;
}

static void check_granted(struct follower *f, const struct call *call)
{
    const struct request *r = &call->request;

    if (!f->records[call->record].has_vote) {
        f->is_disk_check_due = true;
        f->disk_version =
            UINT64_MAX; /* only a new copy's start checks the vote */
    }
    f->records[call->record].has_vote = true;
    for (int i = 0; i < f->record_count; i++) {
        const struct log *log = &f->records[i].log;
        uint32_t count = still_promised(f, &f->promises, i);

        if (f->records[i].term < r->term &&
            !log_is_up_to_date(r->index, call->last_term, log, count))
            FAIL(&f->c, "log-check",
                 "node 1 votes only for a candidate whose log is at least as "
                 "up to date as its own",
                 "node 1 had acknowledged the log %s, and voted for node %u, "
                 "whose last log index is %u and last log term is %llu",
                 log_text(log, 0, count).text, r->from, r->index,
                 ULL(call->last_term));
    }
}

static void check_refused(struct follower *f, const struct call *call)
{
    const struct request *r = &call->request;
    const struct term_record *record = &f->records[call->record];
    bool may_be_behind = call->last_term != f->offered_term
                             ? call->last_term < f->offered_term
                             : r->index < f->offered_index;

    if (record->candidates == 1u << r->from && !record->has_leader &&
        !may_be_behind && !f->c.has_members && !may_decline(f, call))
        FAIL(&f->c, "vote-granted",
             "node 1 votes for the only candidate of a term, if no entry that "
             "node 1 has received is more up to date than the candidate's log",
             "node 1 refused its vote in term %llu to node %u, whose last log "
             "index is %u and last log term is %llu",
             ULL(r->term), r->from, r->index, ULL(call->last_term));
}

static void check_vote(struct follower *f, struct call *call,
                       const struct vote_answer *m)
{
    TELL(&f->c, "node 1 %s node %u, with term %llu",
         m->granted ? "votes for" : "refuses its vote to", call->request.from,
         ULL(m->term));
    if (check_term(f, call, m->term))
        (m->granted ? check_granted : check_refused)(f, call);
}

static void check_append(struct follower *f, struct call *call,
                         const struct append_answer *m)
{
    const struct request *r = &call->request;
    const struct log *log = &f->records[call->record].log;

    if (m->success)
        TELL(
            &f->c,
            "node 1 acknowledges entries up to %llu to node %u, with term %llu",
            ULL(m->match_index), r->from, ULL(m->term));
    else
        TELL(&f->c, "node 1 rejects node %u's request, with term %llu", r->from,
             ULL(m->term));
    if (!check_term(f, call, m->term))
        return;
    /* A request that starts inside a snapshot may be accepted or rejected. */
    if (m->success)
        acknowledge(f, call, m->match_index);
    else if (r->index >= f->c.highest_base && !may_decline(f, call) &&
             r->index <= follower_must_hold(f, &call->before, log))
        FAIL(&f->c, "match-kept",
             "node 1 accepts a request that follows entries that it has "
             "acknowledged",
             "node 1 had acknowledged the log %s, and rejected a request with "
             "prev_log_index %u and prev_log_term %llu",
             log_text(log, 0, follower_must_hold(f, &call->before, log)).text,
             r->index, ULL(log->at[r->index].term));
}

static void check_chunk(struct follower *f, struct call *call,
                        const struct snapshot_answer *m)
{
    const struct request *r = &call->request;
    bool is_complete = m->next_offset >= call->snapshot_bytes;

    if (m->term != r->term)
        TELL(&f->c, "node 1 rejects node %u's chunk, with term %llu", r->from,
             ULL(m->term));
    else if (is_complete)
        TELL(&f->c,
             "node 1 acknowledges the snapshot up to entry %u to node %u",
             r->index, r->from);
    else
        TELL(&f->c, "node 1 asks node %u for the snapshot's bytes from %llu on",
             r->from, ULL(m->next_offset));
    if (check_term(f, call, m->term) && is_complete)
        acknowledge(f, call, r->index);
}

void follower_check_reply(struct follower *f, const struct seen_frame *seen)
{
    const struct frame *frame = seen->frame;
    struct message_reply reply;
    struct vote_answer vote;
    struct append_answer append;
    struct snapshot_answer chunk;

    if (frame->type != FRAME_REPLY || frame->call_id > f->call_count ||
        !f->calls[frame->call_id].is_open ||
        !message_reply(frame->payload, frame->payload_len, &reply))
        return;
    struct call *call = &f->calls[frame->call_id];
    enum message_method method = call->request.method;

    call->is_open = false;
    if (reply.outcome != 0)
        TELL(&f->c, "node 1 replies to node %d with an error", seen->to);
    else if (method == METHOD_VOTE &&
             message_vote_answer(reply.body, reply.body_len, &vote))
        check_vote(f, call, &vote);
    else if (method == METHOD_APPEND &&
             message_append_answer(reply.body, reply.body_len, &append))
        check_append(f, call, &append);
    else if (method == METHOD_SNAPSHOT &&
             message_snapshot_answer(reply.body, reply.body_len, &chunk))
        check_chunk(f, call, &chunk);
}

/* ---- The log ----------------------------------------------------------- */

/* Who holds the log that is checked. */
struct holder {
    const char *has;       /* "node 1 has" */
    const char *lost_rule; /* if promised entries are missing */
    bool knows_voters;     /* it is not in the middle of an installation */
};

static bool is_prefix_of_a_leaders_log(const struct follower *f,
                                       const struct log *log)
{
    for (int i = 0; i < f->record_count; i++)
        if (log_common(log, &f->records[i].log) == log->count)
            return true;
    return log->count == 0;
}

static void check_view(struct follower *f, const struct view *view,
                       const struct promises *promises, struct holder holder)
{
    struct conversation *c = &f->c;
    uint32_t voters = log_voters(&view->log, FIRST_VOTERS);

    if (!is_prefix_of_a_leaders_log(f, &view->log))
        FAIL(c, "log-matching",
             "node 1's log, including any compacted part, is a prefix of some "
             "leader's log",
             "%s %s, which no leader had; the committed log is %s", holder.has,
             view_text(view).text,
             log_text(&c->committed, 0, c->committed.count).text);
    for (int i = 0; i < f->record_count; i++) {
        const struct term_record *record = &f->records[i];
        uint32_t count = still_promised(f, promises, i);

        if (log_common(&view->log, &record->log) < count)
            FAIL(c, holder.lost_rule,
                 "node 1 holds the entries that it has acknowledged, until a "
                 "later leader's log contradicts them",
                 "node 1 acknowledged the log %s in term %llu, but %s %s",
                 log_text(&record->log, 0, count).text, ULL(record->term),
                 holder.has, view_text(view).text);
    }
    if (c->has_members && holder.knows_voters && view->voters != voters)
        FAIL(c, "voters-of-log",
             "MEMBERS returns the latest configuration in the log or, if the "
             "log has none, in the snapshot",
             "%s %s, so the voters are %s, but MEMBERS returned %s", holder.has,
             view_text(view).text, nodes_text(voters).text,
             view->voters != 0 ? nodes_text(view->voters).text : "none");
}

static void check_running(struct follower *f, const char *lost_rule)
{
    struct promises promises =
        f->promises; /* later ones may not be in the view */
    struct holder holder = {"node 1 has", lost_rule,
                            !follower_is_installing(f)};
    uint32_t applied = f->c.applied;
    struct view view;

    if (!conversation_inspect(&f->c, &view))
        return;
    holder.knows_voters &= applied >= view.base;
    check_view(f, &view, &promises, holder);
}

void follower_check_log(struct follower *f)
{
    bool has_restarted = f->c.starts > 1 && f->call_count == f->calls_at_end;

    check_running(f, has_restarted ? "durable" : "match-true");
}

void follower_check_disk(struct follower *f)
{
    struct trial_result *result = f->c.run->result;

    bool is_known = f->disk_version == f->c.disk_version &&
                    f->disk.term >= f->shown_term;

    f->disk_version = f->c.disk_version;
    if (is_known || conversation_inspect_disk(&f->c, &f->disk))
        check_view(f, &f->disk, &f->promises,
                   (struct holder){"after a power failure at this moment, node "
                                   "1 recovers",
                                   "durable", true});
    if (!result->has_failed)
        return;
    /* If the log in memory is wrong too, the disk is not the cause. */
    struct trial_result on_disk = *result;
    result->has_failed = false;
    f->c.is_quiet = true;
    check_running(f, "match-true");
    if (!result->has_failed)
        *result = on_disk;
}
