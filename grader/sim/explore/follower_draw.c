/*
 * follower_draw.c - an abstract Raft cluster whose requests to node 1 become the
 * schedule. See follower.h.
 *
 * The actions are those of Raft's specification (Ongaro's thesis, appendix B and
 * chapter 4): an election, a client request, replication with commitment, and a
 * configuration change. A leader may send any part of its log, any commit index up
 * to its own, and a snapshot of any committed prefix. The network may lose, delay
 * and repeat every request, even long after its sender was deposed.
 *
 * The invariant: the abstract nodes satisfy Figure 3 of the Raft paper without any
 * vote or acknowledgment from node 1.
 */
#include <assert.h>
#include <stdlib.h>

#include "../../net/alloc.h"
#include "follower.h"
#include "peers_draw.h"

#define STEPS           60 /* actions in one conversation */
#define MAX_ELECTIONS   9
#define MAX_PROPOSED    12 /* a longer log grows only by new leaders' entries */
#define MAX_CHANGES     6  /* configuration entries in one log */
#define ALL_NODES       0x3eu
#define FOLLOWER_CHANCE 0x666f6c6c /* names the random stream */

struct leadership {
    uint32_t id;
    uint64_t term;
    struct log log;
    uint32_t commit;
    uint32_t match[LAST_PEER + 1];
    uint32_t sent;           /* the end of its last request to node 1 */
    struct request transfer; /* the next chunk of a snapshot; index 0: none */
};

/* A request that the network may deliver again. */
struct in_flight {
    struct request request;
    struct log log;
};

struct cluster {
    struct script script;
    enum trial_kind kind;
    uint64_t terms[LAST_PEER + 1];
    struct log logs[LAST_PEER + 1];
    struct log committed;
    uint64_t top_term;
    uint32_t elections;
    double divergence; /* how often a leader fails with entries of its own */
    double ask_rate; /* in lab 9: how often a request is followed by MEMBERS */
    struct leadership leaders[MAX_ELECTIONS];
    uint32_t leader_count;
    struct in_flight sent[3 * STEPS];
    uint32_t sent_count;

    /* An estimate of node 1's state. It only steers requests to the indexes where
     * a follower's behavior changes, and no check uses it. */
    struct log guess;
    uint64_t guess_term;
    uint32_t guess_commit;
    uint32_t guess_base;
};

/* ---- The network ------------------------------------------------------- */

static void update_guess(struct cluster *a, const struct request *r,
                         const struct log *log)
{
    uint32_t common = log_common(&a->guess, log);
    bool is_append = r->method == METHOD_APPEND;
    uint32_t last = r->index + (is_append ? r->count : 0);

    a->guess_term = max_u64(a->guess_term, r->term);
    if (r->term < a->guess_term || r->method == METHOD_VOTE ||
        (is_append ? r->index > common : r->chunk + 1 < r->count))
        return;
    if (common < last)
        log_copy(&a->guess, log, last);
    if (common < last && !is_append)
        a->guess_base = a->guess_commit = last;
    a->guess_commit = (uint32_t)max_u64(a->guess_commit,
                                        min_u64(r->commit, last));
}

static void inspect(struct cluster *a, struct leadership *unused)
{
    script_pause(&a->script);
    SCRIPT_ADD(&a->script, "inspect");
}

static void deliver(struct cluster *a, const struct in_flight *message)
{
    struct script *s = &a->script;
    struct request request = message->request;

    /* Lab 9's voters ignore candidates while they hear from a leader. */
    if (request.method == METHOD_VOTE && a->kind == TRIAL_FOLLOWER_MEMBERS)
        return;
    if (a->kind != TRIAL_FOLLOWER_MEMBERS && script_chance(s, 0.05))
        request.budget_ms = s->sync_ms;
    script_pause(s);
    request_add(s->schedule, s->at_us, &request, &message->log);
    update_guess(a, &request, &message->log);
    /* A cache of the voters is filled, and checked, only when a client asks. */
    if (a->kind == TRIAL_FOLLOWER_MEMBERS && script_chance(s, a->ask_rate))
        inspect(a, NULL);
}

static void send(struct cluster *a, struct request request,
                 const struct log *log, double arrival_chance)
{
    struct in_flight *message = &a->sent[a->sent_count++];

    message->request = request;
    log_copy(&message->log, log, log->count);
    if (script_chance(&a->script, arrival_chance))
        deliver(a, message);
}

static void deliver_again(struct cluster *a, struct leadership *l)
{
    uint32_t last = a->sent_count - 1;
    uint32_t first = PICK(&a->script, 0, last > 3 ? last - 3 : 0);

    deliver(a, &a->sent[script_between(&a->script, first, last)]);
}

/* ---- The abstract nodes ------------------------------------------------ */

static uint32_t voters_of(const struct cluster *a, const struct log *log)
{
    return log_voters(log, a->kind == TRIAL_FOLLOWER_MEMBERS ? FIRST_VOTERS
                                                             : ALL_NODES);
}

static bool is_majority(uint32_t nodes, uint32_t voters)
{
    return 2 * __builtin_popcount(nodes & voters) > __builtin_popcount(voters);
}

/* A random subset of `nodes` with no more nodes than a majority needs. */
static uint32_t bare_majority(struct cluster *a, uint32_t id, uint32_t nodes)
{
    uint32_t voters = voters_of(a, &a->logs[id]);
    uint32_t chosen = 1u << id;
    uint32_t first = script_between(&a->script, 0, LAST_PEER);

    for (uint32_t i = 0; i <= LAST_PEER && !is_majority(chosen, voters); i++)
        chosen |= nodes & voters & 1u << (first + i) % (LAST_PEER + 1);
    return chosen;
}

static void append(struct cluster *a, struct leadership *l, uint32_t voters)
{
    l->log.at[++l->log.count] = (struct entry){l->term, .voters = voters};
    log_copy(&a->logs[l->id], &l->log, l->log.count);
}

static bool still_leads(const struct cluster *a, const struct leadership *l)
{
    return a->terms[l->id] == l->term;
}

static void propose(struct cluster *a, struct leadership *l)
{
    if (still_leads(a, l) && l->log.count < MAX_PROPOSED)
        append(a, l, 0);
}

/* The leader copies its log up to an index to some nodes, and commits by Figure 2. */
static void replicate_to(struct cluster *a, struct leadership *l,
                         uint32_t nodes, uint32_t last)
{
    uint32_t holders = 0;

    if (!still_leads(a, l))
        return;
    for (uint32_t id = FIRST_PEER; id <= LAST_PEER; id++) {
        if ((nodes >> id & 1) && a->terms[id] <= l->term) {
            a->terms[id] = l->term;
            if (log_common(&a->logs[id], &l->log) < last)
                log_copy(&a->logs[id], &l->log, last);
            l->match[id] = (uint32_t)max_u64(l->match[id], last);
        }
        holders |= (uint32_t)(id == l->id || l->match[id] >= last) << id;
    }
    if (last <= l->commit || l->log.at[last].term != l->term ||
        !is_majority(holders, voters_of(a, &l->log)))
        return;
    l->commit = last;
    assert(log_common(&a->committed, &l->log) >=
           min_u64(last, a->committed.count));
    if (last > a->committed.count)
        log_copy(&a->committed, &l->log, last);
}

static void replicate(struct cluster *a, struct leadership *l)
{
    struct script *s = &a->script;
    uint32_t any = script_between(s, 1, l->log.count);
    uint32_t nodes = script_chance(s, 0.7)
                         ? bare_majority(a, l->id, ALL_NODES & ~(1u << NODE))
                         : 1u << script_between(s, FIRST_PEER, LAST_PEER);

    replicate_to(a, l, nodes, PICK(s, any, l->log.count));
}

/* One voter joins or leaves, once the last change and an entry of the leader's
 * term are committed. The leader stays, and the abstract voters remain a majority. */
static void change_voters(struct cluster *a, struct leadership *l)
{
    uint32_t voters;
    uint32_t changes = 0;
    uint32_t needed = 0; /* must be committed first */

    do {
        voters = voters_of(a, &l->log) ^
                 1u << script_between(&a->script, NODE, LAST_PEER);
    } while (!(voters >> l->id & 1) || !is_majority(~(1u << NODE), voters));
    for (uint32_t index = 1; index <= l->log.count; index++) {
        changes += l->log.at[index].voters != 0;
        if (l->log.at[index].voters != 0 || l->log.at[index - 1].term < l->term)
            needed = index;
    }
    replicate_to(a, l, bare_majority(a, l->id, ~(1u << NODE)), needed);
    if (still_leads(a, l) && l->commit >= needed && changes < MAX_CHANGES)
        append(a, l, voters);
}

static void send_entries(struct cluster *a, struct leadership *l)
{
    struct script *s = &a->script;
    uint32_t common = log_common(&a->guess, &l->log);
    uint32_t any = script_between(s, 0, l->log.count);
    uint32_t covered = script_between(s, 0, a->guess_base);
    uint32_t prev = PICK(s, common, common, l->sent, any, covered);
    struct request r = {METHOD_APPEND, l->id, l->term,
                        .index = (uint32_t)min_u64(prev, l->log.count)};

    any = script_between(s, 0, l->log.count - r.index);
    r.count = PICK(s, 0, any, l->log.count - r.index);
    any = script_between(s, 0, l->commit);
    r.commit = PICK(s, l->commit, l->commit, l->commit, any);
    l->sent = r.index + r.count;
    send(a, r, &l->log, 0.9);
}

/* The nodes that may vote for a candidate (Raft paper, section 5.4.1). */
static uint32_t supporters(const struct cluster *a, uint32_t candidate)
{
    const struct log *log = &a->logs[candidate];
    uint32_t nodes = 0;

    for (uint32_t id = FIRST_PEER; id <= LAST_PEER; id++)
        if (log_is_up_to_date(log->count, log->at[log->count].term,
                              &a->logs[id], a->logs[id].count))
            nodes |= 1u << id;
    return nodes;
}

static uint32_t next_peer(uint32_t id)
{
    return id < LAST_PEER ? id + 1 : FIRST_PEER;
}

static bool can_win(const struct cluster *a, uint32_t id, uint32_t nodes)
{
    uint32_t voters = voters_of(a, &a->logs[id]);

    return (voters >> id & 1) && is_majority(nodes, voters);
}

static void request_vote(struct cluster *a, uint32_t id)
{
    a->terms[id] = a->top_term;
    send(a, (struct request){METHOD_VOTE, id, .term = a->top_term},
         &a->logs[id], 0.5);
}

static void become_leader(struct cluster *a, uint32_t id, uint32_t votes)
{
    struct script *s = &a->script;
    struct leadership *l = &a->leaders[a->leader_count++];

    for (uint32_t voter = FIRST_PEER; voter <= LAST_PEER; voter++)
        if (votes >> voter & 1)
            a->terms[voter] = a->top_term;
    l->id = id;
    l->term = a->top_term;
    l->commit = script_between(s, 0, a->committed.count);
    log_copy(&l->log, &a->logs[id], a->logs[id].count);
    assert(log_common(&a->committed, &l->log) == a->committed.count);
    l->sent = l->log.count;
    append(a, l, 0);
    if (script_chance(s, 0.5))
        replicate(a, l);
    while (script_chance(s, 0.3))
        propose(a, l);
}

/* A leader that is about to fail gives node 1 entries that no other node has. */
static void send_last_entries(struct cluster *a, struct leadership *l)
{
    uint32_t prev = log_common(&a->guess, &l->log);

    do {
        if (a->kind == TRIAL_FOLLOWER_MEMBERS && script_chance(&a->script, 0.7))
            change_voters(a, l);
        else
            propose(a, l);
    } while (script_chance(&a->script, 0.5));
    send(a,
         (struct request){METHOD_APPEND, l->id, l->term, .index = prev,
                          .count = l->log.count - prev, .commit = l->commit},
         &l->log, 1);
}

static void hold_election(struct cluster *a, struct leadership *l)
{
    struct script *s = &a->script;
    uint32_t id = script_between(s, FIRST_PEER, LAST_PEER);
    uint32_t rival = script_between(s, FIRST_PEER, LAST_PEER);
    uint32_t tries = PICK(s, 0, 3, 3, 3);

    if (a->elections == MAX_ELECTIONS)
        return;
    a->elections++;
    if (l != NULL && script_chance(s, a->divergence)) {
        send_last_entries(a, l);
        if (id == l->id)
            id = next_peer(id);
    }
    /* Configurations need the room in a schedule's line that larger terms take. */
    a->top_term += a->kind == TRIAL_FOLLOWER_MEMBERS ? 1 : PICK(s, 1, 1, 3);
    for (; tries > 0 && !can_win(a, id, supporters(a, id)); tries--)
        id = next_peer(id);
    uint32_t votes = supporters(a, id);
    uint32_t rival_turn = rival != id ? script_between(s, 0, 5) : 0;

    if (rival_turn == 1)
        request_vote(a, rival);
    request_vote(a, id);
    if (rival_turn == 2)
        request_vote(a, rival);
    if (rival_turn == 1 || rival_turn == 2)
        votes &= ~(1u << rival);
    if (can_win(a, id, votes))
        become_leader(a, id, bare_majority(a, id, votes));
}

/* ---- Snapshots, and events at node 1 ----------------------------------- */

static void send_chunk(struct cluster *a, struct leadership *l)
{
    struct script *s = &a->script;
    struct request *r = &l->transfer;

    if (l->commit == 0)
        replicate(a, l);
    if (l->commit == 0)
        return;
    if (r->chunk == r->count || script_chance(s, 0.1)) {
        uint32_t any = script_between(s, 1, l->commit);

        *r = (struct request){METHOD_SNAPSHOT, l->id, l->term,
                              .index = PICK(s, l->commit, any)};
        r->count = a->kind == TRIAL_FOLLOWER ? 1 : PICK(s, 1, 1, 2, 3);
    }
    do {
        send(a, *r, &l->log, 0.9);
    } while (++r->chunk < r->count && script_chance(s, 0.3));
}

static void take_snapshot(struct cluster *a, struct leadership *unused)
{
    script_pause(&a->script);
    SCRIPT_ADD(&a->script, "snapshot");
    a->guess_base = a->guess_commit;
}

static void inject_fault(struct cluster *a, struct leadership *unused)
{
    script_pause(&a->script);
    script_fault(&a->script);
}

/* ---- A conversation ---------------------------------------------------- */

static const struct {
    void (*run)(struct cluster *a, struct leadership *l);
    uint32_t weights[3]; /* in labs 3, 4 and 9 */
    bool is_optional;    /* some seeds leave it out */
} actions[] = {
    {hold_election, {20, 20, 25}, false}, {send_entries, {90, 80, 70}, false},
    {replicate, {25, 25, 15}, false},     {propose, {10, 10, 3}, true},
    {change_voters, {0, 0, 8}, false},    {send_chunk, {25, 25, 20}, true},
    {deliver_again, {20, 20, 10}, true},  {take_snapshot, {15, 12, 25}, true},
    {inspect, {5, 5, 5}, false},          {inject_fault, {8, 10, 6}, true},
};

#define ACTION_COUNT (sizeof(actions) / sizeof(actions[0]))

void follower_draw(struct schedule *schedule, const struct trial *trial)
{
    enum trial_kind kind = trial->kind;
    /* Every fourth conversation of lab 3 has snapshots. */
    bool sends_snapshots = kind != TRIAL_FOLLOWER || trial->seed % 4 == 0;
    struct cluster *a = alloc_new(sizeof(*a));
    struct script *s = &a->script;
    uint32_t weights[ACTION_COUNT];

    a->kind = kind;
    s->schedule = schedule;
    rng_init(&s->rng, trial->seed, FOLLOWER_CHANCE, kind, 0);
    script_begin(s);
    a->divergence = PICK(s, 2, 6, 9) / 10.0;
    if (kind == TRIAL_FOLLOWER_MEMBERS)
        a->ask_rate = PICK(s, 2, 5, 9) / 10.0;
    if (kind == TRIAL_FOLLOWER_DISK && script_chance(s, 0.2))
        SCRIPT_ADD(s, "entries 700"); /* the log then needs several files */
    for (size_t i = 0; i < ACTION_COUNT; i++) {
        weights[i] = actions[i].weights[kind - TRIAL_FOLLOWER] *
                     (actions[i].is_optional ? PICK(s, 0, 1, 1, 2)
                                             : PICK(s, 1, 1, 2));
        if (actions[i].run == send_chunk && !sends_snapshots)
            weights[i] = 0;
    }
    for (int step = 0; step < STEPS; step++) {
        if (a->leader_count == 0) {
            hold_election(a, NULL);
            continue;
        }
        uint32_t latest = a->leader_count - 1;
        uint32_t any = script_between(s, 0, latest);
        struct leadership *l =
            &a->leaders[script_chance(s, 0.85) ? latest : any];

        actions[script_weighted(s, weights, ACTION_COUNT)].run(a, l);
    }
    free(a);
}
