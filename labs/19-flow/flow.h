/*
 * flow.h - Lab 19, parts B to D: streaming calls between two nodes.
 *
 * Each end of a flow can send and receive. At one end, at most one coroutine
 * sends or closes at a time, and at most one receives. Items and cancellation
 * are as in chan.h.
 */
#ifndef CONCLAVE_FLOW_H
#define CONCLAVE_FLOW_H

#include "chan.h"

/* The application keeps to these two limits. You need not enforce them. */
#define FLOW_MAX_WINDOW 256
#define FLOW_MAX_ENDS   32 /* that a node opens or accepts until it restarts */

#define FLOW_SILENCE_MS 10000

struct flow; /* One end. You define it. It is never freed. */

/* Registers your messages. Called once, before any other function here. */
void flow_start(void);

/* Opens a flow to another node, and returns this end without waiting. Each
 * direction has this window, which is at least 1. The label is any number, for
 * the peer's application. Several flows may have the same label. */
struct flow *flow_open(int peer, uint32_t label, uint32_t window);

/* Provided: gives the application its end of a flow that a peer has opened.
 * It does not wait. */
void flow_accepted(struct flow *flow, uint32_t label);

/* Waits for credit, and stores a copy of the item. Returns OK, CLOSED,
 * RPC_UNREACHABLE, or why the wait was cancelled. OK does not mean that the
 * item has arrived. */
int await_flow_send(struct flow *flow, struct bytes item);

/* Waits for the peer's next item, and appends its bytes to `item`. Returns OK,
 * CLOSED, RPC_UNREACHABLE, or why the wait was cancelled. */
int await_flow_receive(struct flow *flow, struct buf *item);

/* Ends the direction in which this end sends. It does not wait. */
void flow_close(struct flow *flow);

#endif
