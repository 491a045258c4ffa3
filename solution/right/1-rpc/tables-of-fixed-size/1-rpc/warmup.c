/*
 * warmup.c - Lab 1, warm-up: five shapes, all of them made of tasks.
 *
 * A task is a future that can be cancelled: a piece of work in a coroutine, and
 * an event that is set with its outcome.
 */
#include "warmup.h"

#include "cancel.h"
#include "co.h"
#include "node.h"

struct task {
    warmup_work work;  /* what to do */
    void *arg;         /* with what */
    int number;        /* which piece it is */
    int *first_good;   /* the number of the first that has returned OK */
    struct event done; /* set with the outcome */
};

static void run_task(void *arg)
{
    struct task *task = arg;
    int outcome = task->work(task->arg, task->number);

    if (outcome == OK && *task->first_good < 0)
        *task->first_good = task->number;
    event_set(&task->done, outcome);
}

/* Waits for all tasks, or with wants_one for the first that is OK; then ends
 * the others. */
static int await_tasks(struct task tasks[], int count, warmup_work work,
                       void *arg, bool wants_one, int *first_good)
{
    struct event *events[MAX_FAN_OUT];
    struct cancel scope;
    int left = 0;
    int outcome = OK;

    *first_good = -1;
    cancel_open(&scope);
    for (int i = 0; i < count; i++) {
        tasks[i] = (struct task){work, arg, i, first_good, {0}};
        event_init(&tasks[i].done, "a task");
        events[left++] = &tasks[i].done;
        co_spawn_under(&scope, "task", run_task, &tasks[i]);
    }
    while (left > 0 && outcome >= 0 && !(wants_one && *first_good >= 0)) {
        outcome = await_first_of(events, (size_t)left);
        if (outcome >= 0)
            events[outcome] = events[--left];
    }
    cancel_fire(&scope, CANCELLED);
    struct cancel *none = co_use(NULL);
    for (int i = 0; i < count; i++)
        await_event(&tasks[i].done);
    co_use(none);
    cancel_close(&scope);
    return outcome < 0 ? outcome : OK;
}

int await_all(int count, warmup_work await_work, void *arg, int outcomes[])
{
    struct task tasks[MAX_FAN_OUT];
    int first_good;
    int outcome = await_tasks(tasks, count, await_work, arg, false,
                              &first_good);

    for (int i = 0; i < count; i++)
        outcomes[i] = (int)tasks[i].done.value;
    return outcome;
}

int await_race(int count, warmup_work await_work, void *arg)
{
    struct task tasks[MAX_FAN_OUT];
    int winner;

    await_tasks(tasks, count, await_work, arg, true, &winner);
    return winner < 0 ? RPC_FAILED : winner;
}

int await_ticks(uint32_t period_ms, int count, void (*tick)(void *arg, int k),
                void *arg)
{
    uint64_t began_us = node_now_us();

    for (int k = 1; k <= count; k++) {
        uint64_t due_us = (uint64_t)period_ms * 1000 * (uint64_t)k;
        uint64_t passed_us = node_now_us() - began_us;
        int outcome = cancel_reason(co_token());

        if (passed_us < due_us)
            outcome = await_sleep_us(due_us - passed_us);
        if (outcome != OK)
            return outcome;
        tick(arg, k);
    }
    return OK;
}

int await_retry(int max_attempts, uint32_t base_ms, uint32_t cap_ms,
                warmup_work await_work, void *arg)
{
    int outcome = await_work(arg, 0);

    for (int k = 1; k < max_attempts && outcome != OK; k++) {
        int pause = await_sleep(base_ms < cap_ms ? base_ms : cap_ms);

        if (pause != OK)
            return pause;
        base_ms = base_ms < cap_ms ? 2 * base_ms : cap_ms;
        outcome = await_work(arg, k);
    }
    return outcome;
}

static void run_future(void *arg)
{
    struct future *future = arg;

    event_set(&future->ready, future->work(future->arg, 0));
}

void future_start(struct future *future, warmup_work await_work, void *arg)
{
    *future = (struct future){.work = await_work, .arg = arg};
    event_init(&future->ready, "a future");
    co_spawn("future", run_future, future);
}

int await_future(struct future *future, int *outcome)
{
    int waited = await_event(&future->ready);

    if (future->ready.is_set) {
        *outcome = (int)future->ready.value;
        return OK;
    }
    return waited;
}
