/*
 * leases.c - why a leader may answer from its state: a majority has followed it
 * since it was asked; or, where nodes have lab 6, has promised to help nobody
 * else into office for the shortest election timeout. A promise is judged by
 * the fastest clock that there is, and by what a voter has answered.
 */
#include "known.h"

#define TOLERANCE_MS 50 /* see grader/conclave/common/tolerance.py */

void judge_leases(struct judge *judge)
{
    judge->has_leases = true;
}

/* Whether a voter's promise stands, which it gave by answering a request. */
static bool stands(const struct judge *judge, uint64_t since_us,
                   uint64_t now_us)
{
    return now_us < since_us + judge->silence_us;
}

/* "A leader must check whether it has been deposed before processing a
 * read-only request" (section 8): a majority has answered, in its term, what it
 * sent after the question; or before it, and promises still stand that were
 * given then. Where it calls followers with a sequence, nobody can say so. */
void judge_answered(struct judge *judge, int id, uint64_t now_us,
                    uint64_t frames_before, uint64_t asked_us,
                    const struct client_reply *reply)
{
    const struct node *node = &judge->nodes[judge_place(judge, id)];
    int need = judge_quorum(judge);
    int count = 1; /* itself */

    judge->now_us = now_us;
    for (int i = 0; i < judge->count; i++) {
        const struct said *request = node->followed[i];

        count +=
            request != NULL && request->term == node->led_term &&
            (request->frame > frames_before ||
             (judge->has_leases && stands(judge, request->now_us, asked_us)));
    }
    if (node->led_term == 0 || node->led_term < node->term ||
        node->has_sequences || count >= need)
        return; /* who does not lead may say something old */
    int known = judge->reported_count;

    broken(judge, node, judge->has_leases ? "leased" : "confirmed",
           frames_before,
           "node %d, which was elected in term %llu, answers a read only after "
           "%d of "
           "%d nodes (itself included) have replied to a request sent after "
           "the read arrived%s | it answered when only %d of the nodes "
           "counted toward that majority",
           id, U(node->led_term), need, judge->count,
           judge->has_leases ? ", or are still bound by a lease promise" : "",
           count);
    if (judge->reported_count > known)
        judge->reported[known].violation.reply = *reply;
}

/* Whether a promise may stand, however slow the clock: those of tests are ten
 * percent off at most. A node that ticks may end its promise late. */
static bool may_stand(const struct judge *judge, uint64_t since_us,
                      uint64_t now_us)
{
    return now_us <
           since_us + (judge->silence_us + TOLERANCE_MS * 1000) * 5 / 4;
}

/* Whether enough may have promised a leader to help nobody else. */
static bool may_lease(const struct judge *judge, const struct node *node,
                      uint64_t now_us)
{
    int count = 1; /* itself */

    for (int i = 0; i < judge->count; i++)
        count += node->followed[i] != NULL &&
                 node->followed[i]->term == node->led_term &&
                 may_stand(judge, node->followed[i]->now_us, now_us);
    return count >= judge_quorum(judge);
}

/* Who has promised nothing votes as Figure 2 says, and so enters the candidate's
 * term. */
static void released(struct judge *judge, const struct said *answer)
{
    const struct said *request = answer->answers;
    const struct node *node = &judge->nodes[answer->from];

    if (answer->term >= request->term || judge->is_open ||
        may_stand(judge, node->voice_us, request->came_us) ||
        (answer->term == node->led_term &&
         may_lease(judge, node, request->came_us)))
        return;
    broken(judge, node, "released", request->term,
           "node %d, which %s, adopts term %llu when it receives a RequestVote "
           "| the node refused and stayed in term %llu (frame %llu)",
           node->id,
           answer->term == node->led_term
               ? "is a leader without a lease"
               : "is not the leader and whose promise has expired",
           U(request->term), U(answer->term), cite(judge, answer->frame));
}

/* "If a server receives a RequestVote request within the minimum election
 * timeout of hearing from a current leader, it does not update its term or grant
 * its vote" (thesis, section 4.2.3). */
static void promise(struct judge *judge, const struct said *answer)
{
    const struct said *request = answer->answers;
    const struct node *node = &judge->nodes[answer->from];
    const struct said *voice = node->voice;
    bool is_entered = answer->term == request->term &&
                      answer->term > higher(node->outer_term, voice->term);

    if (request->came_us <= voice->came_us ||
        !stands(judge, voice->came_us, answer->now_us) ||
        (answer->kind == REFUSES && !is_entered))
        return;
    broken(judge, node, "promise", request->term,
           "node %d heard from the leader of term %llu (frame %llu), so for "
           "%.0f ms it neither votes nor adopts a candidate's term | %.1f ms "
           "later%s the node %s term %llu (frame %llu)",
           node->id, U(voice->term), cite(judge, voice->frame),
           (double)judge->silence_us / 1000,
           (double)(answer->now_us - voice->came_us) / 1000,
           node->life_us > voice->came_us ? ", after a restart," : "",
           answer->kind == VOTES ? "voted for a candidate in" : "adopted",
           U(request->term), cite(judge, answer->frame));
}

void leases_sent(struct judge *judge, const struct said *said)
{
    const struct said *request = said->answers;
    struct node *node = &judge->nodes[said->from];

    if (said->kind == ASKS_VOTE)
        node->outer_term = higher(node->outer_term, said->term);
    if (!judge->has_leases || request == NULL)
        return;
    if (request == node->unanswered) { /* a promise may begin that late */
        node->voice_us = judge->now_us;
        node->unanswered = NULL;
    }
    if (is_from_follower(said) && said->term == request->term &&
        !request->has_sequence &&
        (node->voice == NULL || request->came_us > node->voice->came_us))
        node->voice = request;
    else if (!is_from_follower(said)) {
        released(judge, said);
        if (node->voice != NULL)
            promise(judge, said);
    }
}

void leases_came(struct judge *judge, const struct said *said)
{
    struct node *node = &judge->nodes[said->to];

    if (is_from_leader(said) && said->term >= node->term) {
        node->voice_us = judge->now_us;
        node->unanswered = said;
    }
    if (said->kind != ASKS_VOTE)
        node->outer_term = higher(node->outer_term, said->term);
}
