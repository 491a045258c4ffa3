/*
 * register_msg.h - the messages between coordinators and replicas.
 *
 *     LocalRead   request  key span                    reply  cell
 *     LocalWrite  request  key span, cell              reply  empty
 *     cell        counter u64, writer u64, value span
 *
 * A decoder returns OK or BAD_BYTES: a reply that does not decode is no answer.
 * Spans in what it decodes are borrowed from the bytes it was decoded from.
 */
#ifndef CONCLAVE_REGISTER_MSG_H
#define CONCLAVE_REGISTER_MSG_H

#include "cells.h"

void put_local_read(struct buf *out, struct bytes key);
[[nodiscard("unless it returns OK, the message is not valid")]]
int get_local_read(struct bytes body, struct bytes *key);

void put_local_read_reply(struct buf *out, struct cell cell);
[[nodiscard("unless it returns OK, the message is not valid")]]
int get_local_read_reply(struct bytes body, struct cell *cell);

void put_local_write(struct buf *out, struct bytes key, struct cell cell);
[[nodiscard("unless it returns OK, the message is not valid")]]
int get_local_write(struct bytes body, struct bytes *key, struct cell *cell);

#endif
