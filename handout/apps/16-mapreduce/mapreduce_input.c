/*
 * mapreduce_input.c - the jobs' input, in place of the paper's shared file system.
 *
 * The client that runs a job copies its input to every worker, and again to one
 * that restarts. The input stays in memory.
 *
 *     INPUT job bytes   appends to the job's input
 *     INPUT job         ends it
 *
 *     | reduce_ms: u32 | map_ms: u32 | records: span | map_ms: u32 | ...
 *                      |<-------- one split -------->|
 */
#include <stdlib.h>

#include "conclave_mapreduce.h"
#include "event.h"

#define MAX_STORED_BYTES (64u << 20) /* of all jobs together */
#define SAMPLE_MAP_MS    600
#define SAMPLE_REDUCE_MS 60

struct upload {
    struct upload *next;
    uint64_t job;
    struct buf bytes;
    struct conclave_input input; /* points into the bytes */
    bool is_complete;
};

static const char *const sample_lines[CONCLAVE_SAMPLE_SPLITS] = {
    "the coordinator gives each worker a split",
    "a worker maps the split and keeps the pairs",
    "the pairs of a key belong to one partition",
    "a worker fetches the pairs of a partition",
    "the worker reduces each key once",
    "the coordinator collects the output",
    "a worker can crash and lose the pairs",
    "then another worker maps the split again",
    "a slow worker can hold up the job",
    "then another worker runs a backup",
    "the first result counts and the second does not",
    "the output of the job is always the same",
};

static struct upload *uploads;
static size_t stored_bytes;
static struct cond completed;
static struct conclave_input sample = {.reduce_ms = SAMPLE_REDUCE_MS};

static struct upload *upload_for(uint64_t job)
{
    struct upload *upload = uploads;

    while (upload != NULL && upload->job != job)
        upload = upload->next;
    if (upload == NULL) {
        upload = malloc(sizeof *upload);
        if (upload == NULL)
            node_fatal("out of memory for a job's input");
        *upload = (struct upload){.next = uploads, .job = job};
        uploads = upload;
    }
    return upload;
}

int await_conclave_input(uint64_t job, const struct conclave_input **input)
{
    if (conclave_job_kind(job) == CONCLAVE_JOB_SAMPLE) {
        *input = &sample;
        return OK;
    }
    const struct upload *upload = upload_for(job);
    int outcome = OK;

    while (outcome == OK && !upload->is_complete)
        outcome = await_cond(&completed);
    *input = &upload->input;
    return outcome;
}

static int decode(struct upload *upload)
{
    struct wire_in in = wire_in(buf_span(&upload->bytes));

    upload->input.reduce_ms = get_u32(&in);
    for (int split = 0; split < job_splits(upload->job); split++) {
        upload->input.splits[split].map_ms = get_u32(&in);
        upload->input.splits[split].records = get_span(&in);
    }
    return wire_end(&in);
}

static void add_input(struct client_request *request)
{
    uint64_t job;

    if (!conclave_job_argument(request, &job))
        return;
    struct upload *upload = upload_for(job);

    if (upload->is_complete) {
        resp_error(request->reply, "ERR this job's input is already complete");
    } else if (request->argc == 2 && decode(upload) != OK) {
        resp_error(request->reply,
                   "ERR the input does not have this job's splits");
    } else if (request->argc == 2) {
        upload->is_complete = true;
        cond_broadcast(&completed);
        resp_simple(request->reply, "OK");
    } else if (stored_bytes + request->argv[2].len > MAX_STORED_BYTES) {
        resp_error(request->reply,
                   "ERR a node stores at most %u bytes of input",
                   MAX_STORED_BYTES);
    } else {
        put_bytes(&upload->bytes, request->argv[2]);
        stored_bytes += request->argv[2].len;
        resp_simple(request->reply, "OK");
    }
}

void conclave_input_start(void)
{
    for (int split = 0; split < CONCLAVE_SAMPLE_SPLITS; split++) {
        struct buf records = {0};

        job_put_pair(&records, bytes_text("sample"),
                     bytes_text(sample_lines[split]));
        sample.splits[split] = (struct conclave_split){buf_span(&records),
                                                       SAMPLE_MAP_MS};
    }
    cond_init(&completed, "the input of a job with this number");
    client_command("INPUT", 2, 3, add_input);
}
