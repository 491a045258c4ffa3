/*
 * app.h - what stands above the stages that a node is linked from.
 *
 * One file of handout/standin/ (or, from lab 5 on, the student's store)
 * defines these. The node calls them; see node.c.
 */
#ifndef CONCLAVE_APP_H
#define CONCLAVE_APP_H

#include <stdint.h>

/* What STATUS and INFO show. */
struct app_status {
    const char *role;      /* "follower", "candidate", "leader", or "none" */
    uint64_t term;         /* current term, 0 without elections */
    int leader;            /* its id, or NO_NODE */
    uint32_t voters;       /* 1 << id of each node that has a vote; 0: all do */
    uint64_t commit_index; /* highest entry known to be committed */
    uint64_t last_applied; /* highest entry applied */
};

/* Starts the stages and registers services and client commands. */
void app_start(void);

/* Called by app_start if the lab code starts later, after the node has read its
 * disk. Until app_has_begun, peers' streams are held back, and a client's command
 * must not call lab code: it is refused, or it waits in await_app_begun. */
void app_will_recover(void);
bool app_is_recovering(void);

/* Says that the lab code has been started and may be called. */
void app_has_begun(void);

/* Waits for app_has_begun. Returns OK, or the reason why the wait was cancelled. */
int await_app_begun(void);

/* Set by app_start if the app can do the offline tasks (enum node_task in host.h).
 * It is called once the store and the snapshot are open, in place of the stages. */
extern void (*await_app_task)(void);

/* What the node is up to now. */
struct app_status app_status(void);

/* Finishes what is under way after shut_down. Runs in a coroutine. */
void await_app_drain(void);

#endif
