/*
 * mirror.h - copies the memory that lab code uses into the record.
 *
 * The recorder knows no types. It watches the bytes around each access, and those
 * that they seem to point to. At every probe, the MEMORY records since the last
 * FORGET therefore give the present content of all watched memory, from which
 * conclave/stepping/values.py formats values, strings and structs.
 */
#ifndef CONCLAVE_SIM_MIRROR_H
#define CONCLAVE_SIM_MIRROR_H

#include "writers.h"

/* Returns false if the process has no descriptors left. */
bool mirror_open(void);

/* Stops watching. Call it at each turn, since a stack may have been unmapped. */
void mirror_forget(void);

/* Watches the readable ones of some bytes, and what they point to. */
void mirror_watch(const void *at, size_t len);

/* Watches what a word points to, if it is a pointer. */
void mirror_follow(uint64_t word);

/* Records what code without probes has changed. Unless `writer` is NULL, it
 * becomes the writer of those bytes. The stack is dead below `frame`. */
void mirror_refresh(const void *frame, const struct writer *writer);

#endif
