/*
 * commits.c - Raft's rules of what is committed, and by which majority.
 *
 * An entry is known to be committed when a leader announces it, or a node
 * applies it. What a node can know to be committed is what leaders have told
 * it, and what it has counted as a leader itself.
 */
#include <string.h>

#include "known.h"

/*
 * A leader goes by the last membership in its own log, which nobody sees whole.
 * But it differs by one voter at most from one that was committed, and those
 * are in leaders' frames, or are the first. So no majority is smaller than that
 * of one voter less than the smallest membership seen so far.
 */
int judge_quorum(const struct judge *judge)
{
    int voters = judge->least_voters - judge->is_open;

    return voters > 0 ? voters / 2 + 1 : 1;
}

/* Whether a node has held an entry of this index while some leader before
 * `later` had it there, too, and no leader since has lacked it. */
static bool has_held(const struct judge *judge, int place, uint64_t index,
                     uint64_t entry_term, const struct term *later)
{
    const struct term *term = later->before;

    for (; term != NULL && term->number >= entry_term; term = term->before) {
        const struct fact *claim = table_find(&judge->claims, index,
                                              term->number);

        if (claim != NULL && claim->term != entry_term)
            return false;
        if (claim != NULL &&
            (term->leader == place || term->acked[place] >= index))
            return true;
    }
    return false;
}

/* Who has let somebody lead without a committed entry: a voter that had held it
 * itself. If none is known, or the leader has, it is the leader. */
static int accomplice(struct judge *judge, const struct fact *claim,
                      const struct fact *commit)
{
    const struct term *term = term_of(judge, claim->row.key[1]);
    uint64_t index = commit->row.key[0];

    if (has_held(judge, claim->place, index, commit->term, term))
        return claim->place;
    for (int i = 0; i < judge->count; i++)
        if ((term->votes[claim->place] >> i & 1) != 0 &&
            judge->nodes[i].is_judged &&
            has_held(judge, i, index, commit->term, term))
            return i;
    return claim->place;
}

/* "If a log entry is committed in a given term, then that entry will be present
 * in the logs of the leaders for all higher-numbered terms" (Figure 3). */
void leader_completeness(struct judge *judge, const struct fact *claim,
                         const struct fact *commit)
{
    const struct node *leader = &judge->nodes[claim->place];
    uint64_t term = claim->row.key[1];
    const struct node *culprit;
    char how[80] = "";

    if (judge->is_foreign || term <= commit->by_term ||
        claim->term == commit->term ||
        may_contradict(judge, claim->term, commit->term))
        return;
    culprit = &judge->nodes[accomplice(judge, claim, commit)];
    if (culprit != leader)
        snprintf(
            how, sizeof(how),
            "; node %d once had the committed entry, but voted for node %d",
            culprit->id, leader->id);
    broken_at(
        judge, culprit, "leader-completeness", term, commit->row.key[0],
        "node %d, the leader of term %llu, holds the committed entry %llu "
        "of term %llu (%s by node %d) in its log | frame %llu shows that "
        "the leader's entry %llu has term %llu%s",
        leader->id, U(term), U(commit->row.key[0]), U(commit->term),
        commit->frame != 0 ? "committed" : "applied",
        judge->nodes[commit->place].id, cite(judge, claim->frame),
        U(claim->row.key[0]), U(claim->term), how);
}

struct fact *entry_committed(struct judge *judge, int place, uint64_t frame,
                             uint64_t by_term, uint64_t index, uint64_t term)
{
    struct fact *commit = table_find(&judge->commits, index, 0);
    const struct fact *earliest = NULL;

    if (commit != NULL) {
        if (commit->term == term && by_term < commit->by_term)
            commit->by_term = by_term;
        return commit;
    }
    commit = table_add(&judge->commits, index, 0, sizeof(*commit));
    commit->term = term;
    commit->by_term = by_term;
    commit->frame = frame;
    commit->place = place;
    judge->top_commit = higher(judge->top_commit, index);
    for (const struct term *later = judge->terms;
         later != NULL && later->number > by_term; later = later->before) {
        const struct fact *claim = table_find(&judge->claims, index,
                                              later->number);

        if (claim != NULL && claim->term != term)
            earliest = claim;
    }
    if (earliest != NULL)
        leader_completeness(judge, earliest, commit);
    return commit;
}

/* The index that so many others have confirmed to the leader of a term. */
static uint64_t confirmed_index(const struct judge *judge,
                                const struct term *term, int others)
{
    uint64_t best = others == 0 ? UINT64_MAX : 0;

    for (int i = 0; i < judge->count && others > 0; i++) {
        int as_good = 0;

        for (int j = 0; j < judge->count; j++)
            as_good += j != term->leader &&
                       term->match_index[j] >= term->match_index[i];
        if (i != term->leader && as_good >= others)
            best = higher(best, term->match_index[i]);
    }
    return best;
}

uint64_t majority_index(const struct judge *judge, const struct term *term)
{
    return confirmed_index(judge, term, judge_quorum(judge) - 1);
}

const char *list_acknowledged(const struct judge *judge,
                              const struct term *term,
                              char text[ACKNOWLEDGED_MAX_TEXT])
{
    const char *separator = "";
    int used = snprintf(
        text, ACKNOWLEDGED_MAX_TEXT,
        "its acknowledgements in term %llu were: ", U(term->number));

    for (int i = 0; i < judge->count && used < ACKNOWLEDGED_MAX_TEXT; i++) {
        size_t room = (size_t)(ACKNOWLEDGED_MAX_TEXT - used);

        if (i == term->leader)
            continue;
        if (term->match_index[i] == 0)
            used += snprintf(text + used, room, "%snode %d none", separator,
                             judge->nodes[i].id);
        else
            used += snprintf(text + used, room, "%snode %d up to %llu",
                             separator, judge->nodes[i].id,
                             U(term->match_index[i]));
        separator = ", ";
    }
    if (used >= ACKNOWLEDGED_MAX_TEXT)
        memcpy(text + ACKNOWLEDGED_MAX_TEXT - 4, "...", 4);
    return text;
}

uint64_t committable_index(const struct judge *judge, const struct term *term)
{
    uint64_t majority = majority_index(judge, term);

    return majority > term->old_high
               ? majority
               : confirmed_index(judge, term, judge->count - 1);
}

/* A leader is one of the majority that holds an entry only once its own disk
 * does. An entry of its term is written after it has asked for votes, and so is
 * the sync issued that covers it. Where a majority without it has confirmed,
 * its disk does not matter. */
void own_disk(struct judge *judge, const struct term *term, uint64_t index,
              const char *how, uint64_t frame)
{
    const struct node *node = &judge->nodes[term->leader];
    int others = 0;

    if (index <= node->known_commit || node->stood_term != term->number ||
        node->synced > node->stood_issued ||
        confirmed_index(judge, term, judge_quorum(judge)) >= index)
        return;
    for (int i = 0; i < judge->count; i++)
        others += i != term->leader && term->match_index[i] >= index;
    cite(judge, frame);
    broken_at(
        judge, node, "own-disk", term->number, index,
        "node %d, the leader of term %llu, commits entry %llu only when %d of "
        "%d nodes have it on disk | %s, when %d other %s acknowledged it, and "
        "the leader had completed no sync that it started after becoming a "
        "candidate",
        node->id, U(term->number), U(index), judge_quorum(judge), judge->count,
        how, others, others == 1 ? "node had" : "nodes had");
}

/* "If there exists an N such that N > commitIndex, a majority of matchIndex[i]
 * >= N, and log[N].term == currentTerm: set commitIndex = N" (Figure 2,
 * Leaders). What a leader knew to be committed before, it may announce at once.
 */
static void commit_quorum(struct judge *judge, const struct said *said,
                          const struct term *term)
{
    const struct node *node = &judge->nodes[said->from];
    uint64_t majority = majority_index(judge, term);
    int need = judge_quorum(judge);
    char acknowledged[ACKNOWLEDGED_MAX_TEXT];

    if (said->commit <= node->known_commit)
        return;
    if (majority < said->commit)
        broken_at(
            judge, node, "commit-quorum", said->term, said->commit,
            "node %d, the leader of term %llu, commits entry %llu only when "
            "%d of %d nodes (itself included) have that entry | the leader "
            "sent leader_commit %llu in frame %llu, when %s",
            node->id, U(said->term), U(said->commit), need, judge->count,
            U(said->commit), cite(judge, said->frame),
            list_acknowledged(judge, term, acknowledged));
    else if (committable_index(judge, term) < said->commit)
        broken_at(
            judge, node, "commit-own-term", said->term, said->commit,
            "node %d, the leader of term %llu, advances its commit index only "
            "after a majority has an entry of term %llu | the leader sent "
            "leader_commit %llu in frame %llu, when a majority had only "
            "earlier terms' entries; %s",
            node->id, U(said->term), U(said->term), U(said->commit),
            cite(judge, said->frame),
            list_acknowledged(judge, term, acknowledged));
}

/* commitIndex "increases monotonically" (Figure 2, State): what a node had
 * applied when it stood for election it knows to be committed. A request may
 * name less if its entries end there. */
static void commit_kept(struct judge *judge, const struct said *said)
{
    const struct node *node = &judge->nodes[said->from];

    if (node->stood_term == said->term && said->commit < node->stood_applied &&
        said->commit < said->last_index)
        broken_at(
            judge, node, "commit-kept", said->term, node->stood_applied,
            "node %d keeps a commit index of at least %llu, because it had "
            "applied that entry before it became a candidate in term %llu | "
            "the node sent leader_commit %llu in frame %llu",
            node->id, U(node->stood_applied), U(said->term), U(said->commit),
            cite(judge, said->frame));
}

void commits_sent(struct judge *judge, const struct said *said,
                  struct term *term)
{
    uint64_t index = higher(term->commit + 1, term->low);
    char how[80];

    commit_kept(judge, said);
    if (said->commit <= term->commit)
        return;
    commit_quorum(judge, said, term);
    snprintf(how, sizeof(how),
             "the leader sent leader_commit %llu in frame %llu",
             U(said->commit), U(said->frame));
    own_disk(judge, term, said->commit, how, said->frame);
    term->commit = said->commit;
    for (; index <= said->commit && index <= term->high; index++) {
        const struct fact *claim = table_find(&judge->claims, index,
                                              said->term);

        if (claim != NULL)
            entry_committed(judge, said->from, said->frame, said->term, index,
                            claim->term);
    }
}
