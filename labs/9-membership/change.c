/*
 * change.c - Elective: a leader gives a node a vote, or takes it away.
 *
 *     MEMBER ADD 4
 *        |  node 4 is sent the log already, as everybody who runs
 *        |  a round: how long until it has all that the log holds now?
 *        |  short enough: it keeps up, and may count
 *        v
 *     an entry with the new voters, which they, and only they, commit
 */
#include "co.h"
#include "membership.h"
#include "node.h"
#include "raft_msg.h"
#include "replication.h"
#include "retry.h"
#include "store.h"

#define ROUNDS  10 /* thesis, section 4.2.1 */
#define SILENCE 10 /* longest election timeouts that a newcomer may be silent */
#define CATCH_UP_MS \
    60000 /* for all rounds: who needs longer is asked for again */

/* Of each node, by id: what it has answered to AppendEntries. */
static struct {
    uint64_t term;      /* in which it was sent; 0: never */
    uint64_t match;     /* the log matches up to here */
    uint64_t silent_us; /* since when no call has got an answer; 0: it has */
} heard[MAX_NODES];

/* Every call that this node makes. */
static int await_calling(void *arg, struct rpc_chain rest,
                         const struct rpc_call *call, struct buf *reply)
{
    size_t begin = reply->len;
    int outcome = await_next_client(rest, call, reply);
    struct append_entries args;
    struct append_reply answer;

    if (outcome == OK)
        heard[call->peer].silent_us = 0; /* also if it is sent a snapshot */
    else if (heard[call->peer].silent_us == 0)
        heard[call->peer].silent_us = node_now_us();
    if (outcome != OK || call->method != METHOD_APPEND_ENTRIES ||
        get_append_entries(call->body, &args) != OK ||
        get_append_reply(bytes_of(reply->data + begin, reply->len - begin),
                         &answer) != OK ||
        !answer.success || answer.term != args.term)
        return outcome;
    if (args.term > heard[call->peer].term) {
        heard[call->peer].term = args.term;
        heard[call->peer].match = answer.match_index;
    } else if (args.term == heard[call->peer].term &&
               answer.match_index > heard[call->peer].match) {
        heard[call->peer].match = answer.match_index;
    }
    return outcome;
}

void membership_start(void)
{
    rpc_intercept_client(await_calling, NULL);
}

/* Your code here. */

enum changed await_member_add(int id)
{
    /* Your code here. */
    return CHANGED_BUSY;
}

enum changed await_member_remove(int id)
{
    /* Your code here. */
    return CHANGED_BUSY;
}
