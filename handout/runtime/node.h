/*
 * node.h - what lab code asks of the node it runs in.
 *
 * A process may hold many nodes (the simulator loads one copy of this code for
 * each), so everything here belongs to "this node". The same functions work in
 * the simulator and in a real process (host.h). None of them suspends.
 */
#ifndef CONCLAVE_NODE_H
#define CONCLAVE_NODE_H

#include <stddef.h>
#include <stdint.h>

#include "config.h"
#include "host.h"
#include "log.h"
#include "outcome.h"
#include "wire.h"

/* This node's id, and a 32-bit number that rises with each of its starts. */
int node_id(void);
uint64_t node_incarnation(void);

/* The cluster's setup, with the nodes of this node's group: those who vote, and
 * keep one log. Lab 1 is compiled to see the nodes of all groups here, so that
 * calls reach everybody (labs/1-rpc/lab.mk). */
const struct config *node_config(void);

/* The same with the nodes of all groups. */
const struct config *node_directory(void);

/*
 * Time in microseconds since an arbitrary moment; it never jumps. The
 * wall clock counts from 1970 and may jump: never measure with it.
 */
uint64_t node_now_us(void);
int64_t node_wall_us(void);

/* 64 random bits; a random integer from low to high, both included. */
uint64_t node_random(void);
uint64_t node_random_between(uint64_t low, uint64_t high);

/* Streams to peers: see host.h. Their bytes arrive at rpc_stream_bytes. */
uint64_t stream_open(int peer);
int stream_write(uint64_t stream, struct bytes bytes);
void stream_close(uint64_t stream);

/* The store is open, for raft_tell_stored alone: what it has brought back. */
void node_opened(const struct stored *stored);

/* Who had a vote when this node's folder began, for members.c alone; voters are
 * those that the configuration names now. */
uint32_t node_first_voters(uint32_t voters);

/* Calls the host's `accepted` (host.h), for heartbeat_app.c and boot_refill.c alone. */
void conclave_report_accepted(void);

/* Whether this program is the key-value store of lab 5, or builds on it. */
bool conclave_is_store(void);

/* The host's note (host.h), for boot_record.c alone. */
size_t node_read_note(void *data, size_t size_bytes);
void node_write_note(struct bytes note);
void conclave_write_note_first(struct bytes note);

/* What this node was started for; and the end of a task other than serving. */
enum node_task node_task(void);
void node_task_done(void);

/* The acts of the state machine, for machine.c alone: entry index of term takes
 * effect. */
void node_apply(uint64_t index, uint64_t term, struct bytes data);

/* A snapshot of the state after that entry was taken; or put in its place. The
 * summary tells states apart (host.h). */
void node_snapshot(uint64_t index, uint64_t term, struct bytes summary);
void node_restore(uint64_t index, uint64_t term, struct bytes summary);

/* The state was about to be used, although a restore up to that entry failed. */
void node_partial_state(uint64_t index);

/*
 * Ends the node with one sentence: what is wrong, where, what to do. For
 * errors after which it cannot continue; bad bytes from outside are refused
 * instead.
 */
[[noreturn, gnu::format(printf, 1, 2)]]
void node_fatal(const char *format, ...);

/* What a node has asked of its host so far; INFO shows it. */
struct node_counts {
    uint64_t stream_writes; /* frames to peers, heartbeats among them */
    uint64_t stream_bytes;  /* bytes of these */
    uint64_t disk_writes;   /* appends and writes */
    uint64_t disk_syncs;    /* of files and of the folder */
};
struct node_counts node_counts(void);

/* For the runtime: the rest of the door, and when the current upcall began. */
void node_trace(const char *topic, uint64_t term, const char *text);
void node_disk(const struct disk_op *op);
long node_client_write(uint64_t client, struct bytes bytes);
void node_client_read(uint64_t client, bool is_wanted);
void node_client_close(uint64_t client);
uint64_t node_upcall_us(void);

#endif
