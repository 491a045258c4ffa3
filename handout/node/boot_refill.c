/*
 * boot_refill.c - see conclave_refill.h.
 */
#include <stdio.h>

#include "co.h"
#include "conclave_addresses.h"
#include "conclave_refill.h"
#include "node.h"
#include "raft.h"
#include "store.h"

/* What a peer has reported since this node started. */
struct report {
    bool
        has_verdict; /* it agrees with this node, and has stated the following */
    bool has_data;   /* it has entered a term, and is not refilling */
    bool has_entries;
    uint64_t term;        /* the latest */
    uint64_t lowest_term; /* it has stood for no later one before this start */
    uint64_t led_term;    /* the latest that it has led */
    uint64_t led_index;   /* the end of its log when it first said so */
    uint32_t voters;      /* by its log; 0 if it does not say */

    bool
        is_unverifiable; /* nothing shows which voters it leads, or their terms */

    bool has_log_end; /* it has stated the following */
    uint64_t last_term;
    uint64_t last_index;
};

static struct report reports[MAX_NODES]; /* by id */
static bool is_refilling;
static uint64_t started_us;

static uint32_t bit(int id)
{
    return UINT32_C(1) << id;
}

/* ---- Reports ------------------------------------------------------------- */

void conclave_refill_note_verdict(int peer,
                                  const struct history_verdict *verdict)
{
    struct report *report = &reports[peer];

    if (!is_refilling)
        return;
    if (!verdict || verdict->contradiction) {
        *report = (struct report){.is_unverifiable = !verdict};
        return;
    }
    if (!report->has_verdict || verdict->term < report->lowest_term)
        report->lowest_term = verdict->term;
    if (verdict->is_leader && verdict->term != report->led_term) {
        report->led_term = verdict->term;
        report->led_index = verdict->last_index;
    }
    report->has_verdict = true;
    report->has_data = verdict->term > 0 && !verdict->is_refilling;
    report->has_entries = verdict->last_index > 0;
    report->term = verdict->term;
    report->voters = verdict->voter_ids;
    report->is_unverifiable = verdict->voter_ids == 0 &&
                              verdict->voters != CONCLAVE_VOTERS_FIXED;
}

void conclave_refill_note_log(int peer, const struct history_summary *summary)
{
    reports[peer].has_log_end = true;
    reports[peer].last_term = summary->last_term;
    reports[peer].last_index = summary->last_index;
}

/* This node's own list lacks the changes that it has yet to receive. */
static uint32_t voters_of(int id)
{
    return reports[id].voters != 0 ? reports[id].voters : members_voters();
}

/* Names each voter that this node waits for once, unless they may still be connecting. */
static void explain_wait(uint32_t missing)
{
    static uint32_t explained;
    char ids[MAX_NODES * sizeof ", 15"] = "";
    size_t len = 0;

    if ((missing & ~explained) == 0 ||
        node_now_us() - started_us <
            UINT64_C(1000) * node_config()->election_max_ms)
        return;
    explained |= missing;
    for (int id = 0; id < MAX_NODES; id++)
        if (members_has(missing, id))
            len += (size_t)snprintf(ids + len, sizeof ids - len, "%s%d",
                                    len > 0 ? ", " : "", id);
    LOG("history",
        "this node started without data, so it waits for node%s %s, which may "
        "hold acknowledged writes that the others lack; see \"Lost disks\" in "
        "docs/running.md",
        members_count(missing) == 1 ? "" : "s", ids);
}

static void end_refill(void)
{
    is_refilling = false;
    conclave_note_refill(false);
}

/* ---- Candidates ---------------------------------------------------------- */

/* A peer that was first met in a later term has seen an election before this start. Its
 * winner may have committed entries with this node's lost disk. */
static bool is_founding(const struct request_vote *args)
{
    uint32_t voters = members_voters();
    uint32_t unused = bit(node_id());

    if (args->last_log_index > 0 || store_last_index() > 0)
        return false;
    for (int id = 0; id < MAX_NODES; id++) {
        if (reports[id].has_entries)
            return false;
        if (reports[id].has_verdict && reports[id].lowest_term == 0)
            unused |= bit(id);
    }
    return members_count(unused & voters) >= majority(members_count(voters));
}

/* Section 5.4.1. */
static bool is_behind(const struct request_vote *args,
                      const struct report *report)
{
    if (args->last_log_term != report->last_term)
        return args->last_log_term < report->last_term;
    return args->last_log_index < report->last_index;
}

bool conclave_refill_may_support(int candidate, const struct request_vote *args)
{
    if (!is_refilling || is_founding(args))
        return true;
    uint32_t others = voters_of(candidate) & ~bit(node_id());
    uint32_t silent = 0;
    uint32_t ahead = 0;
    bool has_seen_term = false;

    for (int id = 0; id < MAX_NODES; id++) {
        if (!members_has(others, id))
            continue;
        if (!reports[id].has_verdict || !reports[id].has_log_end)
            silent |= bit(id);
        else if (id != candidate && is_behind(args, &reports[id]))
            ahead |= bit(id);
        has_seen_term |= reports[id].term > 0;
    }
    if (has_seen_term)
        explain_wait(silent != 0 ? silent : ahead);
    return silent == 0 && ahead == 0;
}

bool conclave_refill_admit_vote(int candidate, const struct request_vote *args)
{
    if (is_refilling && is_founding(args))
        end_refill();
    if (!is_refilling)
        return true;
    /* The lost disk may have held a vote for that peer. */
    for (int id = 0; id < MAX_NODES; id++)
        if (members_has(voters_of(candidate), id) &&
            args->term <= reports[id].lowest_term)
            return false;
    return conclave_refill_may_support(candidate, args);
}

/* ---- Leaders ------------------------------------------------------------- */

/* The voters that have yet to show that a leader was not replaced; 0 if enough have. */
static uint32_t missing_witnesses(int leader, uint64_t term)
{
    uint32_t voters = voters_of(leader);
    uint32_t missing = voters & ~bit(node_id());
    uint32_t witnesses = 0;

    if (reports[leader].is_unverifiable)
        return 0;
    for (int id = 0; id < MAX_NODES; id++) {
        if (!reports[id].has_verdict || reports[id].term > term)
            continue;
        missing &= ~bit(id);
        if (reports[id].has_data)
            witnesses |= bit(id);
    }
    if (members_count(voters & ~witnesses) < majority(members_count(voters)))
        return 0;
    return missing;
}

bool conclave_refill_may_follow(int leader, uint64_t term)
{
    /* No leader counts the acknowledgements of a spare. */
    if (!is_refilling || !members_has(voters_of(leader), node_id()))
        return true;
    uint32_t missing = missing_witnesses(leader, term);

    explain_wait(missing);
    return missing == 0;
}

/* The leader may still count what the lost disk acknowledged, so this node needs all of
 * the leader's log, and not only the part that was committed. */
static bool has_caught_up(void)
{
    if (raft.leader == NO_NODE ||
        store_term_at(raft.commit_index) != raft.current_term)
        return false;
    const struct report *leader = &reports[raft.leader];

    if (raft.role == LEADER || leader->is_unverifiable)
        return true;
    return leader->led_term == raft.current_term &&
           raft.commit_index >= leader->led_index &&
           missing_witnesses(raft.leader, raft.current_term) == 0;
}

/* A report can complete the refill too, so this also looks after each heartbeat. */
static void watch_refill(void *arg)
{
    int outcome = OK;

    while (is_refilling && (outcome == OK || outcome == TIMED_OUT)) {
        if (has_caught_up() && await_store_sync() == OK) {
            LOG("history", "this node has caught up with its leader");
            end_refill();
            return;
        }
        outcome = await_cond_for(&raft.progress, node_config()->heartbeat_ms);
    }
}

void conclave_refill_start(void)
{
    is_refilling = conclave_is_deployed() &&
                   (conclave_is_refilling() ||
                    (store_term() == 0 && store_last_index() == 0));
    if (!is_refilling)
        return;
    started_us = node_now_us();
    conclave_note_refill(true);
    co_spawn("refill", watch_refill, NULL);
}
