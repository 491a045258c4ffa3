/*
 * ledger_app.c - the node of labs 3 and 4: all the student's stages, and above
 * them the ledger (ledger.h) with the commands that tests and people give.
 *
 *     PROPOSE bytes [ms]  -> [index, term] once the command has been applied here
 *     ANSWER bytes [ms]   -> [index, term, what await_propose left in result]
 *     CONFIRM [ms]        -> OK once this node is known to lead
 *     LEDGER              -> [commands applied, their digest]
 *     WAITAPPLIED index   -> OK once that entry is applied or the term has changed
 *     INTERCEPTED         -> [calls of AppendEntries, handlers that changed tokens]
 *     LASTINDEX           -> the index of the log's last entry
 *     GIVEUP [bytes]      -> [enum proposed, last index, index, term]; see give_up
 *     PAD pieces          -> OK; later snapshots have that many pieces of padding
 *     SNAPSHOT            -> OK once a snapshot has been taken
 *
 * With a number of milliseconds the client gives up after that time: the call's
 * token fires.
 *
 * Whoever does not lead answers as a Redis Cluster would: -MOVED 0 host:port if
 * it knows the leader, else -CLUSTERDOWN. -LOST means that the leadership ended
 * first: the command may yet be committed, or never. -BUSY means not now.
 */
#include <string.h>

#include "app.h"
#include "boot.h"
#include "cancel.h"
#include "client.h"
#include "co.h"
#include "ledger.h"
#include "node.h"
#include "raft_msg.h"
#include "retry.h"
#include "store.h"
#include "word.h"

/* Opens a scope that ends when the client gives up, as its last word may say.
 * False, with an error for an answer: that word is no time. */
static bool open_limit(struct client_request *request, int place,
                       struct cancel *limit)
{
    uint64_t ms = 0;

    if (request->argc > place &&
        (word_to_uint(request->argv[place], &ms) != OK || ms == 0 ||
         ms > UINT32_MAX)) {
        resp_error(request->reply,
                   "ERR the time must be a number of milliseconds");
        return false;
    }
    cancel_open(limit);
    if (ms > 0)
        cancel_after(limit, (uint32_t)ms);
    return true;
}

/* Proposes a request's command. Returns whether that succeeded; the reply is then
 * complete except for the result, if there is one. */
static bool await_command(struct client_request *request, struct buf *result)
{
    struct proposal proposal;
    struct cancel limit;

    if (request->argv[1].len == 0) {
        resp_error(request->reply, "ERR a command has at least one byte");
        return false;
    }
    if (!open_limit(request, 2, &limit))
        return false;
    enum proposed proposed = app_is_recovering()
                                 ? PROPOSED_NOT_LEADER
                                 : await_propose(request->argv[1], &proposal,
                                                 result);
    cancel_close(&limit);
    if (proposed != PROPOSED_OK) {
        boot_answer_refusal(request->reply, proposed);
        return false;
    }
    resp_array(request->reply, result ? 3 : 2);
    resp_int(request->reply, (int64_t)proposal.index);
    resp_int(request->reply, (int64_t)proposal.term);
    return true;
}

static void propose(struct client_request *request)
{
    await_command(request, NULL);
}

/* The result starts with some bytes, because await_propose has to append. */
static void answer(struct client_request *request)
{
    struct buf result = {0};

    put_bytes(&result, bytes_text("answer:"));
    if (await_command(request, &result))
        resp_bulk(request->reply, buf_span(&result));
    buf_free(&result);
}

static void confirm(struct client_request *request)
{
    struct cancel limit;

    if (!open_limit(request, 1, &limit))
        return;
    enum proposed proposed = app_is_recovering() ? PROPOSED_NOT_LEADER
                                                 : await_leadership();
    cancel_close(&limit);
    if (proposed == PROPOSED_OK)
        resp_simple(request->reply, "OK");
    else
        boot_answer_refusal(request->reply, proposed);
}

static void ledger(struct client_request *request)
{
    resp_array(request->reply, 2);
    resp_int(request->reply, (int64_t)ledger_count());
    resp_int(request->reply, (int64_t)ledger_digest());
}

/* ---- Commands that only tests use ---------------------------------------- */

/* For tests: waits on raft.progress, as lab 5's reads do. */
static void await_applied(struct client_request *request)
{
    uint64_t term = raft.current_term;
    uint64_t index;

    if (word_to_uint(request->argv[1], &index) != OK) {
        resp_error(request->reply, "ERR the index must be a number");
        return;
    }
    while (raft.last_applied < index && raft.current_term == term) {
        if (await_cond(&raft.progress) != OK) {
            boot_answer_refusal(request->reply, PROPOSED_CANCELLED);
            return;
        }
    }
    resp_simple(request->reply, "OK");
}

static void last_index(struct client_request *request)
{
    resp_int(request->reply, (int64_t)store_last_index());
}

#define GIVE_UP_MS 20

/* The proposal of a GIVEUP, and the state when its call first waited. */
static struct {
    struct proposal proposal;
    struct proposal at_first_wait;
    uint64_t last_index;
} watched;

static void record_first_wait(void *arg)
{
    watched.at_first_wait = watched.proposal;
    watched.last_index = store_last_index();
}

/* For tests, one call at a time: proposes the command, or without one confirms the
 * leadership, under a token that fires soon. */
static void give_up(struct client_request *request)
{
    struct cancel limit;
    enum proposed proposed;

    co_spawn("first wait", record_first_wait, NULL);
    cancel_open(&limit);
    cancel_after(&limit, GIVE_UP_MS);
    if (app_is_recovering())
        proposed = PROPOSED_NOT_LEADER;
    else if (request->argc > 1 && request->argv[1].len > 0)
        proposed = await_propose(request->argv[1], &watched.proposal, NULL);
    else
        proposed = await_leadership();
    cancel_close(&limit);
    resp_array(request->reply, 4);
    resp_int(request->reply, proposed);
    resp_int(request->reply, (int64_t)watched.last_index);
    resp_int(request->reply, (int64_t)watched.at_first_wait.index);
    resp_int(request->reply, (int64_t)watched.at_first_wait.term);
}

/* For tests: what the interceptors have seen since the first INTERCEPTED. */
static struct {
    bool is_on;
    int64_t appends;
    int64_t changed_tokens;
} intercepted;

static int await_calling(void *arg, struct rpc_chain rest,
                         const struct rpc_call *call, struct buf *reply)
{
    intercepted.appends += call->method == METHOD_APPEND_ENTRIES;
    return await_next_client(rest, call, reply);
}

static int await_serving(void *arg, struct rpc_chain rest,
                         const struct rpc_request *request, struct buf *reply)
{
    struct cancel *token = co_token();
    int served = await_next_server(rest, request, reply);

    intercepted.changed_tokens += co_token() != token;
    return served;
}

static void report_intercepted(struct client_request *request)
{
    if (!intercepted.is_on) {
        rpc_intercept_client(await_calling, NULL);
        rpc_intercept_server(await_serving, NULL);
        intercepted.is_on = true;
    }
    resp_array(request->reply, 2);
    resp_int(request->reply, intercepted.appends);
    resp_int(request->reply, intercepted.changed_tokens);
}

/* For tests: padding makes a snapshot large, although the state needs no memory.
 * It cannot be mistaken for ledger data, because its first length is too large. */
#define PADDING_BYTE       0xff
#define MAX_PADDING_PIECES 250

static uint64_t padding_pieces;

static void set_padding(struct client_request *request)
{
    uint64_t pieces;

    if (word_to_uint(request->argv[1], &pieces) != OK ||
        pieces > MAX_PADDING_PIECES) {
        resp_error(request->reply, "ERR the number of pieces must be 0 to %d",
                   MAX_PADDING_PIECES);
        return;
    }
    padding_pieces = pieces;
    resp_simple(request->reply, "OK");
}

static void snapshot_padded(bool is_first, struct buf *piece)
{
    static uint64_t pieces_left;

    if (is_first)
        pieces_left = padding_pieces;
    ledger_machine.snapshot(is_first, piece);
    if (piece->len == 0 && pieces_left > 0) {
        pieces_left--;
        memset(buf_room(piece, MACHINE_PIECE_BYTES), PADDING_BYTE,
               MACHINE_PIECE_BYTES);
        piece->len = MACHINE_PIECE_BYTES;
    }
}

static int restore_padded(bool is_first, struct bytes piece)
{
    struct wire_in in = wire_in(piece);

    if (is_first)
        padding_pieces = 0;
    if (is_first || piece.len != MACHINE_PIECE_BYTES ||
        get_u32(&in) != UINT32_MAX)
        return ledger_machine.restore(is_first, piece);
    padding_pieces++;
    return OK;
}

void app_start(void)
{
    static struct machine machine;

    machine = ledger_machine;
    machine.snapshot = snapshot_padded;
    machine.restore = restore_padded;
    client_command("PROPOSE", 2, 3, propose);
    client_command("ANSWER", 2, 3, answer);
    client_command("CONFIRM", 1, 2, confirm);
    client_command("LEDGER", 1, 1, ledger);
    client_command("WAITAPPLIED", 2, 2, await_applied);
    client_command("INTERCEPTED", 1, 1, report_intercepted);
    client_command("LASTINDEX", 1, 1, last_index);
    client_command("GIVEUP", 1, 2, give_up);
    client_command("PAD", 2, 2, set_padding);
    boot_start(&machine);
}
