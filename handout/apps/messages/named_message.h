/*
 * named_message.h - messages that you design, with the names that reports show.
 *
 *     static uint16_t scores_method;
 *     ...
 *     scores_method = message_add("Scores", await_serve_scores);
 *     message_fields(scores_method, "since:u32", "scores[team:span goals:u8]");
 *
 * A report then shows a reply as: Scores: scores [team "Ajax" goals 2]
 */
#ifndef CONCLAVE_NAMED_MESSAGE_H
#define CONCLAVE_NAMED_MESSAGE_H

#include <stdint.h>

#include "rpc.h"

#define MESSAGE_MAX_NAME_BYTES   24
#define MESSAGE_MAX_FIELDS_BYTES 400

/*
 * Registers the handler of a message, and returns its method number for
 * struct rpc_call. A name has the same number on every node. It consists of
 * letters, digits and underscores. The handler's arg is NULL.
 */
uint16_t message_add(const char *name, rpc_handler await_handler);

/*
 * Optional: describes the bodies of a request and of its reply, so that reports
 * show their fields instead of their sizes. Separate fields with spaces:
 *
 *     NAME:TYPE       u8, u16, u32, u64, i64 or span (wire.h)
 *     NAME[FIELDS]    a u32 count, followed by that many records
 *     NAME*[FIELDS]   records up to the end of the body
 */
void message_fields(uint16_t method, const char *request, const char *reply);

/* A bare method number would appear without a name, or with another lab's. */
#define rpc_handle(...) \
    static_assert(0, "in this lab, register a handler with message_add")

#endif
