/*
 * mapreduce_processor.c - a worker's one processor, and the journal of its work.
 *
 *     LAG factor     maps and reduces take so many times longer, from now on
 *     CONCLAVE.LAG   for the demo: [factor]
 *     WORK [first]   the journal from that entry on; without it, of the latest job
 *
 * A job's input says how long each map and reduce takes, because computing takes no
 * time in the simulator. Tests read the journal to aim faults at any design.
 */
#include <stdio.h>

#include "co.h"
#include "conclave_mapreduce.h"
#include "event.h"

#define MAX_LAG        1000000
#define KEYS_PER_BATCH 4096

/* One map or reduce. Reduces without a duration share an entry, a batch. */
struct work {
    uint64_t job;
    enum { MAP, REDUCE, BATCH } kind;
    uint32_t item; /* the split, the key's checksum, or the number of keys */
    enum { RUNNING, DONE, GIVEN_UP } state;
    uint64_t began_us, ended_us;
};

static struct buf journal; /* of struct work */
static struct cond processor_free, lag_changed;
static bool is_busy;
static uint64_t lag = 1;

static size_t work_count(void)
{
    return journal.len / sizeof(struct work);
}

static struct work *work_at(size_t place)
{
    return (struct work *)journal.data + place;
}

static int await_duration(uint32_t duration_ms)
{
    uint64_t left_us = duration_ms * UINT64_C(1000);

    /* Even work without a duration lets a real node read its sockets. */
    if (left_us == 0)
        return await_sleep(1);
    while (left_us > 0 && cancel_reason(co_token()) == OK) {
        uint64_t began_us = node_now_us(), factor = lag;
        struct cancel scope;

        cancel_open(&scope);
        cancel_at(&scope, began_us + left_us * factor);
        await_cond(&lag_changed);
        cancel_close(&scope);
        uint64_t done_us = (node_now_us() - began_us) / factor;

        left_us -= done_us < left_us ? done_us : left_us;
    }
    return cancel_reason(co_token());
}

static int await_processor(struct work work, uint32_t duration_ms)
{
    int outcome = OK;

    while (outcome == OK && is_busy)
        outcome = await_cond(&processor_free);
    if (outcome != OK)
        return outcome;
    work.began_us = node_now_us();
    put_bytes(&journal, bytes_of(&work, sizeof work));
    is_busy = true;
    outcome = await_duration(duration_ms);
    is_busy = false;
    work_at(work_count() - 1)->ended_us = node_now_us();
    work_at(work_count() - 1)->state = outcome == OK ? DONE : GIVEN_UP;
    cond_broadcast(&processor_free);
    return outcome;
}

/* Checks a call of lab code, and gets the job's input. */
static int await_ready(const char *function, uint64_t job, int split,
                       const struct conclave_input **input)
{
    if (node_id() == job_coordinator() && node_config()->node_count > 1)
        node_fatal("the coordinator called %s, which only a worker may do",
                   function);
    if (split < 0 || split >= job_splits(job))
        node_fatal("%s: job %llu has splits 0 to %d, but no split %d", function,
                   (unsigned long long)job, job_splits(job) - 1, split);
    int outcome = await_conclave_input(job, input);

    return outcome == OK ? cancel_reason(co_token()) : outcome;
}

int await_job_map(uint64_t job, int split, struct buf *pairs)
{
    const struct conclave_input *input;
    struct work work = {.job = job, .kind = MAP, .item = split};
    int outcome = await_ready("await_job_map", job, split, &input);

    if (outcome == OK)
        outcome = await_processor(work, input->splits[split].map_ms);
    if (outcome == OK)
        conclave_job_map(job, input->splits[split].records, pairs);
    return outcome;
}

static int await_place_in_batch(uint64_t job)
{
    struct work *last = work_count() > 0 ? work_at(work_count() - 1) : NULL;

    if (last == NULL || last->job != job || last->kind != BATCH ||
        last->state != DONE || last->item == KEYS_PER_BATCH)
        return await_processor(
            (struct work){.job = job, .kind = BATCH, .item = 1}, 0);
    last->item++;
    last->ended_us = node_now_us();
    return OK;
}

int await_job_reduce(uint64_t job, struct bytes key, const struct bytes *values,
                     size_t count, struct buf *output)
{
    const struct conclave_input *input;
    int outcome = await_ready("await_job_reduce", job, 0, &input);

    if (outcome != OK)
        return outcome;
    if (input->reduce_ms == 0) {
        outcome = await_place_in_batch(job);
    } else {
        struct work work = {
            .job = job, .kind = REDUCE, .item = conclave_job_checksum(key)};

        outcome = await_processor(work, input->reduce_ms);
    }
    if (outcome == OK)
        conclave_job_reduce(job, key, values, count, output);
    return outcome;
}

static void show_lag(struct client_request *request)
{
    resp_array(request->reply, 1);
    resp_int(request->reply, (int64_t)lag);
}

static void set_lag(struct client_request *request)
{
    uint64_t factor;

    if (!conclave_number_argument(request, 1, 1, MAX_LAG, &factor))
        return;
    lag = factor;
    cond_broadcast(&lag_changed);
    resp_simple(request->reply, "OK");
}

static size_t first_of_latest_job(void)
{
    size_t first = 0;

    for (size_t i = 0; i < work_count(); i++)
        if (work_at(i)->job > work_at(first)->job)
            first = i;
    return first;
}

/* Each line: job, kind, item, state, and the microseconds since it began and ended. */
static void list_work(struct client_request *request)
{
    static const char *const kinds[] = {"map", "reduce", "batch"};
    static const char *const states[] = {"running", "done", "cancelled"};
    uint64_t first, now_us = node_now_us();

    if (request->argc == 1)
        first = first_of_latest_job();
    else if (!conclave_number_argument(request, 1, 0, work_count(), &first))
        return;
    resp_array(request->reply, (int)(work_count() - first));
    for (size_t i = first; i < work_count(); i++) {
        const struct work *work = work_at(i);
        uint64_t ended_us = work->state == RUNNING ? now_us : work->ended_us;
        char line[120];

        snprintf(line, sizeof line, "%llu %s %u %s %llu %llu",
                 (unsigned long long)work->job, kinds[work->kind], work->item,
                 states[work->state],
                 (unsigned long long)(now_us - work->began_us),
                 (unsigned long long)(now_us - ended_us));
        resp_text(request->reply, line);
    }
}

void conclave_processor_start(void)
{
    cond_init(&processor_free, "the processor");
    cond_init(&lag_changed, "the end of a map or reduce");
    client_command("LAG", 2, 2, set_lag);
    client_command("CONCLAVE.LAG", 1, 1, show_lag);
    client_command("WORK", 1, 2, list_work);
}
