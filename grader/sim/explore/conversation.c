/*
 * conversation.c - see conversation.h and peers.h.
 */
#include "conversation.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "../../net/alloc.h"

/* The callbacks' argument belongs to the trial's watch. */
static struct conversation *current;

bool conversation_is_over(const struct conversation *c)
{
    return c->is_stopped || c->run->result->has_failed;
}

void conversation_tell(const struct conversation *c, const char *format, ...)
{
    FILE *out = c->run->trial->told;
    va_list args;

    if (c->is_quiet || conversation_is_over(c))
        return;
    fprintf(out, "Z %llu ", ULL(world_now_us(c->world)));
    va_start(args, format);
    vfprintf(out, format, args);
    va_end(args);
    fputc('\n', out);
}

/* ---- Frames and clients ------------------------------------------------ */

void frame_begin(struct blob *out, enum frame_type type, uint16_t method,
                 uint64_t call_id)
{
    out->len = 4; /* the length is not known yet */
    blob_put(out, FRAME_MAGIC, 1);
    blob_put(out, type, 1);
    blob_put(out, method, 2);
    blob_put(out, call_id, 8);
}

void frame_begin_request(struct blob *out, uint16_t method, uint64_t call_id,
                         uint32_t budget_ms)
{
    frame_begin(out, FRAME_REQUEST, method, call_id);
    blob_put(out, budget_ms, 4);
    blob_put(out, 0, 8); /* no client, */
    blob_put(out, 0, 8); /* and no sequence number */
}

void conversation_send(struct world *world, int peer, uint64_t stream,
                       struct blob *frame)
{
    size_t len = frame->len;

    frame->len = 0;
    blob_put(frame, len - 4, 4);
    frame->len = len;
    world_seat_send(world, peer, stream, frame->data, len);
}

void conversation_put_vote(struct blob *out, uint64_t term, uint32_t candidate,
                           const struct log *log)
{
    blob_put(out, term, 8);
    blob_put(out, candidate, 4);
    blob_put(out, log->count, 8);
    blob_put(out, log->at[log->count].term, 8);
}

void conversation_put_append(const struct conversation *c, struct blob *out,
                             const struct append_request *head,
                             const struct log *log)
{
    const struct entry *prev = &log->at[head->prev_log_index];

    blob_put(out, head->term, 8);
    blob_put(out, head->leader, 4);
    blob_put(out, head->prev_log_index, 8);
    blob_put(out, prev->term, 8);
    blob_put(out, head->leader_commit, 8);
    blob_put(out, head->count, 4);
    for (uint32_t i = 1; i <= head->count; i++) {
        blob_put(out, prev[i].term, 8);
        entry_encode(out, prev[i], c->command_bytes);
    }
}

uint64_t conversation_ask(struct world *world, const char *words)
{
    char text[2 * ENTRY_MAX_BYTES];
    uint64_t client = world_client(world, NODE, PORT_RESP);
    int count = 1;

    for (const char *at = words; *at != '\0'; at++)
        count += *at == ' ';
    int used = sprintf(text, "*%d\r\n", count);
    for (int len; count-- > 0; words += len + 1) {
        len = (int)strcspn(words, " ");
        used += sprintf(text + used, "$%d\r\n%.*s\r\n", len, len, words);
    }
    world_client_send(world, client, text, (size_t)used);
    return client;
}

/* ---- What the node does ------------------------------------------------ */

static void on_sent(void *arg, const struct seen_frame *seen)
{
    if (current->inner.sent != NULL)
        current->inner.sent(arg, seen);
    if (seen->from == NODE)
        current->role->sent(current, seen);
}

static void check_applied(struct conversation *c, uint64_t index,
                          struct entry entry)
{
    struct log *log = &c->committed;

    if (index == log->count + 1 && c->role->commits != NULL &&
        c->role->commits(c, log->count + 1, entry))
        log->at[++log->count] = entry;
    if (conversation_is_over(c))
        return;
    if (index > log->count)
        FAIL(c, "apply-committed", "node 1 applies only committed entries",
             "node 1 applied entry %llu of term %llu, but only %u entries are "
             "known to be committed",
             ULL(index), ULL(entry.term), log->count);
    else if (!entry_equal(entry, log->at[index]))
        FAIL(c,
             entry.term == log->at[index].term ? "state-machine-safety"
                                               : "apply-committed",
             "node 1 applies only committed entries",
             "node 1 applied entry %llu of term %llu%s, but the committed log "
             "is %s",
             ULL(index), ULL(entry.term),
             entry.term == log->at[index].term ? " with other bytes" : "",
             log_text(log, 0, log->count).text);
    c->applied = (uint32_t)min_u64(index, log->count);
}

/* A snapshot that the node takes or restores holds committed entries only. */
static void check_snapshot(struct conversation *c, const char *verb,
                           uint64_t index, uint64_t term, const void *summary,
                           size_t len)
{
    const struct log *log = &c->committed;
    struct blob wanted;

    TELL(c, "node 1 %s a snapshot up to entry %llu of term %llu", verb,
         ULL(index), ULL(term));
    if (index > log->count || term != log->at[index].term) {
        FAIL(c, "snapshot-equal", "a snapshot ends with a committed entry",
             "node 1 %s a snapshot up to entry %llu of term %llu, but the "
             "committed log is %s",
             verb, ULL(index), ULL(term), log_text(log, 0, log->count).text);
        return;
    }
    c->highest_base = (uint32_t)max_u64(c->highest_base, index);
    if (c->has_members)
        return;
    log_snapshot(&wanted, log, (uint32_t)index, c->command_bytes);
    if (!snapshot_has_summary(&wanted, summary, len))
        FAIL(c, "snapshot-equal",
             "a snapshot holds exactly the state after its last entry",
             "node 1 %s a snapshot up to entry %llu with other contents", verb,
             ULL(index));
}

static void on_machine(void *arg, const struct act *act)
{
    struct conversation *c = current;

    c->inner.machine(arg, act);
    if (act->kind == ACT_APPLY) {
        TELL(c, "node 1 applies entry %llu of term %llu", ULL(act->index),
             ULL(act->term));
        check_applied(c, act->index,
                      entry_decode(act->term, act->data, act->len, SIZE_MAX,
                                   c->command_bytes));
        return;
    }
    check_snapshot(c, act->kind == ACT_SNAPSHOT ? "takes" : "restores",
                   act->index, act->term, act->data, act->len);
    if (act->kind == ACT_RESTORE)
        c->applied = (uint32_t)min_u64(act->index, c->committed.count);
}

static void on_act(void *arg, int id, const char *what, uint64_t a, uint64_t b,
                   const void *data, size_t len)
{
    if (current->inner.act != NULL)
        current->inner.act(arg, id, what, a, b, data, len);
    current->is_opened |= strcmp(what, "opened") == 0;
}

static void on_ended(void *arg, int id, enum world_end end, const char *how)
{
    struct conversation *c = current;

    if (end == END_FATAL)
        TELL(c, "node 1 exits");
    else if (end == END_KILLED && strcmp(how, "killed") != 0)
        TELL(c, "node 1 %.*s", (int)strcspn(how, "\n"), how); /* crash point */
    c->is_opened = false;
    c->applied = 0;
    c->disk_version++;
    if (c->role->node_ended != NULL)
        c->role->node_ended(c);
    c->inner.ended(arg, id, end, how);
}

static void on_client(void *arg, uint64_t client, const void *data, size_t len)
{
    struct conversation *c = current;

    probe_received(&c->probe, client, data, len);
    if (c->role->client != NULL)
        c->role->client(c, client, data, len);
}

static void on_seat_up(void *arg, int seat, uint64_t stream, int peer,
                       bool is_dialled)
{
    current->is_connected[seat] |= stream == current->streams[seat];
}

static void on_seat_down(void *arg, int seat, uint64_t stream)
{
    if (stream != current->streams[seat])
        return;
    current->streams[seat] = 0;
    current->is_connected[seat] = false;
}

/* The links have no faults, so only whole frames arrive. */
static void on_seat_bytes(void *arg, int seat, uint64_t stream,
                          const void *data, size_t len)
{
    struct conversation *c = current;
    struct frame_decoder decoder = {0};
    struct frame frame;
    struct blob pong;

    frame_feed(&decoder, data, len);
    while (frame_next(&decoder, &frame) == FRAME_WHOLE) {
        if (frame.type == FRAME_PING) {
            frame_begin(&pong, FRAME_PONG, frame.method, frame.call_id);
            conversation_send(c->world, seat, stream, &pong);
        } else if (frame.type == FRAME_REQUEST && c->role->request != NULL) {
            c->role->request(c, seat, stream, &frame);
        }
    }
    frame_free(&decoder);
}

struct conversation *peers_new(struct run *run, struct world_watch *watch)
{
    enum trial_kind kind = run->trial->kind;
    const struct role *role = trial_has_follower(kind) ? &follower_role
                                                       : &leader_role;
    struct conversation *c = alloc_new(role->size_bytes);

    c->run = run;
    c->role = role;
    c->inner = *watch;
    c->nodes = run->trial->nodes;
    c->has_snapshots = kind != TRIAL_FOLLOWER && kind != TRIAL_LEADER;
    c->has_members = kind == TRIAL_FOLLOWER_MEMBERS;
    watch->sent = on_sent;
    watch->machine = on_machine;
    watch->act = on_act;
    watch->ended = on_ended;
    watch->client = on_client;
    watch->seat_up = on_seat_up;
    watch->seat_bytes = on_seat_bytes;
    watch->seat_down = on_seat_down;
    if (role->begin != NULL)
        role->begin(c);
    return current = c;
}

void peers_free(struct conversation *c)
{
    if (c != NULL && c->role->end != NULL)
        c->role->end(c);
    current = NULL;
    free(c);
}
