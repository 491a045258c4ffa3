/*
 * judge.c - what the simulated world tells, and whom it concerns; and what was
 * found. See judge.h.
 */
#include "judge.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../net/alloc.h"
#include "../net/message.h"
#include "known.h"
#include "rule.h"

struct judge *judge_new(const int *ids, int count)
{
    struct judge *judge = alloc_new(sizeof(*judge));

    assert(count >= 1 && count <= JUDGE_MAX_NODES);
    judge->count = judge->least_voters = count;
    for (int i = 0; i < count; i++)
        judge->nodes[i].id = ids[i];
    return judge;
}

void judge_free(struct judge *judge)
{
    struct table *tables[] = {
        &judge->requests, &judge->answers,   &judge->asked,
        &judge->given,    &judge->entries,   &judge->claims,
        &judge->commits,  &judge->snapshots, &judge->voters};

    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++)
        table_free(tables[i]);
    for (int i = 0; i < judge->count; i++)
        durable_ended(&judge->nodes[i]);
    while (judge->terms != NULL) {
        struct term *term = judge->terms;

        judge->terms = term->before;
        free(term);
    }
    free(judge);
}

int judge_place(const struct judge *judge, int id)
{
    int place = 0;

    while (place < judge->count && judge->nodes[place].id != id)
        place++;
    assert(place < judge->count);
    return place;
}

struct term *term_of(struct judge *judge, uint64_t number)
{
    struct term **at = &judge->terms;
    struct term *term;

    while (*at != NULL && (*at)->number > number)
        at = &(*at)->before;
    if (*at != NULL && (*at)->number == number)
        return *at;
    term = alloc_new(sizeof(*term));
    *term = (struct term){
        .before = *at, .number = number, .leader = NOBODY, .low = UINT64_MAX};
    for (int i = 0; i < JUDGE_MAX_NODES; i++)
        term->vote[i] = NOBODY;
    *at = term;
    return term;
}

/* ---- What was found ----------------------------------------------------- */

/* Whether this was reported before, or there is no room for more. */
static bool is_known(const struct judge *judge, int id, const char *rule,
                     uint64_t about)
{
    int repeats = 0;

    for (int i = 0; i < judge->reported_count; i++) {
        const struct reported *one = &judge->reported[i];

        if (strcmp(one->violation.rule, rule) != 0)
            continue;
        if (++repeats == REPEATS_MAX ||
            (one->violation.node == id && one->about == about))
            return true;
    }
    return judge->reported_count == REPORTED_MAX;
}

unsigned long long cite(struct judge *judge, uint64_t frame)
{
    assert(judge->cited.count < VIOLATION_MAX_FRAMES);
    if (frame != 0)
        judge->cited.frames[judge->cited.count++] = frame;
    return frame;
}

void broken_at(struct judge *judge, const struct node *node, const char *rule,
               uint64_t about, uint64_t entry, const char *text, ...)
{
    char both[2 * VIOLATION_MAX_TEXT];
    struct cited cited = judge->cited;
    struct violation *violation;
    char *bar;
    va_list args;

    assert(rule_find(rule) != NULL);
    judge->cited.count = 0;
    if (!judge->has_begun || !node->is_judged ||
        is_known(judge, node->id, rule, about))
        return;
    va_start(args, text);
    vsnprintf(both, sizeof(both), text, args);
    va_end(args);
    bar = strstr(both, " | ");
    assert(bar != NULL);
    *bar = '\0';
    judge->reported[judge->reported_count].about = about;
    violation = &judge->reported[judge->reported_count++].violation;
    violation->node = node->id;
    violation->rule = rule;
    violation->entry = entry;
    violation->cited = cited;
    snprintf(violation->expected, VIOLATION_MAX_TEXT, "%.*s",
             VIOLATION_MAX_TEXT - 1, both);
    snprintf(violation->observed, VIOLATION_MAX_TEXT, "%s", bar + 3);
}

bool judge_found(struct judge *judge, struct violation *violation)
{
    if (judge->taken_count == judge->reported_count)
        return false;
    *violation = judge->reported[judge->taken_count++].violation;
    return true;
}

/* ---- What is told ------------------------------------------------------- */

void judge_begin(struct judge *judge, uint32_t election_min_ms,
                 double fastest_rate)
{
    double rate = fastest_rate > 1 ? fastest_rate : 1;
    double silence_us = election_min_ms * 1000.0 / rate - 1000; /* rounding */

    judge->has_begun = true;
    judge->silence_us = silence_us > 0 ? (uint64_t)silence_us : 0;
    for (int i = 0; i < judge->count; i++)
        judge->nodes[i].heard = NULL;
}

void judge_started(struct judge *judge, int id, uint64_t incarnation,
                   uint64_t now_us)
{
    struct node *node = &judge->nodes[judge_place(judge, id)];

    node->is_judged = true;
    node->incarnation = incarnation;
    node->life_us = node->timer_us = now_us;
    node->idle_us = 0;
    node->kept_term = node->term;
    node->heard = node->told = node->unanswered = NULL;
    memset(node->followed, 0, sizeof(node->followed));
    node->applied = 0;
    node->has_restored = false;
    node->stored_index = node->stored_term = UINT64_MAX; /* not known yet */
    node->issued = node->synced = 0;
    node->stood_term = node->heard_term = 0;
    node->issued_term = node->synced_term = UINT64_MAX; /* not known yet */
}

void judge_ended(struct judge *judge, int id, uint64_t now_us)
{
    struct node *node = &judge->nodes[judge_place(judge, id)];

    node->heard = NULL;
    node->life_us = now_us;
    durable_ended(node);
}

void judge_opened(struct judge *judge, int id, uint64_t now_us,
                  const struct stored *stored)
{
    struct node *node = &judge->nodes[judge_place(judge, id)];

    judge->now_us = node->voice_us = now_us;
    elections_opened(judge, node, stored);
    durable_opened(judge, node, stored);
}

void judge_spoiled(struct judge *judge, int id)
{
    struct node *node = &judge->nodes[judge_place(judge, id)];

    node->is_spoiled = true;
    node->term = node->kept_term = 0; /* its disk may hold an older one now */
}

/* A node that its leader asks to take over need not wait for a timeout. */
static void note_handover(struct judge *judge, const struct seen_frame *seen)
{
    for (int place = 0; place < judge->count; place++) {
        struct node *node = &judge->nodes[place];

        if (node->id == seen->to && node->heard != NULL &&
            judge->nodes[node->heard->from].id == seen->from)
            node->heard = NULL;
    }
}

struct said *judge_sent(struct judge *judge, const struct seen_frame *seen)
{
    struct said *said;

    if (judge->requests.row_count + judge->answers.row_count >=
        JUDGE_MAX_MESSAGES)
        judge->has_begun = false;
    judge->now_us = seen->time_us;
    if (seen->frame->type == FRAME_REQUEST)
        judge->has_unread_terms |= !judge->has_begun ||
                                   message_method_name(seen->frame->method) ==
                                       NULL;
    if (seen->frame->type == FRAME_REQUEST &&
        seen->frame->method == METHOD_HANDOVER)
        note_handover(judge, seen);
    said = judge->has_begun ? requests_read(judge, seen) : NULL;
    if (said == NULL)
        return NULL;
    voters_sent(judge, said);
    elections_sent(judge, said);
    leases_sent(judge, said);
    durable_sent(judge, said);
    logs_sent(judge, said);
    return said;
}

void judge_came(struct judge *judge, struct said *said, uint64_t now_us)
{
    if (said == NULL)
        return;
    judge->now_us = now_us;
    elections_came(judge, said);
    leases_came(judge, said);
    logs_came(judge, said);
    durable_came(judge, said);
    if (said->came_us == 0)
        said->came_us = now_us;
}

void judge_recall(struct judge *judge, const struct judge *before)
{
    judge->has_begun = before->has_begun;
    judge->silence_us = before->silence_us;
    judge->has_entries = before->has_entries;
    judge->is_foreign = before->is_foreign;
    judge->is_given_odd = before->is_given_odd;
    judge->given_term = before->given_term;
    judge->top_commit = before->top_commit;
    table_copy(&judge->commits, &before->commits, sizeof(struct fact));
    for (int i = 0; i < judge->count; i++) {
        judge->nodes[i].term = before->nodes[i].term;
        judge->nodes[i].is_spoiled = before->nodes[i].is_spoiled;
    }
    for (const struct term *at = before->terms; at != NULL; at = at->before) {
        struct term *term = term_of(judge, at->number);

        memcpy(term->vote, at->vote, sizeof(term->vote));
        memcpy(term->vote_frame, at->vote_frame, sizeof(term->vote_frame));
        term->leader = at->leader;
        term->leader_frame = at->leader_frame;
    }
}

uint64_t judge_hash(const void *data, size_t len)
{
    const uint8_t *at = data;
    uint64_t hash = 0x9e3779b97f4a7c15u ^ len;
    uint64_t word;

    for (; len >= sizeof(word); at += sizeof(word), len -= sizeof(word)) {
        memcpy(&word, at, sizeof(word));
        hash = (hash ^ word) * 0xd6e8feb86659fd93u;
        hash ^= hash >> 32;
    }
    word = 0;
    if (len > 0)
        memcpy(&word, at, len);
    hash = (hash ^ word) * 0xd6e8feb86659fd93u;
    hash ^= hash >> 32;
    return hash != 0 ? hash : 1;
}
