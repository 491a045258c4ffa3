/*
 * trial_keys.c - who serves which key, once all is well. See trial.h.
 *
 * Every node is asked for every key, all in one packet. It answers, or says who has
 * it. Of each key one group answers: more would be two stores, and none a key that
 * is lost.
 */
#include <string.h>

#include "trial_run.h"

#define LAST_REPLY "+PONG\r\n" /* to the PING behind all questions */
#define LOOK_US    10000       /* between two looks whether it has come */
#define AGAIN_US   200000      /* between two rounds of questions */

/* What was found. */
struct found {
    uint32_t
        groups[HISTORY_KEYS]; /* that have answered for a key, a bit each */
    int silent;               /* a node without an answer to all; or NO_NODE */
};

/* Waits for a node's answers; false: they have not come by then. */
static bool pass_until_said(struct run *run, uint64_t connection,
                            uint64_t limit_us)
{
    for (;;) {
        const char *text = load_reply(run->load, connection);
        size_t len = text != NULL ? strlen(text) : 0;

        if (len >= strlen(LAST_REPLY) &&
            strcmp(text + len - strlen(LAST_REPLY), LAST_REPLY) == 0)
            return true;
        if (world_now_us(run->world) >= limit_us ||
            !run_pass(run, world_now_us(run->world) + LOOK_US))
            return false;
    }
}

static void note_answers(const char *text, int group, struct found *found)
{
    struct reply reply;

    for (int key = 0; key < HISTORY_KEYS; key++) {
        text += reply_read(text, &reply);
        if (reply.count == 0 || reply.words[0].type != '-')
            found->groups[key] |= 1u << group;
    }
}

/* Asks all nodes for all keys. */
static void ask_all(struct run *run, uint64_t limit_us, struct found *found)
{
    char text[HISTORY_KEYS * HISTORY_KEY_BYTES];
    uint64_t asked[MAX_NODES];

    *found = (struct found){.silent = NO_NODE};
    history_ask_all(text, sizeof(text));
    for (int id = 1; id <= run->trial->nodes; id++)
        asked[id - 1] = load_send(run->load, id, text, strlen(text));
    for (int id = 1; id <= run->trial->nodes && found->silent == NO_NODE;
         id++) {
        if (pass_until_said(run, asked[id - 1], limit_us))
            note_answers(load_reply(run->load, asked[id - 1]),
                         trial_group(run->trial, id), found);
        else
            found->silent = id;
    }
}

/* The first key that not just one group serves; -1: there is none. */
static int find_wrong(const struct found *found)
{
    for (int key = 0; key < HISTORY_KEYS; key++) {
        uint32_t groups = found->groups[key];

        if (groups == 0 || (groups & (groups - 1)) != 0)
            return key;
    }
    return -1;
}

/* Asks until each key has one group, or time is up. The round that this cuts short
 * says nothing of its nodes: what the last whole one has found counts. */
static int ask_until_right(struct run *run, struct found *found)
{
    uint64_t limit_us = world_now_us(run->world) + TRIAL_PROGRESS_US;
    int wrong = -1;

    do {
        struct found now;
        ask_all(run, limit_us, &now);
        if (now.silent != NO_NODE && wrong >= 0)
            break;
        *found = now;
        wrong = find_wrong(found);
    } while (found->silent == NO_NODE && wrong >= 0 &&
             world_now_us(run->world) < limit_us &&
             run_pass(run, world_now_us(run->world) + AGAIN_US));
    return wrong;
}

void trial_demand_keys(struct run *run)
{
    struct found found;
    int wrong = ask_until_right(run, &found);

    if (run->result->has_failed || (found.silent == NO_NODE && wrong < 0))
        return;
    if (found.silent != NO_NODE) {
        run_fail(run, "served", found.silent,
                 "after faults stop, every node answers a GET for each key "
                 "with a value or a redirect within 30 s of virtual time",
                 "node %d received a GET for every key and did not reply to "
                 "all of them",
                 found.silent);
        run_describe(run);
        return;
    }
    run_fail(run, found.groups[wrong] == 0 ? "served" : "one-group", NO_NODE,
             "after faults stop, exactly one group serves each key, and the "
             "other groups redirect to it",
             "%s serves key %d of %d (each node received a GET for every key "
             "in one pipeline)",
             found.groups[wrong] == 0 ? "no group" : "more than one group",
             wrong + 1, HISTORY_KEYS);
}
