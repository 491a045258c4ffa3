/*
 * conclave_flush.h - FLUSHALL and FLUSHDB: one entry, which the kit applies itself.
 *
 * The entry has a single command, with the op 34 and the fields byte 64. A node of kit
 * 1.23 cannot decode it, and would exit. A deployed leader therefore first calls the
 * method Flush (62) of the other nodes. Its request is empty, and its reply is a u32 with
 * the bit 1 << id for each node that is known to apply the entry. Nodes also call it when
 * they start, so that FLUSHALL works while one of them is down.
 */
#ifndef CONCLAVE_FLUSH_H
#define CONCLAVE_FLUSH_H

#include "machine.h"

/* Registers the commands. Returns the machine to use in place of the given one. */
const struct machine *conclave_flush_start(const struct machine *machine);

#endif
