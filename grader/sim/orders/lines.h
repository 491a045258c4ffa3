/*
 * lines.h - a world's record as lines of text; see drive.h.
 */
#ifndef CONCLAVE_SIM_LINES_H
#define CONCLAVE_SIM_LINES_H

#include <stdio.h>

#include "../world/world.h"

#define LINES_ACT_BYTES 64 /* of an entry or a snapshot, shown */

/* Where lines go, and which. */
struct lines {
    FILE *out;           /* takes them */
    struct world *world; /* whose they are; NULL: none yet */
    bool is_watching;    /* frames and streams are shown */
    bool has_logs;       /* the nodes' logs are shown */
    bool has_acts;       /* acts at the door are shown */
    bool has_payloads;   /* large frames are shown in full */
    bool is_awaited;     /* something has come that a test waits for */
    bool has_violation;  /* this world's first violation has been printed */
};

/* A watcher that prints. The lines must outlive the world. */
struct world_watch lines_watch(struct lines *lines);

/* A mark, a note. */
void lines_mark(struct lines *lines, const char *text);
void lines_note(struct lines *lines, const char *node, const char *text);

/* What a node's coroutines wait for: its W lines. */
void lines_describe(struct lines *lines, int id);

/* The state of all nodes and their disks: an I line, then K and H lines. */
void lines_inspect(struct lines *lines);

/* A node has crashed the program: its X line. */
void lines_crashed(struct lines *lines, int id, enum world_end end,
                   const char *how);

#endif
