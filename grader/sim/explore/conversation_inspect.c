/*
 * conversation_inspect.c - asks the node, or a copy of it in a world of its own,
 * what its store holds. See conversation.h.
 *
 * The commands are the kit's (handout/node/boot.c). They read the store through
 * store.h, so they work with any file format.
 */
#include <stdlib.h>
#include <string.h>

#include "../world/inside.h"
#include "conversation.h"
#include "powercut.h"

#define TAIL_BYTES 256 /* of each entry, in the reply to TAIL */
#define TAIL       "TAIL 64\r\n"
#define MEMBERS    "MEMBERS\r\n"

/* ---- Replies ----------------------------------------------------------- */

void probe_received(struct probe *probe, uint64_t client, const void *data,
                    size_t len)
{
    if (client != probe->client)
        return;
    if (data == NULL || len > BLOB_MAX_BYTES - probe->reply.len)
        probe->is_closed = true;
    else
        blob_add(&probe->reply, data, len);
}

/* Reads RESP values in order. `is_short` is set if bytes are still missing. */
struct reader {
    const uint8_t *at;
    const uint8_t *end;
    bool is_short;
};

static struct reader reader_of(const struct probe *probe)
{
    return (struct reader){probe->reply.data,
                           probe->reply.data + probe->reply.len, false};
}

/* An integer, or the length of an array or a string. */
static uint64_t read_number(struct reader *in)
{
    const uint8_t *end = memchr(in->at, '\n', (size_t)(in->end - in->at));
    uint64_t number = 0;

    in->is_short |= end == NULL;
    if (in->is_short)
        return 0;
    number = (uint64_t)strtoll((const char *)in->at + 1, NULL, 10);
    in->at = end + 1;
    return number;
}

static const uint8_t *read_string(struct reader *in, size_t *len)
{
    uint64_t size = read_number(in);
    size_t left = (size_t)(in->end - in->at);
    const uint8_t *data = in->at;

    in->is_short |= size > left || left - size < 2;
    *len = in->is_short ? 0 : size;
    in->at += in->is_short ? 0 : size + 2;
    return data;
}

/* Sends inline commands. */
static void probe_send(struct world *world, struct probe *probe,
                       const char *commands)
{
    probe->client = world_client(world, NODE, PORT_RESP);
    probe->is_closed = false;
    probe->reply.len = 0;
    world_client_send(world, probe->client, commands, strlen(commands));
}

/* Waits for more bytes of the reply. Returns false if none come. */
static bool probe_wait(struct conversation *c, struct world *world,
                       const struct probe *probe)
{
    uint64_t until_us = world_now_us(world) + WAIT_US;
    size_t len = probe->reply.len;

    while (probe->reply.len == len)
        if (probe->is_closed ||
            !(world == c->world ? conversation_world_step(c, until_us)
                                : world_step(world, until_us)))
            return false;
    return true;
}

/* Returns false if the reply is incomplete. */
static bool read_view(const struct conversation *c, struct reader in,
                      struct view *view)
{
    uint64_t count = (read_number(&in) - 2) / 2;

    read_number(&in); /* the commit index */
    view->base = (uint32_t)min_u64(read_number(&in) - 1, LOG_MAX_ENTRIES);
    memset(view->log.at, 0, (view->base + 1) * sizeof(view->log.at[0]));
    log_copy(&view->log, &c->committed,
             (uint32_t)min_u64(view->base, c->committed.count));
    view->log.count = view->base;
    for (; count > 0 && !in.is_short; count--) {
        uint64_t term = read_number(&in);
        size_t len;
        const uint8_t *data = read_string(&in, &len);

        if (view->log.count < LOG_MAX_ENTRIES)
            view->log.at[++view->log.count] = entry_decode(
                term, data, len, TAIL_BYTES, c->command_bytes);
    }
    view->voters = 0;
    for (count = c->has_members ? read_number(&in) : 0;
         count > 0 && !in.is_short; count--)
        view->voters |= 1u << read_number(&in) % MAX_NODES;
    return !in.is_short;
}

static bool ask_view(struct conversation *c, struct world *world,
                     struct probe *probe, struct view *view)
{
    bool is_whole = false;

    probe_send(world, probe, c->has_members ? TAIL MEMBERS : TAIL);
    while (!is_whole && probe_wait(c, world, probe))
        is_whole = read_view(c, reader_of(probe), view);
    world_client_close(world, probe->client);
    return is_whole;
}

struct view_text view_text(const struct view *view)
{
    struct view_text out;
    struct log_text rest = log_text(&view->log, view->base, view->log.count);

    if (view->base == 0)
        sprintf(out.text, "the log %s", rest.text);
    else
        sprintf(out.text, "a log compacted up to entry %u, followed by %s",
                view->base, rest.text);
    return out;
}

/* ---- The running node -------------------------------------------------- */

bool conversation_inspect(struct conversation *c, struct view *view)
{
    return c->is_opened && ask_view(c, c->world, &c->probe, view);
}

uint32_t conversation_compact(struct conversation *c)
{
    uint32_t before = c->highest_base;

    /* Until the reply arrives, the base is not known. */
    c->highest_base = LOG_MAX_ENTRIES;
    probe_send(c->world, &c->probe, "COMPACT\r\n");
    probe_wait(c, c->world, &c->probe);
    world_client_close(c->world, c->probe.client);
    c->highest_base = before;
    struct reader in = reader_of(&c->probe);
    return (uint32_t)read_number(&in);
}

/* ---- Copies of the node ------------------------------------------------ */

struct copy {
    struct conversation *c;
    const char *when; /* begins the description of a failure */
    struct world *world;
    bool is_opened;
    bool is_connected;
    uint64_t term; /* that it recovered */
    uint64_t applied;
    struct probe probe;
};

static void on_violation(void *arg, const struct violation *violation)
{
    struct copy *copy = arg;

    FAIL(copy->c, violation->rule, violation->expected, "%s, %s", copy->when,
         violation->observed);
}

static void on_ended(void *arg, int id, enum world_end end, const char *how)
{
    struct copy *copy = arg;
    char text[TRIAL_MAX_TEXT];

    snprintf(text, sizeof(text), "%s (%s)", how, copy->when);
    run_fail_end(copy->c->run, NODE, end, text,
                 world_is_recovering(copy->world, NODE));
}

static void on_act(void *arg, int id, const char *what, uint64_t a, uint64_t b,
                   const void *data, size_t len)
{
    struct copy *copy = arg;

    if (strcmp(what, "opened") == 0) {
        copy->is_opened = true;
        copy->term = a;
    }
}

static void on_machine(void *arg, const struct act *act)
{
    if (act->kind == ACT_APPLY)
        ((struct copy *)arg)->applied = act->index;
}

static void on_seat_up(void *arg, int seat, uint64_t stream, int peer,
                       bool is_dialled)
{
    ((struct copy *)arg)->is_connected |= is_dialled;
}

static void on_client(void *arg, uint64_t client, const void *data, size_t len)
{
    probe_received(&((struct copy *)arg)->probe, client, data, len);
}

static void copy_new(struct copy *copy, struct conversation *c,
                     const char *when)
{
    struct world_watch watch = {.arg = copy,
                                .violation = on_violation,
                                .ended = on_ended,
                                .act = on_act,
                                .machine = on_machine,
                                .seat_up = on_seat_up,
                                .client = on_client};

    memset(copy, 0, offsetof(struct copy, probe.reply.data));
    copy->c = c;
    copy->when = when;
    copy->world = powercut_world(c->run, c->run->trial->seed, &watch);
}

/* Runs the copy until a flag is set. Returns that flag. */
static bool copy_wait(struct copy *copy, const bool *is_done)
{
    uint64_t until_us = world_now_us(copy->world) + WAIT_US;

    while (!*is_done && !conversation_is_over(copy->c) &&
           world_step(copy->world, until_us))
        ;
    return *is_done;
}

static bool copy_start(struct copy *copy)
{
    struct world_start start = {.incarnation = copy->c->starts + 1};

    world_start(copy->world, NODE, &start);
    return copy_wait(copy, &copy->is_opened);
}

/* Returns whether the trial continues. */
static bool copy_free(struct copy *copy, bool has_replied)
{
    if (!has_replied && !conversation_is_over(copy->c))
        FAIL(copy->c, "served", "node 1 starts and replies to clients",
             "%s, it did not reply within 20 s", copy->when);
    copy->c->run->copy_upcalls += world_counts(copy->world).upcalls;
    world_free(copy->world);
    return !conversation_is_over(copy->c);
}

bool conversation_inspect_disk(struct conversation *c, struct view *view)
{
    struct copy copy;

    copy_new(&copy, c, "after a power failure at this moment");
    world_recall(copy.world, c->world);
    powercut_copy_disk(world_disk(copy.world, NODE),
                       world_disk(c->world, NODE));
    c->run->result->cuts++;
    bool has_replied = copy_start(&copy) &&
                       ask_view(c, copy.world, &copy.probe, view);

    view->term = copy.term;
    return copy_free(&copy, has_replied);
}

/* Sends a new copy the committed entries until it has applied them. */
static bool copy_apply(struct copy *copy, uint32_t index)
{
    const struct log *log = &copy->c->committed;
    struct append_request head = {.term = log->at[index].term,
                                  .leader = FIRST_PEER,
                                  .leader_commit = index};
    uint64_t stream = world_seat_dial(copy->world, FIRST_PEER, NODE);
    struct blob frame;

    if (!copy_wait(copy, &copy->is_connected))
        return false;
    for (uint64_t call = 1; copy->applied < index; call++) {
        uint64_t until_us = world_now_us(copy->world) + HEARTBEAT_US;

        if (until_us > WAIT_US || conversation_is_over(copy->c))
            return false;
        head.prev_log_index = copy->applied;
        head.count = index - (uint32_t)copy->applied;
        frame_begin_request(&frame, METHOD_APPEND, call, PATIENT_MS);
        conversation_put_append(copy->c, &frame, &head, log);
        conversation_send(copy->world, FIRST_PEER, stream, &frame);
        while (copy->applied < index && world_step(copy->world, until_us))
            ;
    }
    return true;
}

/* The copy may be taking a snapshot of its own; it then replies with no bytes. */
static bool copy_snapshot(struct copy *copy, struct blob *out)
{
    out->len = 0;
    while (out->len == 0 && world_now_us(copy->world) < WAIT_US) {
        struct reader in = {.is_short = true};
        const uint8_t *data = NULL;
        size_t len = 0;

        probe_send(copy->world, &copy->probe, "MACHINE\r\n");
        while (in.is_short) {
            if (!probe_wait(copy->c, copy->world, &copy->probe))
                return false;
            in = reader_of(&copy->probe);
            data = read_string(&in, &len);
        }
        world_client_close(copy->world, copy->probe.client);
        blob_add(out, data, len);
    }
    return out->len > 0;
}

bool conversation_snapshot(struct conversation *c, uint32_t index,
                           struct blob *out)
{
    struct copy copy;

    if (!c->has_members) {
        log_snapshot(out, &c->committed, index, c->command_bytes);
        return true;
    }
    copy_new(&copy, c, "while a copy of node 1 made the leader's snapshot");
    world_sit(copy.world, FIRST_PEER);
    return copy_free(&copy, copy_start(&copy) && copy_apply(&copy, index) &&
                                copy_snapshot(&copy, out));
}
