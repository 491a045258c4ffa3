/*
 * txn_words.c - a transaction in one word, and its steps by hand.
 *
 *     TXN TRANSFER amount key key [WITHIN ms] what both hold now; -LOST if the
 *                                             time runs out first
 *     TXN PREPARE shard counter writer home [LANE lane] command [; command] ...
 *                                             the replies of the commands; or
 *                                             -REFUSED, and why; -LOCKED, by
 *                                             whom, where, and the home of
 *                                             that; -OLD, and what has ended
 *     TXN END shard counter writer COMMIT     COMMITTED or ABORTED: what has
 *     TXN END shard counter writer ABORT      become of it
 *     TXN FORGET shard counter writer         OK
 *     TXN ROUTE shard [WITHIN ms]             OK once the lab's await_txn_route
 *                                             has reached the shard
 *     TXN RECENT                              see txn_status.c
 *     TXN STORED key                          this node's copy, even if locked
 *
 * The steps go to whichever group has the shard. Tests play dead coordinators
 * with them, and a deployed store refuses them.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "app.h"
#include "cancel.h"
#include "client.h"
#include "conclave_write_rate.h"
#include "kv_ask.h"
#include "kv_pairs.h"
#include "routing.h"
#include "sharding_app.h"
#include "txn_app.h"
#include "txn_lanes.h"

#define FIRST_WORD 6 /* of a Prepare's commands */

/* Reads what all of them begin with. */
static bool read_step(struct client_request *request, struct txn_entry *step)
{
    uint64_t shard;

    if (!conclave_check_test_step(request))
        return false;
    if (word_to_uint(request->argv[2], &shard) == OK && shard < SHARDS &&
        word_to_uint(request->argv[3], &step->stamp.counter) == OK &&
        word_to_uint(request->argv[4], &step->stamp.writer) == OK) {
        step->shard = (int)shard;
        return true;
    }
    resp_error(request->reply, "ERR a transaction step takes a shard from 0 to "
                               "15 and a transaction ID of two numbers");
    return false;
}

/* Has the shard execute it. False: an error has been written. */
static bool await_step(struct client_request *request,
                       const struct txn_entry *step, int lane,
                       struct buf *answer)
{
    if (!txn_step_is_valid(step)) {
        resp_error(
            request->reply,
            "ERR a step needs a counter below 2^63, and at most %d bytes "
            "of commands on keys of its own shard",
            MAX_PREPARE_BYTES);
        return false;
    }
    int outcome = await_txn_request(
        &(struct txn_request){.step = *step, .lane = lane}, answer);

    if (outcome != OK)
        resp_error(request->reply,
                   "LOST the step may or may not have been taken");
    return outcome == OK;
}

/* ---- PREPARE ------------------------------------------------------------- */

/* Reads "LANE lane", if it is there. False: an error has been written. */
static bool read_lane(struct client_request *request, int *lane)
{
    uint64_t number;

    *lane = NO_LANE;
    if (!word_is(request->argv[FIRST_WORD], "LANE"))
        return true;
    if (request->argc < FIRST_WORD + 3 ||
        word_to_uint(request->argv[FIRST_WORD + 1], &number) != OK ||
        number >= MAX_LANES)
        resp_error(
            request->reply,
            "ERR LANE takes a number from 0 to %d, and then the commands",
            MAX_LANES - 1);
    else if (!txn_uses_lanes())
        resp_error(request->reply, "ERR this lab does not use lanes");
    else
        *lane = (int)number;
    return *lane != NO_LANE;
}

/* Reads the commands between semicolons. Returns how many there are; 0: one of
 * them is none, and an error has been written. */
static int read_commands(struct client_request *request, int first,
                         struct kv_ask asks[], struct kv_list *list)
{
    int count = 0;

    for (int at = first; at < request->argc; count++) {
        struct client_request one = *request;
        one.argv += at;
        one.argc = 0;
        while (at < request->argc && !word_is(request->argv[at++], ";"))
            one.argc++;
        const struct kv_word *word = one.argc > 0 ? kv_find_word(one.argv[0])
                                                  : NULL;
        if (word)
            kv_ask_read_as(&asks[count], &one, word, list);
        if (!word || asks[count].wrong ||
            !kv_fits_transaction(&asks[count], list)) {
            resp_error(request->reply, "ERR not a valid command of the store");
            return 0;
        }
        asks[count].request = request;
    }
    return count;
}

static void put_votes(struct client_request *request,
                      const struct kv_ask asks[], int count,
                      struct bytes answer)
{
    struct buf *out = request->reply;
    struct wire_in in = wire_in(answer);
    struct kv_answer refusal;
    struct stamp stamp;
    struct lock lock;

    switch (get_vote(&in)) {
    case VOTE_YES:
        resp_array(out, count);
        for (int i = 0; i < count; i++)
            kv_reply(&asks[i], &in, out);
        break;
    case VOTE_REFUSED:
        refusal = get_kv_answer(&in);
        resp_error(out, "REFUSED %d %" PRIu64, (int)refusal.kind,
                   refusal.version);
        break;
    case VOTE_LOCKED:
        lock = get_lock(&in);
        resp_error(out, "LOCKED %" PRIu64 " %" PRIu64 " %d %d",
                   lock.stamp.counter, lock.stamp.writer, lock.shard,
                   lock.home);
        break;
    case VOTE_OLD:
        stamp = get_stamp(&in);
        resp_error(out, "OLD %" PRIu64 " %" PRIu64, stamp.counter,
                   stamp.writer);
        break;
    default:
        resp_error(out, "ERR the shard's vote is invalid");
        break;
    }
}

static void prepare(struct client_request *request)
{
    size_t most = (size_t)request->argc;
    struct kv_ask *asks = calloc(most, sizeof *asks);
    struct txn_entry step = {.act = TXN_PREPARE};
    struct kv_list list = {0};
    struct buf commands = {0};
    struct buf answer = {0};
    uint64_t home = 0;
    int lane;

    if (!asks)
        node_fatal("out of memory for a request");
    if (word_to_uint(request->argv[5], &home) != OK || home >= SHARDS) {
        resp_error(request->reply, "ERR the home must be a shard from 0 to 15");
    } else if (read_step(request, &step) && read_lane(request, &lane)) {
        int first = lane == NO_LANE ? FIRST_WORD : FIRST_WORD + 2;
        int count = read_commands(request, first, asks, &list);
        for (uint32_t i = 0; i < list.count; i++)
            put_kv_command(&commands, &list.all[i]);
        step.home = (int)home;
        step.commands = buf_span(&commands);
        if (count > 0 && await_step(request, &step, lane, &answer))
            put_votes(request, asks, count, buf_span(&answer));
    }
    buf_free(&answer);
    buf_free(&commands);
    free(list.all);
    free(asks);
}

/* ---- END, FORGET --------------------------------------------------------- */

static void end(struct client_request *request)
{
    struct txn_entry step = {.act = TXN_END,
                             .commits = word_is(request->argv[5], "COMMIT")};
    struct buf answer = {0};

    if (!step.commits && !word_is(request->argv[5], "ABORT"))
        resp_error(request->reply, "ERR COMMIT, or ABORT");
    else if (read_step(request, &step) &&
             await_step(request, &step, NO_LANE, &answer))
        resp_simple(request->reply,
                    answer.len > 0 && answer.data[0] ? "COMMITTED" : "ABORTED");
    buf_free(&answer);
}

static void forget(struct client_request *request)
{
    struct txn_entry step = {.act = TXN_FORGET};
    struct buf answer = {0};

    if (read_step(request, &step) &&
        await_step(request, &step, NO_LANE, &answer))
        resp_simple(request->reply, "OK");
    buf_free(&answer);
}

/* ---- ROUTE --------------------------------------------------------------- */

/* Routes an abort of the ID {0}. No transaction has that ID, so the step changes
 * nothing, and its answer is one byte. */
static void await_probe(int shard, struct buf *out)
{
    static const uint8_t earlier = 0xa5; /* already in the caller's buffer */
    struct buf entry = {0};
    struct buf answer = {0};

    put_txn_entry(&entry, &(struct txn_entry){.act = TXN_END, .shard = shard});
    put_u8(&answer, earlier);
    int outcome = await_txn_route(shard, buf_span(&entry), &answer);
    if (outcome == ROUTE_UNWRITTEN)
        resp_error(out, "ERR this node was built without the optional step "
                        "transactions/route-requests");
    else if (outcome == CANCELLED)
        resp_error(out, "LOST the shard has not answered");
    else if (outcome != OK)
        resp_error(out,
                   "ERR await_txn_route returned %d (%s), not OK or CANCELLED",
                   outcome, outcome_name(outcome));
    else if (answer.len != 2 || answer.data[0] != earlier)
        resp_error(out, "ERR await_txn_route returned OK, but has not appended "
                        "exactly one answer to its buffer");
    else
        resp_simple(out, "OK");
    buf_free(&answer);
    buf_free(&entry);
}

static void route(struct client_request *request)
{
    struct cancel scope;
    uint64_t shard;

    if (open_within(request, 3, &scope) == 3 &&
        word_to_uint(request->argv[2], &shard) == OK && shard < SHARDS)
        await_probe((int)shard, request->reply);
    else
        resp_error(request->reply, "ERR TXN ROUTE takes a shard from 0 to 15, "
                                   "and optionally WITHIN ms");
    cancel_close(&scope);
}

/* ---- TRANSFER ------------------------------------------------------------ */

#define TRANSFER_USAGE "ERR TXN TRANSFER amount from to [WITHIN ms]"

static const char *read_transfer(struct kv_ask *ask, struct kv_list *list)
{
    int64_t amount;

    if (word_to_int(ask->argv[2], &amount) != OK || amount < 0)
        return TRANSFER_USAGE;
    kv_add(ask, list, KV_INCRBY, &ask->argv[3], 1)->amount = -amount;
    kv_add(ask, list, KV_INCRBY, &ask->argv[4], 1)->amount = amount;
    return NULL;
}

static void put_balances(const struct kv_ask *ask, struct bytes answers)
{
    struct buf *out = ask->request->reply;
    struct wire_in in = wire_in(answers);
    struct kv_answer first = get_kv_answer(&in);

    if (kv_reply_error(ask, &first, out))
        return;
    resp_array(out, 2);
    resp_int(out, first.number);
    resp_int(out, get_kv_answer(&in).number);
}

static void transfer(struct client_request *request)
{
    static const struct kv_word word = {
        .name = "txn", .keys = {3, 4, 1}, .read = read_transfer};
    struct kv_list list = {0};
    struct buf answers = {0};
    struct cancel scope;
    struct kv_ask ask;
    enum proposed admitted;
    bool is_refused;

    kv_ask_read_as(&ask, request, &word, &list);
    if (open_within(request, 5, &scope) != 5)
        ask.wrong = TRANSFER_USAGE;
    if (ask.wrong)
        kv_reply_wrong(&ask, request->reply);
    else if ((admitted = await_conclave_rate_transaction(request->client,
                                                         &list)) != PROPOSED_OK)
        kv_reply_refusal(&ask, admitted, request->reply);
    else if (kv_below.await_together(list.all, list.count, &answers,
                                     &is_refused) == PROPOSED_OK)
        put_balances(&ask, buf_span(&answers));
    else
        resp_error(request->reply,
                   "LOST the transfer may or may not have taken effect");
    cancel_close(&scope);
    buf_free(&answers);
    free(list.all);
}

/* For the playground, where a GET would resolve an abandoned lock. */
static void stored(struct client_request *request)
{
    const struct pair *pair = pairs_count() > 0 ? pair_find(request->argv[2])
                                                : NULL;

    if (pair)
        resp_bulk(request->reply, buf_span(&pair->value));
    else
        client_put_null(request);
}

static const struct client_part parts[] = {
    {"end", 6, 6, end},           {"forget", 5, 5, forget},
    {"prepare", 7, 0, prepare},   {"recent", 2, 2, txn_status_put},
    {"route", 3, 5, route},       {"stored", 3, 3, stored},
    {"transfer", 5, 7, transfer}, {0}};

void txn_words_start(void)
{
    client_add(&(struct client_command){.name = "TXN",
                                        .min_argc = 2,
                                        .is_write = true,
                                        .is_abandonable = true,
                                        .parts = parts,
                                        .fn = await_part_with_deadline});
    client_command("CONCLAVE.COORDINATED", 1, 1,
                   conclave_txn_status_put_coordinated);
}
