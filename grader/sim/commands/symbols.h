/*
 * symbols.h - what a node's shared object asks of libc, held against a list.
 *
 * A node reaches the world through the door (handout/runtime/host.h) only. What
 * computes is allowed, and printing for debugging is; what reads the world,
 * waits, starts threads or hangs on the process is refused before the node is
 * ever loaded, with the object file and the call named.
 */
#ifndef CONCLAVE_SIM_SYMBOLS_H
#define CONCLAVE_SIM_SYMBOLS_H

#include "../world/loader.h"

/*
 * Checks a shared object; the objects that it was linked from help to say who
 * is to blame, and the real host's may be among them. Prints a sentence for
 * each refused call and returns how many there are; -1 if a file is no ELF file
 * of this machine.
 */
int symbols_check(const struct code *code, char **objects, int object_count);

/*
 * Prints "OBJECT VERB NAME(): WHY [KIND:NAME]"; `name` may be NULL. The grader decides
 * by the brackets (submissions/refusals.py), and only shows the rest.
 */
void symbols_refuse(const char *object, const char *verb, const char *name,
                    const char *why, const char *kind);

/* Tells fn of each name that an object shares with others. */
void symbols_each(const struct code *object,
                  void (*fn)(void *arg, const char *name, bool is_defined),
                  void *arg);

/* Whether an object is of the real host, which the simulated one stands for. */
bool symbols_is_host(const char *object);

/* Whether libc or another library has a function of that name. */
bool symbols_is_library(const char *name);

#endif
