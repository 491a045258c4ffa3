/*
 * recorder_probes.c - what lab code does within a step. See recorder.h.
 *
 * In every step, the probes keep track of writers, basic blocks and waiting
 * coroutines. Only in a detailed step do they write records.
 */
#define _GNU_SOURCE

#include <stdio.h>
#include <string.h>

#include "recorder_state.h"

#define MAX_PROBES         100000000 /* in one run: about two CPU seconds */
#define MAX_RECORDED_BYTES 128       /* of one read or write */
#define MAX_WRITTEN_BYTES  4096      /* of one write; the rest has no writer */
#define MAX_WALKED_FRAMES  64
#define STACK_WORDS        4096
#define ADDRESS_MASK       ((UINT64_C(1) << 48) - 1) /* ARM64 may sign the rest */

static uint64_t probe_count;
static uint64_t coroutine_count;

/* A probe comes before its write, so a later probe reads the value. */
static struct {
    const char *at;
    size_t len; /* 0: there is none */
    struct writer writer;
    struct record *records; /* one per word; NULL: it is not recorded */
} pending;

/* The coroutine that runs. */
static struct {
    const void *coroutine; /* NULL: none */
    const char *name;
    struct waiter *waiter; /* NULL: it is new, or did not wait in lab code */
    uint64_t number;
    bool has_run;     /* lab code */
    bool is_recorded; /* it has a TURN record */
} turn;

/* The words of the stack that this step has recorded. */
static struct {
    const uint64_t *at;
    uint64_t value;
    uint32_t step;
} stack_words[STACK_WORDS];

static bool is_ours(void)
{
    return recorder.host != NULL && recorder.host == guest_running();
}

static uint32_t pc_of(void **frame)
{
    return (uint32_t)(((uintptr_t)frame[1] & ADDRESS_MASK) - recorder.base);
}

/* The recorded function that called the function of this frame, or NULL. */
static const struct function *caller_of(void **frame)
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

static uint64_t value_at(const void *at, size_t len)
{
    uint64_t value = 0;

    memcpy(&value, at, len < 8 ? len : 8);
    return value;
}

/* Writing a value that is already there changes nothing, so a write whose value
 * has not appeared may be settled again later. Returns whether it appeared. */
static bool settle_write(void)
{
    bool has_changed = false;

    if (!writers_note(pending.at, pending.len, pending.writer))
        recorder_give_up();
    for (size_t done = 0; pending.records != NULL && done < pending.len &&
                          done < MAX_RECORDED_BYTES;
         done += 8) {
        struct record *record = &pending.records[done / 8];

        record->b = value_at(pending.at + done, record->size);
        has_changed |= record->b != record->c;
    }
    return has_changed;
}

static void finish_write(void)
{
    if (pending.len > 0)
        settle_write();
    pending.len = 0;
}

/* ---- Records ------------------------------------------------------------ */

static bool is_recording(void)
{
    return recorder.is_detailed && recorder.step->c >= recorder.skip;
}

/* The caller of `frame` has come this far. Records its changed locals first. */
static void put_point(enum record_kind kind, void **frame, void *caller_frame)
{
    const struct function *function = caller_of(frame);

    for (size_t i = 0; i < function->word_count; i++) {
        const uint64_t *at = (uint64_t *)frame[0] + function->words[i] / 8;
        size_t slot = (uintptr_t)at / 8 % STACK_WORDS;

        if (stack_words[slot].step == recorder.number &&
            stack_words[slot].at == at && stack_words[slot].value == *at)
            continue;
        stack_words[slot].step = recorder.number;
        stack_words[slot].at = at;
        stack_words[slot].value = *at;
        recorder_put(
            (struct record){.kind = RECORD_WORD, .a = (uintptr_t)at, .b = *at});
    }
    recorder_put((struct record){.kind = (uint8_t)kind,
                                 .pc = pc_of(frame),
                                 .a = (uintptr_t)frame[0],
                                 .b = (uintptr_t)caller_frame});
}

/* Starts the turn's records with the functions that are active above `frame`. */
static void put_turn(void **frame)
{
    void **frames[MAX_WAIT_FRAMES];
    size_t count = walk(frame, frames, MAX_WAIT_FRAMES);

    turn.is_recorded = true;
    if (turn.coroutine != NULL)
        recorder_put_text(turn.name, strnlen(turn.name, MAX_NAME_BYTES - 1));
    recorder_put((struct record){.kind = RECORD_TURN,
                                 .a = turn.number,
                                 .b = turn.waiter ? turn.waiter->step : 0,
                                 .c = recorder.base});
    while (count > 0)
        put_point(RECORD_RESUME, frames[--count], NULL);
}

static void count_work(uint64_t probes)
{
    if ((probe_count += probes) > MAX_PROBES)
        recorder_give_up();
}

/* Counts a probe. Returns whether lab code of the current step has called it. */
static bool arrive(void **frame, bool is_entry)
{
    if (!is_ours() || caller_of(frame) == NULL)
        return false;
    count_work(1);
    recorder.step->c++;
    turn.has_run = true;
    if (is_recording() && !turn.is_recorded)
        put_turn(is_entry ? frame[0] : frame);
    return true;
}

/* ---- The probes --------------------------------------------------------- */

static void enter(void **frame)
{
    const struct function *function = caller_of(frame);
    void **caller = NULL;

    writers_forget((char *)frame[0] + function->locals_from,
                   (size_t)(function->locals_to - function->locals_from));
    if (!is_recording())
        return;
    if (walk(frame[0], &caller, 1) > 0)
        put_point(RECORD_HERE, caller, NULL);
    put_point(RECORD_ENTER, frame, caller != NULL ? caller[0] : NULL);
}

void sim_record_point(void **frame, enum record_kind kind)
{
    if (is_ours())
        finish_write();
    if (!arrive(frame, kind == RECORD_ENTER))
        return;
    if (kind == RECORD_BLOCK) {
        struct block_steps *steps =
            &recorder.blocks[pc_of(frame) - recorder.code_from];

        if (recorder.number <= recorder.mark)
            steps->last = recorder.number;
        else if (steps->next == 0)
            steps->next = recorder.number;
    }
    if (kind == RECORD_ENTER)
        enter(frame);
    else if (is_recording())
        put_point(kind, frame, NULL);
}

void sim_record_compare(void **frame, bool has_constant, int64_t a, int64_t b)
{
    if (!arrive(frame, false))
        return;
    finish_write();
    if (!is_recording())
        return;
    put_point(RECORD_HERE, frame, NULL);
    recorder_put((struct record){.kind = RECORD_COMPARE,
                                 .size = has_constant,
                                 .a = (uint64_t)a,
                                 .b = (uint64_t)b});
}

/* The length of the next piece of a copied struct: one writer's bytes in a word. */
static size_t piece_of(const char *at, size_t len)
{
    struct writer first = writers_find(at, 1);
    size_t piece = 1;

    while (piece < len && (uintptr_t)(at + piece) % 8 != 0) {
        struct writer next = writers_find(at + piece, 1);

        if (first.step != 0 && next.step != 0 &&
            (next.step != first.step || next.pc != first.pc))
            break;
        piece++;
    }
    return piece;
}

void sim_record_read(void **frame, const void *at, size_t len)
{
    if (!arrive(frame, false) || !is_recording())
        return;
    /* gcc announces both sides of `a = b` before it copies a struct. */
    if (pending.len > 0 && settle_write())
        pending.len = 0;
    put_point(RECORD_HERE, frame, NULL);
    for (size_t done = 0, piece; done < len && done < MAX_RECORDED_BYTES;
         done += piece) {
        const char *from = (const char *)at + done;

        piece = len <= 8 ? len : piece_of(from, len - done);

        /* Like the node's own read, this may crash. */
        uint64_t value = value_at(from, piece);
        struct writer writer = recorder_writer(from, piece, recorder.started);
        recorder_put((struct record){RECORD_READ, (uint8_t)piece, 0, 0,
                                     (uintptr_t)from, value, writer.step,
                                     writer.pc, writer.caller});
    }
}

void sim_record_write(void **frame, const void *at, size_t len)
{
    if (!arrive(frame, false))
        return;
    finish_write();
    count_work(len / 64);
    if (len > MAX_WRITTEN_BYTES)
        writers_forget(at, len);
    pending.at = at;
    pending.len = len < MAX_WRITTEN_BYTES ? len : MAX_WRITTEN_BYTES;
    pending.writer = (struct writer){recorder.number, pc_of(frame),
                                     caller_of(frame[0]) ? pc_of(frame[0]) : 0};
    pending.records = NULL;
    if (!is_recording())
        return;
    put_point(RECORD_HERE, frame, NULL);
    for (size_t done = 0; done < len && done < MAX_RECORDED_BYTES; done += 8) {
        uint8_t size = (uint8_t)(len - done < 8 ? len - done : 8);
        uint64_t old = value_at(pending.at + done, size);
        struct record *record = recorder_put(
            (struct record){.kind = RECORD_WRITE,
                            .size = size,
                            .a = (uintptr_t)at + done,
                            .b = old,
                            .c = old});

        if (done == 0)
            pending.records = record;
    }
}

void sim_record_block(const void *block, size_t len, uintptr_t old,
                      size_t old_len)
{
    if (!is_ours() || recorder.code_bytes == 0)
        return;
    finish_write();
    if (block == NULL || (uintptr_t)block == old)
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
    finish_write();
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

/* A wait splits a basic block, and no probe of the compiler marks either end. */
void sim_record_resume(void **frame)
{
    if (is_ours() && turn.waiter != NULL && is_recording())
        put_turn(frame);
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
    if (turn.has_run || (turn.waiter != NULL &&
                         memcmp(now.pcs, turn.waiter->pcs, sizeof(now.pcs)))) {
        struct waiter *slot = turn.waiter ? turn.waiter : waiter_of(NULL);

        finish_write();
        if (now.depth > 0 && arrive(frames[0], false) && is_recording())
            put_point(RECORD_WAIT, frames[0], NULL);
        now.coroutine = now.depth > 0 ? turn.coroutine : NULL;
        now.step = recorder.number;
        snprintf(now.name, sizeof(now.name), "%s", turn.name);
        if (slot != NULL && (now.depth > 0 || turn.waiter != NULL))
            *slot = now;
    }
    recorder_probes_end();
}
