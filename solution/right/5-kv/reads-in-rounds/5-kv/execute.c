/*
 * execute.c - Lab 5, parts B and C: reads in rounds.
 *
 * A round finds out how far the state has to be, and that this node leads; all
 * reads that have come before it began share it. Those that come meanwhile
 * wait for the next one.
 *
 *     reads    a b c | d e         | f
 *     rounds         |----- 1 -----|--- 2 ---|
 */
#include <stdlib.h>

#include "co.h"
#include "kv.h"
#include "kv_pairs.h"
#include "raft.h"
#include "state.h"
#include "store.h"

/* What reads that came together wait for; the last of them frees it. */
struct round {
    int holders;       /* its reads, and the coroutine that makes it */
    struct event over; /* with what came of it */
};

static struct round *next_round; /* that has not begun; NULL: nobody waits */
static bool is_running;          /* another one is being made */

static void leave(struct round *round)
{
    if (--round->holders == 0)
        free(round);
}

/* Waits until this leader knows all that was committed before its term. */
static enum proposed await_first_entry(void)
{
    uint64_t term = raft.current_term;

    for (;;) {
        if (raft.role != LEADER || raft.current_term != term)
            return PROPOSED_NOT_LEADER;
        if (store_term_at(raft.commit_index) == term)
            return PROPOSED_OK;
        if (await_cond(&raft.progress) != OK)
            return PROPOSED_CANCELLED;
    }
}

static enum proposed await_one_round(void)
{
    enum proposed proposed = await_first_entry();
    uint64_t index = raft.commit_index;

    if (proposed == PROPOSED_OK && !lease_holds())
        proposed = await_leadership();
    /* What is committed will be applied here, whoever leads by then. */
    if (proposed == PROPOSED_OK && await_machine_beyond(index - 1) != OK)
        proposed = PROPOSED_CANCELLED;
    return proposed;
}

static void make_rounds(void *arg)
{
    while (next_round) {
        struct round *round = next_round;

        next_round = NULL;
        event_set(&round->over, await_one_round());
        leave(round);
    }
    is_running = false;
}

static enum proposed await_round(void)
{
    struct round *round = next_round;

    if (!round) {
        round = calloc(1, sizeof *round);
        if (!round)
            return PROPOSED_BUSY;
        event_init(&round->over, "a round of reads");
        round->holders = 1;
        next_round = round;
    }
    if (!is_running) {
        is_running = true;
        co_spawn("rounds of reads", make_rounds, NULL);
    }
    round->holders++;
    int outcome = await_event(&round->over);
    enum proposed proposed = outcome == OK ? (enum proposed)round->over.value
                                           : PROPOSED_CANCELLED;
    leave(round);
    return proposed;
}

static enum proposed await_log(const struct kv_command commands[],
                               uint32_t count, struct buf *answers)
{
    struct proposal ignored;
    struct buf entry = {0};

    put_kv_head(&entry, kv_now_ms(), count);
    for (uint32_t i = 0; i < count; i++)
        put_kv_command(&entry, &commands[i]);
    enum proposed proposed = await_propose(buf_span(&entry), &ignored, answers);
    buf_free(&entry);
    return proposed;
}

/* Puts the time into the log while there is a key that is over by now. */
static enum proposed await_time(void)
{
    enum proposed proposed = PROPOSED_OK;

    while (proposed == PROPOSED_OK && kv_now_ms() >= pairs_next_expiry_ms())
        proposed = await_log(&(struct kv_command){.op = KV_TICK}, 1, NULL);
    return proposed;
}

enum proposed await_kv(const struct kv_command commands[], uint32_t count,
                       struct buf *answers)
{
    for (uint32_t i = 0; i < count; i++)
        if (!KV_IS_READ(commands[i].op))
            return await_log(commands, count, answers);

    if (raft.role != LEADER)
        return PROPOSED_NOT_LEADER;
    enum proposed proposed = await_round();
    if (proposed == PROPOSED_OK)
        proposed = await_time();
    if (proposed != PROPOSED_OK)
        return proposed == PROPOSED_LOST ? PROPOSED_NOT_LEADER : proposed;
    for (uint32_t i = 0; i < count; i++)
        state_read(&commands[i], kv_now_ms(), answers);
    return PROPOSED_OK;
}
