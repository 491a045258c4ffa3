/*
 * chan.h - Lab 19, part A: bounded channels between the coroutines of one node.
 *
 * If the caller's token fires, a waiting send or receive returns the token's
 * reason at once. One that can complete without waiting may do that instead.
 * Only a call that returns OK sends or takes an item.
 */
#ifndef CONCLAVE_CHAN_H
#define CONCLAVE_CHAN_H

#include "node.h"

#define CLOSED (-60) /* an outcome: the sending side has closed */

/* The application keeps to these two limits. You need not enforce them. */
#define CHAN_MAX_CAPACITY   1024
#define CHAN_MAX_ITEM_BYTES 1024 /* An item may be empty, and hold any bytes. */

struct chan; /* You define it. It is never freed. */

/* Returns an empty channel for up to `capacity` items, which is at least 1. */
struct chan *chan_new(size_t capacity);

/* Waits for free space, and stores a copy of the item. Returns OK, CLOSED, or
 * why the wait was cancelled. */
int await_chan_send(struct chan *chan, struct bytes item);

/* Waits for the oldest item, removes it, and appends its bytes to `item`.
 * Returns OK, CLOSED, or why the wait was cancelled. */
int await_chan_receive(struct chan *chan, struct buf *item);

/* Makes the channel refuse further items. It does not wait. */
void chan_close(struct chan *chan);

#endif
