/*
 * progress.c - Lab 3: what a leader knows of each follower's log.
 */
// BEGIN SOLUTION:
/*
 * What has to be right is in two sentences (Figure 2, Rules for Servers,
 * Leaders, rule 3):
 *
 *     "If successful: update nextIndex and matchIndex for follower."
 *     "If AppendEntries fails because of log inconsistency: decrement nextIndex
 *     and retry."
 *
 * match is knowledge, and entries are committed by it: it rises, and only to
 * what a reply of this term confirms. next is a guess: a wrong one costs a
 * rejection, as long as
 *
 *     match < next <= last index + 1
 *
 * All else is there for speed: requests leave before earlier ones are answered,
 * and next goes back a term at a time. How much is sent depends on how sure the
 * guess is:
 *
 *                a success covers next - 1
 *             +-----------------------------+
 *             v                             |
 *        REPLICATE --- a rejection ----> PROBE <--+ a rejection
 *             |                           |  ^----+
 *             | an answer does         the same |
 *             | not come                  v  | the next heartbeat
 *             +----------------------> PAUSED
 *
 *   REPLICATE  the logs match before next: entries are sent as they come
 *   PROBE      they may not: one request at a time, without entries
 *   PAUSED     the follower does not answer: nothing before the next heartbeat
 *
 * An epoch begins whenever next is guessed anew. Replies of older epochs raise
 * match, and say nothing about next.
 */
// END SOLUTION
#include "progress.h"

#include "host.h"
#include "store.h"

// BEGIN SOLUTION:
enum state { REPLICATE, PROBE, PAUSED };

// END SOLUTION
/* Of one follower, since this leadership began. */
struct progress {
    uint64_t match; /* Figure 2's matchIndex */
    uint64_t next;  /* Figure 2's nextIndex */
    // BEGIN SOLUTION:
    // | /* Your fields here. */
    enum state state;  /* how it is sent to */
    uint64_t epoch;    /* rises with each new guess of next */
    uint32_t in_epoch; /* requests of this epoch without an answer yet */
    // END SOLUTION
};

static struct progress followers[MAX_NODES]; /* by id */

void progress_reset(void)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    for (int id = 0; id < MAX_NODES; id++)
        followers[id] = (struct progress){
            .next = store_last_index() + 1,
            .state = REPLICATE,
        };
    // END SOLUTION
}

uint64_t progress_match(int id)
{
    return followers[id].match;
}

uint64_t progress_next(int id)
{
    return followers[id].next;
}

bool progress_is_sure(int id)
{
    // BEGIN SOLUTION:
    // | /* Your code here, with step replication/spare-peer. */
    // | return true;
    return followers[id].state == REPLICATE;
    // END SOLUTION
}

bool progress_asks(int id)
{
    // BEGIN SOLUTION:
    // | /* Your code here, with step replication/repair-at-once. */
    // | return false;
    return followers[id].state == PROBE && followers[id].in_epoch == 0;
    // END SOLUTION
}

struct sent progress_send(int id, uint32_t count)
{
    struct progress *follower = &followers[id];
    struct sent sent = {
        .prev = follower->next - 1,
        .last = follower->next - 1 + count,
    };

    // BEGIN SOLUTION:
    // | /* Your code here. */
    sent.epoch = follower->epoch;
    follower->in_epoch++;
    follower->next = sent.last + 1;
    if (follower->state == PAUSED)
        follower->state = PROBE;
    // END SOLUTION
    return sent;
}

// BEGIN SOLUTION:
/* Guesses next anew: replies to what is under way say nothing about it. */
static void guess_next(struct progress *follower, uint64_t next,
                       enum state state)
{
    follower->next = next;
    follower->state = state;
    follower->epoch++;
    follower->in_epoch = 0;
}

/* A request has ended. Whether next still follows from what it asked. */
static bool is_fresh(struct progress *follower, const struct sent *sent)
{
    if (sent->epoch != follower->epoch)
        return false;
    follower->in_epoch--;
    return true;
}

// END SOLUTION
void progress_succeeds(int id, const struct sent *sent, uint64_t match_index)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    struct progress *follower = &followers[id];
    bool fresh = is_fresh(follower, sent);

    /* The reply speaks of this request's entries, perhaps of the first few of
     * them, and of none behind them. */
    if (match_index > sent->last)
        match_index = sent->last;
    bool has_risen = match_index > follower->match;
    if (has_risen)
        follower->match = match_index;

    if (follower->match + 1 >= follower->next) {
        follower->next = follower->match + 1;
        follower->state = REPLICATE;
    } else if (fresh && sent->last > follower->match) {
        /* It has stored a part: the rest is sent again. */
        guess_next(follower, follower->match + 1,
                   has_risen ? REPLICATE : PAUSED);
    }
    // END SOLUTION
}

// BEGIN SOLUTION:
/*
 * Where to look after a rejection at prev. Section 5.3: "the follower can include
 * the term of the conflicting entry and the first index it stores for that term.
 * With this information, the leader can decrement nextIndex to bypass all of the
 * conflicting entries in that term." Our logs match at best up to our last entry
 * of a term that is not higher.
 */
static uint64_t next_after_conflict(const struct progress *follower,
                                    uint64_t prev,
                                    const struct append_reply *answer)
{
    uint64_t next = answer->conflict_index;

    if (answer->conflict_term > 0) {
        uint64_t fit = prev;

        while (fit > store_base_index() &&
               store_term_at(fit) > answer->conflict_term)
            fit--;
        if (store_term_at(fit) == answer->conflict_term || fit + 1 < next)
            next = fit + 1;
    }
    if (next > prev) /* match < next <= prev */
        next = prev;
    return next > follower->match ? next : follower->match + 1;
}

// END SOLUTION
void progress_fails(int id, const struct sent *sent,
                    const struct append_reply *answer)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    struct progress *follower = &followers[id];

    if (!is_fresh(follower, sent))
        return;
    /* A follower that rejects what it acknowledged before is asked again with
     * the next heartbeat. */
    if (sent->prev > follower->match)
        guess_next(follower, next_after_conflict(follower, sent->prev, answer),
                   PROBE);
    else
        guess_next(follower, follower->next, PAUSED);
    // END SOLUTION
}

void progress_times_out(int id, const struct sent *sent)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    struct progress *follower = &followers[id];

    /* An idle heartbeat may be lost: the next one asks the same. */
    if (is_fresh(follower, sent) &&
        (sent->last > follower->match || follower->state == PROBE))
        guess_next(follower, follower->next, PAUSED);
    // END SOLUTION
}

void progress_restored(int id, uint64_t index)
{
    // BEGIN SOLUTION:
    // | /* Your code here. */
    if (index <= followers[id].match)
        return;
    followers[id].match = index;
    guess_next(&followers[id], index + 1, REPLICATE);
    // END SOLUTION
}
