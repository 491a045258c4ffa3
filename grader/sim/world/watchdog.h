/*
 * watchdog.h - looking after a node's process that may do anything: it may run
 * for ever, sleep for ever, or take all the memory there is.
 *
 *     watchdog_begin(&watchdog, pid);
 *     watchdog_upcall(&watchdog);                 // its turn begins
 *     ... it has not answered yet: why = watchdog_look(&watchdog)
 *     watchdog_end(&watchdog);
 *
 * No time of the world's counts here: only what the process itself has used,
 * and that it sleeps though it is its turn.
 */
#ifndef CONCLAVE_SIM_CUSTODY_H
#define CONCLAVE_SIM_CUSTODY_H

#include <stddef.h>
#include <sys/types.h>

#define WATCHDOG_MEMORY_MB 1024 /* more than it began with */

struct watchdog {
    pid_t pid;          /* of the process */
    int memory_fd;      /* /proc/PID/statm; -1: there is none */
    size_t first_pages; /* of memory, when it began */
    double began_s;     /* CPU time when its turn began; below 0: unknown */
    double seen_s;      /* CPU time at the latest look */
    int asleep;         /* looks in a row at which it slept */
    unsigned upcalls;   /* since its memory was looked at */
    bool is_looping;    /* its turn exceeded the limit on CPU time */
};

void watchdog_begin(struct watchdog *watchdog, pid_t pid);
void watchdog_end(struct watchdog *watchdog);

/* Its turn begins. Why it has to be killed, or NULL. */
const char *watchdog_upcall(struct watchdog *watchdog);

/* It has not answered for a while. Why it has to be killed, or NULL. */
const char *watchdog_look(struct watchdog *watchdog);

#endif
