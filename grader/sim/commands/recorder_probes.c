/*
 * recorder_probes.c - what lab code does within a step. See recorder.h.
 *
 * In every step, the probes keep track of writers, lines and waiting
 * coroutines. Only in a detailed step do they write records.
 */
#define _GNU_SOURCE

#include <stdio.h>
#include <string.h>

#include "../../rules/table.h"
#include "../world/memory.h"
#include "mirror.h"
#include "muted.h"
#include "recorder_state.h"

#define MAX_PROBES         60000000 /* in one run: about two CPU seconds */
#define MAX_RECORDED_BYTES 256      /* of one access or local */
#define MAX_WRITTEN_BYTES  4096     /* of one write; the rest has no writer */
#define MAX_STEP_PROBES    20000    /* that are recorded */
#define TEMPORARY_BYTES    256 /* of a frame, besides its locals; an estimate */
#define LONG_STEP_PROBES   2000 /* see is_loop_local */
#define LOOP_FRAME_BYTES   2048
#define LOOP_LOCALS        8
#define MAX_MUTED_RUN      4096 /* probes between two checks of MAX_PROBES */
#define MUTED_PER_PROBE    8    /* that count as the work of one */
#define MAX_WALKED_FRAMES  64
#define ADDRESS_MASK ((UINT64_C(1) << 48) - 1) /* ARM64 may sign the rest */

static uint64_t probe_count;
static uint64_t coroutine_count;

/* The latest call that had a frame pointer, which is the key. */
struct call {
    struct row row;
    uint32_t number; /* among the calls of its function on its node */
};
static struct table calls;

/* A probe comes before its write, so a later probe reads the value. */
static struct {
    const char *at;
    size_t len; /* 0: there is none */
    struct writer writer;
} pending;

/* The locals whose writer is_loop_local has forgotten since the last call. */
static struct {
    const void *at;
    size_t len;
} loop_locals[LOOP_LOCALS];

/* The coroutine that runs. */
static struct {
    const void *coroutine; /* NULL: none */
    const char *name;
    struct waiter *waiter; /* NULL: it is new, or did not wait in lab code */
    uint64_t number;
    bool has_run;     /* lab code */
    bool is_recorded; /* it has a TURN record */
} turn;

static bool is_ours(void)
{
    return recorder.host != NULL;
}

static inline uint32_t pc_of(void **frame)
{
    return (uint32_t)(((uintptr_t)frame[1] & ADDRESS_MASK) - recorder.base);
}

/* The recorded function that called the function of this frame, or NULL. */
static inline const struct function *caller_of(void **frame)
{
    uintptr_t offset = ((uintptr_t)frame[1] & ADDRESS_MASK) - recorder.base -
                       recorder.code_from;

    return offset < recorder.code_bytes ? recorder.code[offset] : NULL;
}

/* Finds the frames that recorded functions have called, innermost first. It
 * stops at libc, which may have no frame pointers. */
static size_t walk(void **frame, void **found[], size_t most)
{
    size_t count = 0;

    for (int i = 0; i < MAX_WALKED_FRAMES && count < most; i++) {
        const void *to = (void *)((uintptr_t)frame[1] & ADDRESS_MASK);

        if (image_offset(recorder.host->image, to) == 0 ||
            (uintptr_t)frame[0] <= (uintptr_t)frame)
            break;
        if (caller_of(frame) != NULL)
            found[count++] = frame;
        frame = frame[0];
    }
    return count;
}

static size_t at_most(size_t len, size_t limit)
{
    return len < limit ? len : limit;
}

static inline void count_work(uint64_t probes)
{
    if ((probe_count += probes) > MAX_PROBES)
        recorder_give_up();
}

static struct writer writer_at(void **frame)
{
    return (struct writer){recorder.number, pc_of(frame),
                           caller_of(frame[0]) ? pc_of(frame[0]) : 0,
                           (uint32_t)recorder.step->c};
}

static void note_write(const char *at, size_t len, struct writer writer)
{
    count_work(len / 64);
    if (len > MAX_WRITTEN_BYTES)
        writers_forget(at, len);
    if (!writers_note(at, at_most(len, MAX_WRITTEN_BYTES), writer))
        recorder_give_up();
}

static void finish_write(void)
{
    note_write(pending.at, pending.len, pending.writer);
    if (turn.is_recorded) {
        if (pending.len > MAX_RECORDED_BYTES)
            mirror_refresh(__builtin_frame_address(0), NULL);
        mirror_watch(pending.at, at_most(pending.len, MAX_RECORDED_BYTES));
        recorder_put((struct record){.kind = RECORD_WRITTEN});
    }
    pending.len = 0;
}

/* ---- Records ------------------------------------------------------------ */

static inline bool should_record(void)
{
    return recorder.is_detailed && recorder.step->c >= recorder.skip &&
           recorder.step->c <= recorder.skip + MAX_STEP_PROBES;
}

static struct record *put_point(enum record_kind kind, void **frame)
{
    return recorder_put((struct record){.kind = (uint8_t)kind,
                                        .pc = pc_of(frame),
                                        .a = (uintptr_t)frame[0],
                                        .e = recorder.step->c});
}

/* For ENTER, ACTIVE and RESUME. */
static void put_call(enum record_kind kind, void **frame)
{
    const struct call *call = table_find(&calls, (uintptr_t)frame[0], 0);

    put_point(kind, frame)->b = call != NULL ? call->number : 0;
}

static void watch_locals(void **frame)
{
    const struct function *function = caller_of(frame);

    for (size_t i = 0; i < function->local_count; i++)
        mirror_watch((char *)frame[0] + function->locals[i].offset,
                     at_most(function->locals[i].size, MAX_RECORDED_BYTES));
}

/* Starts the turn's records with the functions that are active above `frame`. */
static void put_turn(void **frame, enum record_kind kind)
{
    void **frames[MAX_WAIT_FRAMES];
    size_t count = walk(frame, frames, MAX_WAIT_FRAMES);

    turn.is_recorded = true;
    mirror_forget();
    if (turn.coroutine != NULL)
        recorder_put_text(turn.name, strnlen(turn.name, MAX_NAME_BYTES - 1));
    recorder_put((struct record){.kind = RECORD_TURN,
                                 .a = turn.number,
                                 .b = turn.waiter ? turn.waiter->step : 0,
                                 .c = recorder.base});
    while (count-- > 0) {
        watch_locals(frames[count]);
        put_call(kind, frames[count]);
    }
}

static void put_read(enum record_kind kind, const char *at, size_t len)
{
    recorder_put_with_writer(
        (struct record){.kind = (uint8_t)kind, .a = (uintptr_t)at, .b = len},
        recorder_writer(at, len, recorder.started));
}

static void put_address(void **frame, const char *at)
{
    const struct function *function = caller_of(frame);

    for (size_t i = 0; i < function->local_count; i++) {
        size_t len = at_most(function->locals[i].size, MAX_RECORDED_BYTES);

        if (at == (char *)frame[0] + function->locals[i].offset) {
            mirror_watch(at, len);
            put_read(RECORD_ADDRESS, at, len);
        }
    }
}

static void put_result(enum record_kind kind, void **frame,
                       const struct probe_registers *registers)
{
    struct record *record;

    if (kind == RECORD_RESULT) {
        struct writer writer = writer_at(frame);

        mirror_refresh(frame, &writer);
        watch_locals(frame);
    }
    mirror_follow(registers->integers[0]);
    mirror_follow(registers->integers[1]);
    record = put_point(kind, frame);
    record->b = registers->integers[0];
    record->c = registers->integers[1];
    record->d = registers->real;
}

/* ---- The probes --------------------------------------------------------- */

/* Returns whether lab code of the current step has called a probe. */
static inline bool arrive(void **frame)
{
    if (!is_ours() || caller_of(frame) == NULL)
        return false;
    if (pending.len > 0)
        finish_write();
    return true;
}

/* Locals get the same pattern as new heap memory, which shows a missing write. */
static void start_locals(void **frame)
{
    const struct function *function = caller_of(frame);

    memset(loop_locals, 0, sizeof(loop_locals));
    for (size_t i = 0; i < function->local_count; i++) {
        const struct local *local = &function->locals[i];
        char *at = (char *)frame[0] + local->offset;

        if (local->is_parameter) {
            note_write(at, local->size, writer_at(frame));
        } else {
            count_work(local->size / 256);
            writers_forget(at, local->size);
            memset(at, MEMORY_FRESH, local->size);
        }
    }
}

/* The kit may later keep an equal value at the same address. */
static void end_locals(void **frame, const char *top)
{
    const struct function *function = caller_of(frame);
    size_t len = TEMPORARY_BYTES;

    for (size_t i = 0; i < function->local_count; i++)
        len += function->locals[i].size;
    writers_forget(top - len, len);
}

static void count_call(void **frame)
{
    struct call *call = table_find(&calls, (uintptr_t)frame[0], 0);

    if (call == NULL)
        call = table_add(&calls, (uintptr_t)frame[0], 0, sizeof(*call));
    call->number = ++recorder.calls[caller_of(frame)->counter * CALL_COUNTERS];
}

static void note_line(void **frame)
{
    struct line_steps *steps =
        &recorder.lines[pc_of(frame) - recorder.code_from];

    if (recorder.number <= recorder.mark)
        steps->last = recorder.number;
    else if (steps->next == 0)
        steps->next = recorder.number;
}

/* Handles the probes that follow the flow of control. */
static void reach(enum record_kind kind, void **frame,
                  const struct probe_registers *registers)
{
    count_work(1);
    recorder.step->c++;
    turn.has_run = true;
    if (kind == RECORD_ENTER) {
        start_locals(frame);
        count_call(frame);
    }
    if (kind == RECORD_LINE)
        note_line(frame);
    if (!turn.is_recorded && kind != RECORD_RETURN && should_record())
        put_turn(kind == RECORD_ENTER ? frame[0] : frame, RECORD_ACTIVE);
    turn.is_recorded &= should_record();
    if (!turn.is_recorded)
        return;
    if (kind == RECORD_ENTER) {
        mirror_refresh(frame, NULL);
        watch_locals(frame);
        put_call(kind, frame);
    } else if (kind == RECORD_RESULT || kind == RECORD_RETURN) {
        put_result(kind, frame, registers);
    } else {
        put_point(kind, frame);
    }
}

/* How many bytes at the start have the same writer. */
static size_t run_of_one_writer(const char *at, size_t len)
{
    struct writer first = writers_find(at, 1);
    size_t run = 1;

    for (; run < len; run++) {
        struct writer next = writers_find(at + run, 1);

        if (next.step != first.step || next.order != first.order)
            break;
    }
    return run;
}

/* One instruction may copy several fields, each with a different writer. */
void sim_record_read(void **frame, const void *at, size_t len)
{
    if (!turn.is_recorded || !arrive(frame))
        return;
    len = at_most(len, MAX_RECORDED_BYTES);
    mirror_watch(at, len);
    for (size_t done = 0, run; done < len; done += run) {
        run = run_of_one_writer((const char *)at + done, len - done);
        put_read(RECORD_READ, (const char *)at + done, run);
    }
}

/* A loop over a large buffer would spend most of its time on the writers of its
 * counters. In the unrecorded part of a long step, locals get no writer. */
static inline bool is_loop_local(void **frame, const void *at, size_t len)
{
    size_t slot = (uintptr_t)at / 8 % LOOP_LOCALS;

    if (turn.is_recorded || recorder.step->c < LONG_STEP_PROBES ||
        (uintptr_t)at - (uintptr_t)frame >= LOOP_FRAME_BYTES)
        return false;
    if (loop_locals[slot].at != at || loop_locals[slot].len != len) {
        writers_forget(at, len);
        loop_locals[slot].at = at;
        loop_locals[slot].len = len;
    }
    return true;
}

void sim_record_write(void **frame, const void *at, size_t len)
{
    if (!arrive(frame) || is_loop_local(frame, at, len))
        return;
    count_work(1);
    pending.at = at;
    pending.len = len;
    pending.writer = writer_at(frame);
    if (!turn.is_recorded)
        return;
    len = at_most(len, MAX_RECORDED_BYTES);
    mirror_watch(at, len);
    recorder_put(
        (struct record){.kind = RECORD_WRITE, .a = (uintptr_t)at, .b = len});
}

/* A long step needs a line, or a write for which is_loop_local holds, only once
 * in each call. Muting ends before the first probe that must be recorded. */
static void update_muted(unsigned code, void **frame)
{
    static void *muted_frame;
    enum record_kind kind = code & (PROBE_INVARIANT - 1);
    uint64_t *count = &recorder.step->c;
    uint64_t times = turn.is_recorded || should_record() ? 0 : MAX_MUTED_RUN;

    if (recorder.is_detailed && *count < recorder.skip)
        times = at_most(times, recorder.skip - *count - 1);
    count_work(muted_allow(times, count) / MUTED_PER_PROBE);
    if (frame[0] != muted_frame)
        muted_clear();
    muted_frame = frame[0];
    if ((code & PROBE_INVARIANT) && times > 0 && pending.len == 0)
        muted_add((uintptr_t)frame[1], kind == RECORD_LINE);
}

bool sim_record_probe(const void *at, unsigned code, void **frame,
                      const struct probe_registers *registers)
{
    enum record_kind kind = code & (PROBE_INVARIANT - 1);
    size_t len = code >> 8;

    if (!arrive(frame))
        return turn.is_recorded;
    if (len & PROBE_REPEATED)
        len = (len - PROBE_REPEATED) * registers->count;
    if (kind == RECORD_READ)
        sim_record_read(frame, at, len);
    else if (kind == RECORD_WRITE)
        sim_record_write(frame, at, len);
    else if (kind == RECORD_ADDRESS)
        put_address(frame, at);
    else
        reach(kind, frame, registers);
    if (kind == RECORD_RETURN)
        end_locals(frame, at);
    if (recorder.step->c >= LONG_STEP_PROBES)
        update_muted(code, frame);
    return turn.is_recorded;
}

void sim_record_block(const void *block, size_t len, uintptr_t old,
                      size_t old_len)
{
    if (!is_ours() || recorder.code_bytes == 0 || block == NULL ||
        (uintptr_t)block == old)
        return;
    count_work(len / 256);
    writers_forget(block, len);
    if (!writers_move(block, old, old_len < len ? old_len : len))
        recorder_give_up();
}

/* ---- Coroutines --------------------------------------------------------- */

static struct waiter *waiter_of(const void *coroutine)
{
    for (size_t i = 0; i < MAX_WAITERS; i++)
        if (recorder.waiters[i].coroutine == coroutine)
            return &recorder.waiters[i];
    return NULL;
}

void recorder_probes_end(void)
{
    pending.len = 0; /* that write has crashed */
    muted_clear();
    memset(loop_locals, 0, sizeof(loop_locals));
    memset(&turn, 0, sizeof(turn));
}

void sim_record_turn(const void *coroutine, const char *name)
{
    if (!is_ours())
        return;
    recorder_probes_end();
    turn.coroutine = coroutine;
    turn.name = name != NULL ? name : "";
    turn.waiter = waiter_of(coroutine);
    turn.number = turn.waiter != NULL ? turn.waiter->number : ++coroutine_count;
}

void sim_record_resume(void **frame)
{
    if (is_ours() && turn.waiter != NULL && should_record())
        put_turn(frame, RECORD_RESUME);
}

/* Also called when a coroutine ends, and then with no lab code on its stack. */
void sim_record_wait(void **frame)
{
    void **frames[MAX_WAIT_FRAMES];
    struct waiter now = {.number = turn.number, .is_changed = true};

    if (!is_ours())
        return;
    now.depth = walk(frame, frames, MAX_WAIT_FRAMES);
    for (size_t i = 0; i < now.depth; i++)
        now.pcs[i] = pc_of(frames[i]);
    /* The kit may only have waited again, in the same call. */
    if (turn.has_run) {
        struct waiter *slot = turn.waiter ? turn.waiter : waiter_of(NULL);

        if (now.depth > 0 && turn.is_recorded)
            put_point(RECORD_WAIT, frames[0]);
        now.coroutine = now.depth > 0 ? turn.coroutine : NULL;
        now.step = recorder.number;
        snprintf(now.name, sizeof(now.name), "%s", turn.name);
        if (slot != NULL && (now.depth > 0 || turn.waiter != NULL))
            *slot = now;
    }
    recorder_probes_end();
}
