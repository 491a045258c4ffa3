/*
 * judge_test.c - the judge, judged by short stories: plays the scripts of
 * stories.h and compares what was found with what is wrong in them.
 *
 * Prints `ok NAME` or `FAIL NAME: ...`; exits with 1 if anything failed.
 */
#define _POSIX_C_SOURCE 200809L /* for strdup, strtok_r */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log_stories.h"
#include "play.h"

/* apply|snap|restore|partial N INDEX ENTRY */
static void act(struct play *play, char **word, int count)
{
    struct body bytes = bytes_of(word[3]);

    judge_act(play->judge, &(struct act){
                               .kind = word[0][0] == 'a'   ? ACT_APPLY
                                       : word[0][0] == 's' ? ACT_SNAPSHOT
                                       : word[0][0] == 'p' ? ACT_PARTIAL
                                                           : ACT_RESTORE,
                               .time_us = play->now_us,
                               .node = node_of(word[1]),
                               .index = number(word[2]),
                               .term = number(word[3]),
                               .hash = judge_hash(bytes.bytes, bytes.len),
                           });
}

static void start(struct play *play, int id)
{
    judge_started(play->judge, id, ++play->life[id], play->now_us);
}

/* Begins with a cluster whose nodes all run, but for the seat if any. */
static void begin(struct play *play, int nodes, int seat, bool is_judged)
{
    const int ids[NODES_MAX] = {1, 2, 3, 4, 5};

    if (play->judge != NULL)
        judge_free(play->judge);
    play->judge = judge_new(ids, nodes);
    if (is_judged)
        judge_begin(play->judge, 150, 1.0);
    for (int id = 1; id <= nodes; id++)
        if (id != seat)
            start(play, id);
}

/* win C T */
static void win(struct play *play, char **word, int count)
{
    for (int voter = 1; voter <= 3; voter++) {
        char id[2] = {(char)('0' + voter), '\0'};

        if (voter == node_of(word[1]))
            continue;
        ask(play, (char *[]){"ask", word[1], id, word[2]}, 4);
        reply(play, (char *[]){"grant", id, word[1], word[2]}, 4);
        judge_came(play->judge, play->last, play->now_us);
    }
}

/* given N TERM... */
static void give(struct play *play, char **word, int count)
{
    int id = node_of(word[1]);

    for (int i = 2; i < count; i++)
        judge_given(play->judge, id, number(word[i]));
    judge_first_log(play->judge, id, (uint64_t)count - 2,
                    number(word[count - 1]));
}
/* What becomes of a node; false: it is none of these commands. */
static bool live(struct play *play, char **word, int count)
{
    const char *what = word[0];
    struct judge *judge = play->judge;
    int id = count > 1 ? (int)number(word[1]) : 0;

    if (strcmp(what, "start") == 0)
        start(play, id);
    else if (strcmp(what, "end") == 0)
        judge_ended(judge, id, play->now_us);
    else if (strcmp(what, "log") == 0)
        judge_first_log(judge, id, number(word[2]), number(word[3]));
    else if (strcmp(what, "given") == 0)
        give(play, word, count);
    else if (strcmp(what, "opened") == 0)
        judge_opened(judge, id, play->now_us,
                     &(struct stored){.term = number(word[2]),
                                      .voted_for = atoi(word[3]),
                                      .last_index = number(word[4]),
                                      .last_term = number(word[5])});
    else if (strcmp(what, "spoil") == 0)
        judge_spoiled(judge, id);
    else if (strcmp(what, "sync") == 0)
        play->sync[id] = judge_sync_issued(judge, id);
    else if (strcmp(what, "synced") == 0)
        judge_synced(judge, id, play->sync[id]);
    else if (strcmp(what, "look") == 0)
        judge_look(judge, id, play->now_us, number(word[2]) * 1000);
    else if (strcmp(what, "question") == 0)
        play->asked_node = id, play->asked_at = play->frames,
        play->asked_us = play->now_us;
    else if (strcmp(what, "answer") == 0)
        judge_answered(judge, play->asked_node, play->now_us, play->asked_at,
                       play->asked_us, &(struct client_reply){0});
    else if (strcmp(what, "leases") == 0)
        judge_leases(judge);
    else
        return false;
    return true;
}

/* What nodes send, and apply. */
static const struct {
    const char *name;                          /* the command */
    void (*obey)(struct play *, char **, int); /* does it */
} commands[] = {
    {"ask", ask},     {"askas", ask},       {"crossed", ask},
    {"garble", ask},  {"grant", reply},     {"refuse", reply},
    {"win", win},     {"append", append},   {"once", append},
    {"beat", append}, {"install", install}, {"yes", reply},
    {"no", reply},    {"got", reply},       {"fail", reply},
    {"apply", act},   {"snap", act},        {"restore", act},
    {"partial", act},
};

static void step(struct play *play, char **word, int count)
{
    const char *what = word[0];

    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        if (strcmp(what, commands[i].name) == 0) {
            commands[i].obey(play, word, count);
            return;
        }
    if (strcmp(what, "nodes") == 0)
        begin(play, node_of(word[1]), 0, true);
    else if (strcmp(what, "seat") == 0)
        begin(play, play->nodes, node_of(word[1]), true);
    else if (strcmp(what, "unjudged") == 0)
        begin(play, play->nodes, 0, false);
    else if (strcmp(what, "clocks") == 0)
        judge_begin(play->judge, 150, atof(word[1]));
    else if (strcmp(what, "spare") == 0)
        judge_spare(play->judge, node_of(word[1]));
    else if (strcmp(what, "at") == 0)
        play->now_us = number(word[1]) * 1000;
    else if (strcmp(what, "id") == 0)
        play->next_id = number(word[1]);
    else if (strcmp(what, "deliver") == 0)
        judge_came(play->judge, play->last, play->now_us);
    else if (strcmp(what, "slow") == 0)
        play->slow = play->last;
    else if (strcmp(what, "arrive") == 0)
        judge_came(play->judge, play->slow, play->now_us);
    else if (!live(play, word, count)) {
        printf("FAIL judge_test: unknown command '%s' in a scenario\n", what);
        exit(1);
    }
}

/* Plays a script; finds the first violation but for some rules. */
static void run(struct play *play, const char *story, const char *but_for,
                struct violation *first)
{
    char *script = strdup(story);
    char *rest_of_script;

    for (char *at = strtok_r(script, ";", &rest_of_script); at != NULL;
         at = strtok_r(NULL, ";", &rest_of_script)) {
        char *word[WORDS_MAX] = {NULL};
        struct violation violation;
        char *rest;
        int count = 0;

        for (char *one = strtok_r(at, " ", &rest);
             one != NULL && count < WORDS_MAX - 1;
             one = strtok_r(NULL, " ", &rest))
            word[count++] = one;
        if (count > 0)
            step(play, word, count);
        while (judge_found(play->judge, &violation))
            if (first->rule == NULL && strstr(but_for, violation.rule) == NULL)
                *first = violation;
    }
    free(script);
}

/* Whether a violation hands over exactly the frames that its text names. */
static bool cites_its_frames(const struct violation *violation)
{
    char text[2 * VIOLATION_MAX_TEXT];
    int named = 0;

    snprintf(text, sizeof(text), "%s %s", violation->expected,
             violation->observed);
    for (char *at = text; (at = strstr(at, "frame ")) != NULL; at++) {
        uint64_t frame = strtoull(at + strlen("frame "), NULL, 10);
        bool is_cited = false;

        for (int i = 0; i < violation->cited.count; i++)
            is_cited = is_cited || violation->cited.frames[i] == frame;
        if (frame != 0 && !is_cited)
            return false;
        named += frame != 0;
    }
    return named == violation->cited.count;
}

/* Whether the story ends as it should. */
static bool tell(const struct story *story, int nodes, const char *but_for)
{
    struct play play = {.now_us = 1000, .nodes = nodes};
    struct violation first = {.rule = NULL};
    const char *expected = story->rule != NULL ? story->rule : "nothing";

    begin(&play, nodes, 0, true);
    run(&play, story->script, but_for, &first);
    judge_free(play.judge);
    if (!cites_its_frames(&first)) {
        printf("FAIL %s: other frames are cited than named\n", story->name);
        return false;
    }
    if (first.node == story->node &&
        strcmp(first.rule != NULL ? first.rule : "nothing", expected) == 0) {
        printf("ok %s\n", story->name);
        return true;
    }
    printf("FAIL %s: expected %s on node %d, found %s on node %d: %s; but %s\n",
           story->name, expected, story->node,
           first.rule != NULL ? first.rule : "nothing", first.node,
           first.expected, first.observed);
    return false;
}

/* A run without end: what comes too late is neither kept nor judged. */
static bool stops_in_time(void)
{
    struct play play = {.now_us = 1000, .nodes = 5};
    struct violation violation = {.rule = NULL};
    bool is_kept;

    begin(&play, play.nodes, 0, true);
    for (int i = 0; i < JUDGE_MAX_MESSAGES; i++)
        append(&play, (char *[]){"beat", "1", "2", "0", "0", "0", "0"}, 7);
    is_kept = play.last != NULL;
    while (judge_found(play.judge, &violation))
        ; /* nobody has voted */
    run(&play, "beat 1 2 3; beat 2 3 3", "", &violation);
    is_kept = is_kept && play.last == NULL &&
              !judge_found(play.judge, &violation);
    judge_free(play.judge);
    printf("%s checking stops at the message limit\n", is_kept ? "ok" : "FAIL");
    return is_kept;
}

int main(void)
{
    int failed = !stops_in_time();

    for (size_t i = 0;
         i < sizeof(election_stories) / sizeof(election_stories[0]); i++)
        failed += !tell(&election_stories[i], 5, "durable term-durable");
    for (size_t i = 0; i < sizeof(log_stories) / sizeof(log_stories[0]); i++)
        failed += !tell(&log_stories[i], 3, "vote-quorum silence");
    return failed == 0 ? 0 : 1;
}
