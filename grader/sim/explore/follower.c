/*
 * follower.c - sends a schedule's requests to node 1. See follower.h.
 */
#include "follower.h"

#include <string.h>

#define REPLY_WAIT_US 2000000 /* at the end, for the replies to open calls */
#define LAST_REQUESTS 200     /* to bring the node up to date */
#define TOLD_REQUESTS 3       /* of these, in a report */

static bool reject(struct follower *f, const char *why)
{
    run_fail(f->c.run, "schedule", NO_NODE,
             "the schedule contains only requests that Raft allows", "%s", why);
    return false;
}

/* Returns the index of a term's record, or -1 if there are too many. */
static int record_of(struct follower *f, uint64_t term)
{
    for (int i = 0; i < f->record_count; i++)
        if (f->records[i].term == term)
            return i;
    if (f->record_count == MAX_TERMS)
        return -1;
    f->records[f->record_count].term = term;
    return f->record_count++;
}

/* Extends `known` to the first `count` entries of a log, unless they conflict. */
static bool extend(struct log *known, const struct log *log, uint32_t count)
{
    if (log_common(known, log) < min_u64(known->count, count))
        return false;
    if (count > known->count)
        log_copy(known, log, count);
    return true;
}

/* Records what a leader's request tells node 1. */
static bool note_leader(struct follower *f, struct term_record *record,
                        const struct request *r, const struct log *log)
{
    bool is_append = r->method == METHOD_APPEND;
    uint32_t last = r->index + (is_append ? r->count : 0);

    if (record->has_leader && record->leader != r->from)
        return reject(f, "a term has two leaders");
    if (!extend(&record->log, log, log->count))
        return reject(f, "a leader changes an entry of its own log");
    if (!extend(&f->c.committed, log, is_append ? r->commit : last))
        return reject(f, "two leaders commit different entries");
    record->has_leader = true;
    record->leader = r->from;
    if ((!is_append || r->count > 0) &&
        !log_is_up_to_date(f->offered_index, f->offered_term, log, last)) {
        f->offered_index = last;
        f->offered_term = log->at[last].term;
    }
    if (!is_append)
        f->c.highest_base = (uint32_t)max_u64(f->c.highest_base, last);
    return true;
}

static bool put_chunk(struct follower *f, struct call *call, struct blob *out)
{
    const struct request *r = &call->request;
    struct blob state;

    if (!conversation_snapshot(&f->c, r->index, &state))
        return false;
    size_t offset = state.len * r->chunk / r->count;
    size_t end = state.len * (r->chunk + 1) / r->count;

    call->snapshot_bytes = state.len;
    blob_put(out, r->term, 8);
    blob_put(out, r->from, 4);
    blob_put(out, r->index, 8);
    blob_put(out, f->c.committed.at[r->index].term, 8);
    blob_put(out, offset, 8);
    blob_put(out, end == state.len, 1);
    blob_put(out, end - offset, 4);
    blob_add(out, state.data + offset, end - offset);
    return true;
}

static void tell_request(const struct follower *f, const struct request *r,
                         const struct log *log)
{
    char what[2 * LOG_MAX_TEXT];
    int used;

    if (r->method == METHOD_VOTE)
        used = sprintf(what, "requests a vote");
    else if (r->method == METHOD_SNAPSHOT)
        used = sprintf(what,
                       "sends chunk %u of %u of a snapshot up to entry %u",
                       r->chunk + 1, r->count, r->index);
    else
        used = sprintf(what, "sends %s after entry %u, commit index %u",
                       r->count > 0
                           ? log_text(log, r->index, r->index + r->count).text
                           : "no entries",
                       r->index, r->commit);
    if (r->budget_ms != 0)
        sprintf(what + used, ", and waits only %u ms", r->budget_ms);
    conversation_tell(&f->c, "node %u (term %llu, log %s) %s", r->from,
                      ULL(r->term), log_text(log, 0, log->count).text, what);
}

/* Returns the call, or NULL if the conversation is over. */
static struct call *send_request(struct follower *f, const struct request *r,
                                 const struct log *log)
{
    struct conversation *c = &f->c;
    int record = record_of(f, r->term);
    struct call *call = &f->calls[f->call_count + 1];
    struct blob frame;

    if (record < 0 || f->call_count == MAX_CALLS) {
        reject(f, "the schedule has too many terms or requests");
        return NULL;
    }
    if (r->method != METHOD_VOTE &&
        !note_leader(f, &f->records[record], r, log))
        return NULL;
    *call = (struct call){.request = *r,
                          .record = record,
                          .last_term = log->at[log->count].term,
                          .before = f->promises,
                          .shown_term = f->shown_term,
                          .is_open = true};
    f->top_term = max_u64(f->top_term, r->term);
    call->overlaps_install = follower_is_installing(f);
    for (uint32_t id = 1; r->method == METHOD_SNAPSHOT && id <= f->call_count;
         id++)
        f->calls[id].overlaps_install = true;
    frame_begin_request(&frame, r->method, ++f->call_count,
                        r->budget_ms != 0 ? r->budget_ms : PATIENT_MS);
    if (r->method == METHOD_VOTE) {
        f->records[record].candidates |= 1u << r->from;
        conversation_put_vote(&frame, r->term, r->from, log);
    } else if (r->method == METHOD_APPEND) {
        conversation_put_append(
            c, &frame,
            &(struct append_request){.term = r->term,
                                     .leader = r->from,
                                     .prev_log_index = r->index,
                                     .leader_commit = r->commit,
                                     .count = r->count},
            log);
    } else if (!put_chunk(f, call, &frame)) {
        return NULL;
    }
    if (c->run->trial->told != NULL)
        tell_request(f, r, log);
    conversation_send(c->world, (int)r->from, c->streams[r->from], &frame);
    return call;
}

/* Starts the node if it is down. A restarted node must have kept its promises. */
static bool connect_node(struct follower *f)
{
    while (conversation_connect(&f->c)) {
        if (f->c.starts == 1 || f->inspected_start == f->c.starts)
            return true;
        f->inspected_start = f->c.starts;
        follower_check_log(f);
    }
    return false;
}

/* Gives entries their commands, and all terms their offset. Lab 9's state machine
 * would not understand these commands, so its entries stay no-ops. */
static void fill_in(const struct conversation *c, struct request *r,
                    struct log *log)
{
    r->term += c->first_term;
    for (uint32_t index = 1; index <= log->count; index++) {
        struct entry *entry = &log->at[index];

        if (!c->has_members && (entry->term + index) % 4 != 0)
            entry->command = (uint32_t)(100 * entry->term + index);
        entry->term += c->first_term;
    }
}

static bool order(struct conversation *c, const char *line)
{
    struct follower *f = (struct follower *)c;
    struct request request;
    struct log log;

    if (strcmp(line, "inspect") == 0) {
        if (connect_node(f))
            follower_check_log(f);
        TELL(c, "the test reads node 1's %s",
             c->has_members ? "voters" : "log");
    } else if (request_parse(line, &request, &log)) {
        fill_in(c, &request, &log);
        if (connect_node(f))
            send_request(f, &request, &log);
    } else {
        return false;
    }
    return true;
}

static void sent(struct conversation *c, const struct seen_frame *seen)
{
    follower_check_reply((struct follower *)c, seen);
}

static void after_event(struct conversation *c)
{
    struct follower *f = (struct follower *)c;

    /* Lab 3's store is the kit's, and lab 9's was tested in lab 4. */
    if (c->has_snapshots && !c->has_members && c->is_opened)
        f->is_disk_check_due |= f->disk_version != c->disk_version;
    while (f->is_disk_check_due && !conversation_is_over(c)) {
        f->is_disk_check_due = false;
        follower_check_disk(f);
    }
}

static void node_ended(struct conversation *c)
{
    struct follower *f = (struct follower *)c;

    for (uint32_t id = 1; id <= f->call_count; id++)
        f->calls[id].is_open = false;
    f->calls_at_end = f->call_count;
}

/* ---- The end ----------------------------------------------------------- */

/* An error or a missing reply is like a lost message, so neither is a failure. */
static void wait_for_replies(struct follower *f, uint32_t first_id)
{
    uint64_t until_us = world_now_us(f->c.world) + REPLY_WAIT_US;

    for (uint32_t id = first_id; id <= f->call_count; id++)
        while (f->calls[id].is_open && conversation_step(&f->c, until_us))
            ;
}

/* The latest leader is elected again, and appends an entry. */
static struct request elect_last_leader(const struct follower *f,
                                        struct log *log)
{
    const struct term_record *latest = NULL;
    struct request r = {METHOD_APPEND, FIRST_PEER, .term = f->top_term + 1};

    for (int i = 0; i < f->record_count; i++)
        if (f->records[i].has_leader &&
            (latest == NULL || f->records[i].term > latest->term))
            latest = &f->records[i];
    *log = latest != NULL ? latest->log : (struct log){0};
    r.from = latest != NULL ? latest->leader : r.from;
    log->at[++log->count] = (struct entry){.term = r.term};
    r.commit = log->count;
    return r;
}

/* Sends the committed log until the node has applied all of it. */
static void catch_up(struct follower *f)
{
    struct conversation *c = &f->c;
    struct log log;
    struct request r = elect_last_leader(f, &log);
    uint64_t limit_us = world_now_us(c->world) + WAIT_US;
    uint32_t matched = 0;

    r.index = (uint32_t)max_u64(follower_must_hold(f, &f->promises, &log),
                                c->applied);
    for (int turn = 0; matched < log.count || c->applied < log.count; turn++) {
        if (turn == LAST_REQUESTS || world_now_us(c->world) > limit_us) {
            FAIL(c, "commits",
                 "after faults stop, node 1 stores and applies a leader's log",
                 "after %d requests, node 1 has acknowledged %u and applied %u "
                 "of %u committed entries",
                 turn, matched, c->applied, log.count);
            run_describe(c->run);
        }
        c->is_quiet = turn >= TOLD_REQUESTS;
        r.index = (uint32_t)max_u64(max_u64(r.index, matched), c->applied);
        r.count = log.count - r.index;
        const struct call *call = connect_node(f) ? send_request(f, &r, &log)
                                                  : NULL;
        if (call == NULL)
            return;
        wait_for_replies(f, f->call_count);
        bool has_advanced = call->is_accepted && call->match_index > matched;
        uint64_t until_us = world_now_us(c->world) + HEARTBEAT_US;

        matched = has_advanced ? call->match_index : matched;
        while (
            (matched == log.count ? c->applied < log.count : !has_advanced) &&
            conversation_step(c, until_us))
            ;
    }
}

static void finish(struct conversation *c)
{
    struct follower *f = (struct follower *)c;

    wait_for_replies(f, 1);
    if (connect_node(f))
        follower_check_log(f);
    if (!conversation_is_over(c))
        follower_check_disk(f);
    catch_up(f);
    if (!conversation_is_over(c))
        follower_check_log(f);
}

const struct role follower_role = {.size_bytes = sizeof(struct follower),
                                   .order = order,
                                   .finish = finish,
                                   .sent = sent,
                                   .after_event = after_event,
                                   .node_ended = node_ended};
