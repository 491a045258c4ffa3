/*
 * boot_wait.c - see boot_wait.h.
 */
#include "boot_wait.h"

#include "boot_health.h"
#include "client_health.h"
#include "co.h"
#include "conclave_refill.h"
#include "conclave_wait.h"
#include "node.h"
#include "raft.h"
#include "rpc.h"

/* How long a peer that runs may take to dial, or to accept a new directory (belong.c). */
constexpr uint32_t CONNECTING_MS = 2000;

/* What the latest comparison with a peer has shown. */
struct sighting {
    uint64_t until_us; /* it is outdated from then on */
    uint64_t commit_index;
    uint32_t voters; /* 0 if the peer does not say */
    bool is_refilling;
    bool may_found;
    bool leads_without_calling;
};

/* What this node knows of its group. Each set has the bit 1 << id of its nodes. */
struct census {
    uint32_t voters; /* by the latest log that is known */
    uint32_t running;
    uint32_t refilling;
    uint32_t may_found;
    uint32_t leading_without_calling;
};

/* A state that is logged once it has lasted. */
struct episode {
    uint64_t state; /* 0: there is nothing to report */
    uint64_t since_us;
    bool is_logged;
};

static struct sighting sightings[MAX_NODES]; /* by id */

void conclave_wait_note_verdict(int peer, const struct history_verdict *verdict)
{
    struct sighting *seen = &sightings[peer];

    *seen = (struct sighting){};
    if (verdict && verdict->contradiction)
        return;
    seen->until_us = node_upcall_us() +
                     2 * UINT64_C(1000) * node_config()->election_max_ms;
    if (!verdict)
        return;
    seen->commit_index = verdict->commit_index;
    seen->voters = verdict->voter_ids;
    seen->is_refilling = verdict->is_refilling;
    seen->may_found = verdict->may_found;
    seen->leads_without_calling = verdict->is_leader && verdict->cannot_call;
}

static bool has_leader(void)
{
    return raft_reported_leader() != NO_NODE;
}

/* The leader may reach nodes that this one does not. */
static uint32_t running_by_leader(void)
{
    const struct config *config = node_config();
    uint32_t running = 0;

    if (!has_leader())
        return 0;
    struct client_health health = client_health();
    for (int i = 0; i < config->node_count; i++)
        if (!health.peers[config->nodes[i].id].is_down)
            running |= UINT32_C(1) << config->nodes[i].id;
    return running;
}

static struct census take_census(void)
{
    uint32_t self = UINT32_C(1) << node_id();
    uint64_t latest_commit = conclave_known_commit();
    struct census census = {.voters = members_voters(),
                            .running = self | running_by_leader(),
                            .refilling = conclave_is_refilling() ? self : 0,
                            .may_found = conclave_may_found() ? self : 0};

    for (int id = 0; id < MAX_NODES; id++) {
        const struct sighting *seen = &sightings[id];
        uint32_t peer = UINT32_C(1) << id;

        if (node_upcall_us() >= seen->until_us || !rpc_is_up(id))
            continue;
        census.running |= peer;
        if (seen->is_refilling)
            census.refilling |= peer;
        if (seen->may_found)
            census.may_found |= peer;
        if (seen->leads_without_calling)
            census.leading_without_calling |= peer;
        if (seen->voters != 0 && seen->commit_index > latest_commit) {
            census.voters = seen->voters;
            latest_commit = seen->commit_index;
        }
    }
    return census;
}

static struct conclave_wait find_wait(void)
{
    struct census census = take_census();
    int quorum = majority(members_count(census.voters));
    uint32_t refilling = census.voters & census.refilling;

    if (members_count(census.voters & census.running & ~refilling) >= quorum)
        return (struct conclave_wait){};
    if (members_count(refilling) < quorum)
        return (struct conclave_wait){.absent = census.voters & ~census.running,
                                      .refilling = refilling};
    return (struct conclave_wait){
        .absent = (census.voters | conclave_placed_nodes()) & ~census.running,
        .refilling = refilling,
        .uninitialized = refilling & ~census.may_found};
}

/* ---- The log ------------------------------------------------------------- */

/* Follows an episode. Returns true once for each state that has lasted. */
static bool should_log(struct episode *episode, uint64_t state)
{
    uint64_t patience_us = UINT64_C(1000) *
                           (node_config()->election_max_ms + CONNECTING_MS);

    if (state != episode->state)
        *episode = (struct episode){.state = state,
                                    .since_us = node_upcall_us()};
    if (state == 0 || episode->is_logged ||
        node_upcall_us() - episode->since_us < patience_us)
        return false;
    episode->is_logged = true;
    return true;
}

static void log_wait(void)
{
    static struct episode episode;
    static bool has_logged_wait;
    struct conclave_wait wait = find_wait();
    uint64_t state = (uint64_t)wait.uninitialized << 32 | wait.absent;

    if (should_log(&episode, state)) {
        has_logged_wait = true;
        LOG("history", "%s%s", conclave_describe_wait(""),
            wait.refilling != 0 ? "; see \"Lost disks\" in docs/running.md"
                                : "");
    } else if (state == 0 && has_logged_wait) {
        has_logged_wait = false;
        LOG("history", "the cluster no longer waits");
    }
}

static void log_missing_calls(void)
{
    static struct episode episode;
    uint32_t leaders = has_leader() ? 0 : take_census().leading_without_calling;

    if (should_log(&episode, leaders))
        LOG("history",
            "node %d leads, but cannot call this node. Put this node's "
            "addresses into every file, and send RELOADPEERS",
            __builtin_ctz(leaders));
}

static void watch_waits(void *arg)
{
    do {
        log_wait();
        log_missing_calls();
    } while (await_sleep(node_config()->election_max_ms / 2) == OK);
}

void conclave_wait_start(void)
{
    conclave_find_wait = find_wait;
    co_spawn("watch for waits", watch_waits, nullptr);
}
