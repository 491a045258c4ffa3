/*
 * ship.c - InstallSnapshot. A transfer that makes progress keeps its image, even
 * if a newer one is taken. The receiver writes whole blocks.
 */
#include "own.h"

#define PEER_PART "part.peer"
#define STALE_US  30000000u
#define GRACE_US  5000000u /* for a follower to fetch the log after its image */

static struct {
    uint64_t pinned, hold_until_us;
} peers[MAX_NODES];

bool ship_pins(uint64_t index)
{
    for (int i = 0; i < MAX_NODES; i++)
        if (peers[i].pinned == index)
            return true;
    return false;
}

bool ship_is_busy(void)
{
    for (int i = 0; i < MAX_NODES; i++)
        if (node_now_us() < peers[i].hold_until_us)
            return raft.role == LEADER;
    return false;
}

static bool leads(uint64_t term)
{
    return raft.role == LEADER && raft.current_term == term;
}

static void sweep(void *arg)
{
    (void)arg;
    await_image_sweep();
}

static int await_send_chunk(int peer, uint64_t term, struct image id,
                            uint64_t offset, struct bytes data, uint64_t *next)
{
    struct buf body = {0}, reply = {0};
    struct snapshot_reply answer;

    put_install_snapshot(
        &body, &(struct install_snapshot){.term = term,
                                          .leader = node_id(),
                                          .last_included_index = id.index,
                                          .last_included_term = id.term,
                                          .offset = offset,
                                          .done = offset + data.len == id.size,
                                          .data = data});
    int outcome = await_rpc_call(
        &(struct rpc_call){.peer = peer,
                           .method = METHOD_INSTALL_SNAPSHOT,
                           .body = buf_span(&body),
                           .timeout_ms = node_config()->rpc_timeout_ms},
        &reply);
    if (outcome == OK)
        outcome = get_snapshot_reply(buf_span(&reply), &answer);
    if (outcome == OK) {
        election_saw_term(answer.term);
        *next = answer.next_offset;
        if (answer.term != term)
            outcome = RPC_FAILED;
    }
    buf_free(&body);
    buf_free(&reply);
    return outcome;
}

int await_snapshot_send(int peer, uint64_t term, uint64_t *match_index)
{
    struct image id = {0};
    struct buf block = {0};
    uint64_t offset = 0, cached = UINT64_MAX, advanced_us = 0;
    int result = CANCELLED;

    while (leads(term) && !cancel_reason(co_token())) {
        if (id.index != newest.index &&
            (offset == 0 || node_now_us() - advanced_us > STALE_US)) {
            if (id.index)
                co_spawn("sweep", sweep, NULL);
            id = newest;
            peers[peer].pinned = id.index;
            offset = 0;
            cached = UINT64_MAX;
        }
        int outcome = id.index ? OK : DISK_NOT_FOUND;
        if (outcome == OK && cached != offset / BLOCK) {
            outcome = await_image_block(id, offset / BLOCK, &block);
            cached = outcome == OK ? offset / BLOCK : UINT64_MAX;
        }
        uint64_t next = 0;
        if (outcome == OK && leads(term)) {
            struct bytes data = bytes_after(buf_span(&block), offset % BLOCK);
            if (data.len > node_config()->snapshot_chunk_bytes)
                data.len = node_config()->snapshot_chunk_bytes;
            outcome = await_send_chunk(peer, term, id, offset, data, &next);
        }
        if (!leads(term))
            break;
        if (outcome == OK && next >= id.size) {
            peers[peer].hold_until_us = node_now_us() + GRACE_US;
            *match_index = id.index;
            result = OK;
            break;
        }
        bool has_advanced = outcome == OK && next > offset;
        if (outcome == OK)
            offset = next;
        if (has_advanced) {
            advanced_us = node_now_us();
            peers[peer].hold_until_us = advanced_us + STALE_US;
        } else if (await_sleep(node_config()->heartbeat_ms) != OK) {
            break;
        }
    }
    buf_free(&block);
    if (peers[peer].pinned == id.index)
        peers[peer].pinned = 0;
    if (id.index != newest.index)
        co_spawn("sweep", sweep, NULL);
    return result;
}

/* ---- Receiving ---- */

static struct {
    bool is_busy;
    uint64_t term; /* of the leader; 0: no transfer */
    struct image_out out;
} in;

static bool holds(const struct install_snapshot *m)
{
    uint64_t index = m->last_included_index;

    return index <= store_base_index() || index <= raft.commit_index ||
           (index <= store_last_index() &&
            store_term_at(index) == m->last_included_term);
}

static void await_discard(void)
{
    if (in.term) {
        in.term = 0;
        await_image_abort(&in.out);
    }
}

static int await_install(void)
{
    int outcome = OK;

    await_lock(&image_lock);
    if (in.out.id.index <= newest.index) {
        await_discard();
    } else if ((outcome = await_image_finish(&in.out)) == OK) {
        in.term = 0;
        outcome = await_image_restore(in.out.id);
        await_image_sweep();
    }
    unlock(&image_lock);
    return outcome;
}

static int await_accept(const struct install_snapshot *m, uint64_t *next)
{
    int outcome = OK;

    if (in.term != m->term || in.out.id.index != m->last_included_index ||
        in.out.id.term != m->last_included_term) {
        if (in.term == m->term && m->last_included_index < in.out.id.index)
            return OK;
        in.term = m->term;
        outcome = await_image_begin(&in.out, PEER_PART, m->last_included_index,
                                    m->last_included_term);
    }
    if (outcome == OK && m->offset == in.out.id.size) {
        outcome = await_image_add(&in.out, m->data);
        if (outcome == OK && m->done)
            outcome = await_install();
    }
    *next = in.out.id.size;
    if (outcome != OK)
        await_discard();
    return outcome;
}

static int await_chunk(void *arg, const struct rpc_request *request,
                       struct buf *reply)
{
    struct install_snapshot m;
    struct snapshot_reply answer = {0};

    (void)arg;
    if (get_install_snapshot(request->body, &m) != OK ||
        m.leader != request->from)
        return RPC_FAILED;
    struct cancel *token = co_use(NULL);
    election_saw_term(m.term);
    if (m.term == raft.current_term)
        election_heard_leader(m.leader);
    int outcome = await_store_sync();
    if (outcome == OK && m.term == raft.current_term) {
        if (holds(&m)) {
            answer.next_offset = UINT64_MAX;
            if (!in.is_busy && in.term &&
                in.out.id.index <= m.last_included_index) {
                in.is_busy = true;
                await_discard();
                in.is_busy = false;
            }
        } else if (in.is_busy) {
            outcome = RPC_REFUSED;
        } else {
            in.is_busy = true;
            outcome = await_accept(&m, &answer.next_offset);
            in.is_busy = false;
        }
    }
    while (outcome == OK && answer.term != raft.current_term) {
        answer.term = raft.current_term;
        outcome = await_store_sync();
    }
    if (m.term == raft.current_term)
        election_heard_leader(m.leader);
    co_use(token);
    if (outcome != OK) {
        put_bytes(reply, bytes_text(outcome_name(outcome)));
        return RPC_FAILED;
    }
    put_snapshot_reply(reply, &answer);
    return OK;
}

void ship_start(void)
{
    rpc_handle(METHOD_INSTALL_SNAPSHOT, await_chunk, NULL);
}
