/*
 * lines.c - see lines.h.
 */
#define _GNU_SOURCE

#include "lines.h"

#include <string.h>

#include "../world/disk_record.h"
#include "../world/raft_state.h"

#define MAX_DESCRIPTION (256u << 10) /* bytes of a node's description */

static void begin(struct lines *lines, char kind)
{
    fprintf(lines->out, "%c %llu ", kind,
            (unsigned long long)world_now_us(lines->world));
}

/* A node's text must not look like a line of ours. */
static char printable(char c)
{
    return (unsigned char)c < ' ' || c == 127 ? '?' : c;
}

/* One word. */
static void put_word(FILE *out, const char *text)
{
    for (; *text != '\0'; text++)
        fputc(*text == ' ' ? '_' : printable(*text), out);
    fputc(' ', out);
}

/* Text on one line. */
static void put_text(FILE *out, const char *text)
{
    for (; *text != '\0'; text++)
        if (*text == '\n')
            fputs(" /", out);
        else
            fputc(printable(*text), out);
    fputc('\n', out);
}

void lines_mark(struct lines *lines, const char *text)
{
    if (!lines->is_watching)
        return;
    begin(lines, 'M');
    put_text(lines->out, text);
}

void lines_note(struct lines *lines, const char *node, const char *text)
{
    if (!lines->is_watching)
        return;
    begin(lines, 'B');
    fprintf(lines->out, "%s ", node);
    put_text(lines->out, text);
}

void lines_describe(struct lines *lines, int id)
{
    static char text[MAX_DESCRIPTION];
    char *at = text;
    char *line;

    world_describe(lines->world, id, text, sizeof(text));
    while ((line = strsep(&at, "\n")) != NULL)
        if (*line != '\0')
            fprintf(lines->out, "W %d %s\n", id, line);
}

/* Runs in a copy of this process. */
static void on_raft_state(void *arg, int id, const char *line)
{
    struct lines *lines = arg;

    begin(lines, 'H');
    fprintf(lines->out, "%d ", id);
    put_text(lines->out, line);
    fflush(lines->out);
}

void lines_inspect(struct lines *lines)
{
    const int *ids;
    int count = world_ids(lines->world, &ids);

    if (!lines->is_watching)
        return;
    for (int i = 0; i < count; i++)
        disk_record_data(world_disk(lines->world, ids[i]));
    begin(lines, 'I');
    fputc('\n', lines->out);
    for (int i = 0; i < count; i++)
        disk_record_unsynced(world_disk(lines->world, ids[i]));
    fflush(lines->out); /* or the copy would write the buffer too */
    raft_state_each(lines->world, on_raft_state, lines);
}

static void on_dying(void *arg)
{
    lines_inspect(arg);
}

static void on_disk(void *arg, int id, const char *line)
{
    struct lines *lines = arg;

    if (!lines->is_watching)
        return;
    begin(lines, 'K');
    fprintf(lines->out, "%d %s\n", id, line);
}

static void on_sent(void *arg, const struct seen_frame *seen)
{
    struct lines *lines = arg;

    if (!lines->is_watching)
        return;
    begin(lines, 'F');
    fprintf(lines->out, "%llu %d %d %llu %d ", (unsigned long long)seen->number,
            seen->from, seen->to, (unsigned long long)seen->stream,
            seen->dialler);
    frame_print(lines->out, seen->frame, lines->has_payloads);
    fputc('\n', lines->out);
}

static void on_delivered(void *arg, uint64_t number, int copy)
{
    struct lines *lines = arg;

    if (!lines->is_watching)
        return;
    begin(lines, 'D');
    fprintf(lines->out, "%llu %d\n", (unsigned long long)number, copy);
}

static void on_lost(void *arg, uint64_t number, const char *why)
{
    struct lines *lines = arg;

    if (!lines->is_watching)
        return;
    begin(lines, 'L');
    fprintf(lines->out, "%llu %s\n", (unsigned long long)number, why);
}

static void on_stream(void *arg, uint64_t stream, int from, int to,
                      const char *what, uint64_t incarnation)
{
    struct lines *lines = arg;

    if (!lines->is_watching)
        return;
    begin(lines, 'S');
    fprintf(lines->out, "%llu %d %d %s %llu\n", (unsigned long long)stream,
            from, to, what, (unsigned long long)incarnation);
}

static void on_garbage(void *arg, uint64_t stream, int from, int to,
                       const void *data, size_t len)
{
    struct lines *lines = arg;

    if (!lines->is_watching)
        return;
    begin(lines, 'G');
    fprintf(lines->out, "%llu %d %d %zu ", (unsigned long long)stream, from, to,
            len);
    frame_print_bytes(lines->out, data,
                      len < GARBAGE_BYTES ? len : GARBAGE_BYTES);
    fputc('\n', lines->out);
}

static void on_violation(void *arg, const struct violation *violation)
{
    struct lines *lines = arg;

    begin(lines, 'V');
    fprintf(lines->out, "%d %s", violation->node, violation->rule);
    if (violation->entry != 0)
        fprintf(lines->out, "@%llu", (unsigned long long)violation->entry);
    for (int i = 0; i < violation->cited.count; i++)
        fprintf(lines->out, "#%llu",
                (unsigned long long)violation->cited.frames[i]);
    if (violation->reply.client != 0)
        fprintf(lines->out,
                "?%llu=", (unsigned long long)violation->reply.client);
    for (size_t i = 0; i < violation->reply.len; i++)
        fprintf(lines->out, "%02x", violation->reply.bytes[i]);
    fprintf(lines->out, " %s | ", violation->expected);
    put_text(lines->out, violation->observed);
    /* The test hears of it only later, when the nodes have moved on. */
    if (!lines->has_violation)
        lines_inspect(lines);
    lines->has_violation = true;
}

static void put_end(struct lines *lines, int id, enum world_end end,
                    const char *how)
{
    if (end >= END_FATAL && world_is_recovering(lines->world, id)) {
        begin(lines, 'J');
        fprintf(lines->out, "%d\n", id);
    }
    begin(lines, 'X');
    fprintf(lines->out, "%d %s ", id, world_end_name(end));
    put_text(lines->out, how);
}

static void on_ended(void *arg, int id, enum world_end end, const char *how)
{
    struct lines *lines = arg;

    lines->is_awaited = true;
    put_end(lines, id, end, how);
}

void lines_crashed(struct lines *lines, int id, enum world_end end,
                   const char *how)
{
    if (lines->world == NULL)
        return;
    put_end(lines, id, end, how);
    fflush(lines->out);
}

static void on_client(void *arg, uint64_t client, const void *data, size_t len)
{
    struct lines *lines = arg;

    lines->is_awaited = true;
    begin(lines, 'C');
    fprintf(lines->out, "%llu ", (unsigned long long)client);
    if (data != NULL)
        frame_print_bytes(lines->out, data, len);
    else
        fputs("closed", lines->out);
    fputc('\n', lines->out);
}

static void on_seat_up(void *arg, int seat, uint64_t stream, int peer,
                       bool is_dialled)
{
    struct lines *lines = arg;

    lines->is_awaited = true;
    begin(lines, 'U');
    fprintf(lines->out, "%d %llu %d %s\n", seat, (unsigned long long)stream,
            peer, is_dialled ? "dialled" : "accepted");
}

static void on_seat_bytes(void *arg, int seat, uint64_t stream,
                          const void *data, size_t len)
{
    struct lines *lines = arg;

    lines->is_awaited = true;
    begin(lines, 'R');
    fprintf(lines->out, "%d %llu ", seat, (unsigned long long)stream);
    frame_print_bytes(lines->out, data, len);
    fputc('\n', lines->out);
}

static void on_seat_down(void *arg, int seat, uint64_t stream)
{
    struct lines *lines = arg;

    lines->is_awaited = true;
    begin(lines, 'E');
    fprintf(lines->out, "%d %llu\n", seat, (unsigned long long)stream);
}

/* FNV-1a, 64 bits, as in the acts file of the real host. */
static uint64_t hash_of(const uint8_t *bytes, size_t len)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);

    for (size_t i = 0; i < len; i++)
        hash = (hash ^ bytes[i]) * UINT64_C(0x100000001b3);
    return hash;
}

static void on_machine(void *arg, const struct act *act)
{
    struct lines *lines = arg;

    begin(lines, 'P');
    fprintf(lines->out, "%d %s %llu %llu %zu %016llx ", act->node, act->name,
            (unsigned long long)act->index, (unsigned long long)act->term,
            act->len, (unsigned long long)hash_of(act->data, act->len));
    frame_print_bytes(lines->out, act->data,
                      act->len < LINES_ACT_BYTES ? act->len : LINES_ACT_BYTES);
    fputc('\n', lines->out);
}

static void on_log(void *arg, int id, const char *topic, uint64_t term,
                   const char *text)
{
    struct lines *lines = arg;

    if (!lines->has_logs)
        return;
    begin(lines, 'T');
    fprintf(lines->out, "%d ", id);
    put_word(lines->out, topic);
    fprintf(lines->out, "%llu ", (unsigned long long)term);
    put_text(lines->out, text);
}

static void on_act(void *arg, int id, const char *what, uint64_t a, uint64_t b,
                   const void *data, size_t len)
{
    struct lines *lines = arg;

    if (!lines->has_acts)
        return;
    begin(lines, 'A');
    fprintf(lines->out, "%d %s %llu %llu ", id, what, (unsigned long long)a,
            (unsigned long long)b);
    frame_print_bytes(lines->out, data, len);
    fputc('\n', lines->out);
}

static void on_advice(void *arg, int id, const char *text)
{
    struct lines *lines = arg;

    begin(lines, 'N');
    fprintf(lines->out, "%d ", id);
    put_text(lines->out, text);
}

struct world_watch lines_watch(struct lines *lines)
{
    return (struct world_watch){
        .arg = lines,
        .sent = on_sent,
        .delivered = on_delivered,
        .lost = on_lost,
        .stream = on_stream,
        .garbage = on_garbage,
        .violation = on_violation,
        .dying = on_dying,
        .ended = on_ended,
        .client = on_client,
        .seat_up = on_seat_up,
        .seat_bytes = on_seat_bytes,
        .seat_down = on_seat_down,
        .machine = on_machine,
        .log = on_log,
        .act = on_act,
        .disk = on_disk,
        .advice = on_advice,
    };
}
