/*
 * mapreduce_app.c - the commands that start a job and read its output.
 *
 *     RUN job           starts a job, whose input the workers get from INPUT
 *     COUNT             starts a word count of the demo's text
 *     RESULT ms         waits so long for the job's end; returns its duration in ms
 *                       and the size of its output, or nil if it still runs
 *     OUTPUT offset     a chunk of that output
 *     COUNTS word ...   the results of these keys, as text
 *     PROGRESS          the node's incarnation, the job, the ms since its start, its
 *                       duration so far, and the workers
 *     CONNECTED         waits until this node can call all others
 *
 * Two more call a job's functions directly, so that they work without await_job:
 *
 *     MAP job records            returns the pairs
 *     REDUCE job key value ...   returns one pair
 */
#include "app.h"
#include "co.h"
#include "conclave_mapreduce.h"
#include "event.h"
#include "service.h"

#define MAX_WAIT_MS       20000
#define CONNECT_POLL_MS   10
#define CHUNK_BYTES       (512u << 10)
#define SERIALS_PER_START 1000000

static struct {
    uint64_t job, began_us, took_ms;
    struct buf output;
    bool is_running;
} last;
static struct cond job_ended;

static void run_job(void *arg)
{
    await_job(last.job, &last.output);
    last.took_ms = (node_now_us() - last.began_us) / 1000;
    last.is_running = false;
    cond_broadcast(&job_ended);
}

/* Replies with an error unless this is the coordinator, and no job runs. */
static bool require_idle_coordinator(struct client_request *request)
{
    if (node_id() != job_coordinator())
        resp_error(request->reply, "ERR send this to the coordinator, node %d",
                   job_coordinator());
    else if (last.is_running)
        resp_error(request->reply, "ERR a job is still running");
    else
        return true;
    return false;
}

static void start_job(struct client_request *request, uint64_t job)
{
    if (!require_idle_coordinator(request))
        return;
    if (job <= last.job) {
        resp_error(request->reply,
                   "ERR a job needs a higher number than the last");
        return;
    }
    last.job = job;
    last.began_us = node_now_us();
    last.is_running = true;
    buf_free(&last.output);
    co_spawn("job", run_job, NULL);
    resp_simple(request->reply, "OK");
}

static void run(struct client_request *request)
{
    uint64_t job;

    if (conclave_job_argument(request, &job))
        start_job(request, job);
}

/* The numbers keep rising if the demo's user restarts the coordinator. */
static void count_sample(struct client_request *request)
{
    uint64_t serial = last.job != 0
                          ? last.job / CONCLAVE_JOB_SERIAL
                          : (node_incarnation() - 1) * SERIALS_PER_START;

    start_job(request, (serial + 1) * CONCLAVE_JOB_SERIAL +
                           CONCLAVE_JOB_SAMPLE * CONCLAVE_JOB_KIND +
                           CONCLAVE_SAMPLE_SPLITS);
}

static void await_result(struct client_request *request)
{
    uint64_t wait_ms;

    if (!conclave_number_argument(request, 1, 1, MAX_WAIT_MS, &wait_ms))
        return;
    if (last.is_running)
        await_cond_for(&job_ended, wait_ms);
    if (last.is_running) {
        resp_null(request->reply);
        return;
    }
    resp_array(request->reply, 2);
    resp_int(request->reply, (int64_t)last.took_ms);
    resp_int(request->reply, (int64_t)last.output.len);
}

static void read_output(struct client_request *request)
{
    uint64_t offset;

    if (!require_idle_coordinator(request) ||
        !conclave_number_argument(request, 1, 0, last.output.len, &offset))
        return;
    struct bytes rest = bytes_after(buf_span(&last.output), offset);

    resp_bulk(
        request->reply,
        bytes_of(rest.data, rest.len < CHUNK_BYTES ? rest.len : CHUNK_BYTES));
}

static struct bytes count_of(struct bytes word)
{
    struct wire_in in = wire_in(buf_span(&last.output));
    struct job_pair pair;

    while (job_get_pair(&in, &pair))
        if (bytes_equal(pair.key, word))
            return pair.value;
    return bytes_text("0");
}

static void show_counts(struct client_request *request)
{
    struct buf text = {0};

    if (last.is_running) {
        resp_simple(request->reply, "the job is still running");
        return;
    }
    if (!require_idle_coordinator(request))
        return;
    if (last.job == 0) {
        resp_error(request->reply,
                   "ERR no job has run yet; start one with COUNT");
        return;
    }
    for (int i = 1; i < request->argc; i++) {
        put_bytes(&text, bytes_text(i > 1 ? ", " : ""));
        put_bytes(&text, request->argv[i]);
        put_bytes(&text, bytes_text(": "));
        put_bytes(&text, count_of(request->argv[i]));
    }
    resp_bulk(request->reply, buf_span(&text));
    buf_free(&text);
}

static void show_progress(struct client_request *request)
{
    uint64_t age_ms = (node_now_us() - last.began_us) / 1000;
    int workers[MAX_NODES];
    int count = job_workers(workers);

    resp_array(request->reply, 4 + count);
    resp_int(request->reply, (int64_t)node_incarnation());
    resp_int(request->reply, (int64_t)last.job);
    resp_int(request->reply, (int64_t)age_ms);
    resp_int(request->reply,
             (int64_t)(last.is_running ? age_ms : last.took_ms));
    for (int i = 0; i < count; i++)
        resp_int(request->reply, workers[i]);
}

static void await_connected(struct client_request *request)
{
    uint64_t limit_us = node_now_us() + MAX_WAIT_MS * UINT64_C(1000);

    for (int i = 0; i < node_config()->node_count; i++) {
        int peer = node_config()->nodes[i].id;

        while (peer != node_id() && !rpc_is_up(peer))
            if (node_now_us() > limit_us ||
                await_sleep(CONNECT_POLL_MS) != OK) {
                resp_error(request->reply,
                           "ERR lab 1 has no connection to node %d", peer);
                return;
            }
    }
    resp_simple(request->reply, "OK");
}

static void call_map(struct client_request *request)
{
    struct buf pairs = {0};
    uint64_t job;

    if (!conclave_job_argument(request, &job))
        return;
    conclave_job_map(job, request->argv[2], &pairs);
    resp_bulk(request->reply, buf_span(&pairs));
    buf_free(&pairs);
}

static void call_reduce(struct client_request *request)
{
    struct buf output = {0};
    uint64_t job;

    if (!conclave_job_argument(request, &job))
        return;
    conclave_job_reduce(job, request->argv[2], request->argv + 3,
                        request->argc - 3, &output);
    resp_bulk(request->reply, buf_span(&output));
    buf_free(&output);
}

void app_start(void)
{
    cond_init(&job_ended, "the end of the job");
    conclave_input_start();
    conclave_processor_start();
    client_command("RUN", 2, 2, run);
    client_command("COUNT", 1, 1, count_sample);
    client_command("RESULT", 2, 2, await_result);
    client_command("OUTPUT", 2, 2, read_output);
    client_command("COUNTS", 2, 0, show_counts);
    client_command("PROGRESS", 1, 1, show_progress);
    client_command("CONNECTED", 1, 1, await_connected);
    client_command("MAP", 3, 3, call_map);
    client_command("REDUCE", 4, 0, call_reduce);
    service_start();
    mapreduce_start();
    rpc_start();
}

struct app_status app_status(void)
{
    return (struct app_status){
        .role = node_id() == job_coordinator() ? "coord." : "worker",
        .leader = job_coordinator()};
}

void await_app_drain(void)
{
    await_service_drain();
}
