/*
 * holders.h - an answer to a client leaves only when all members of the view hold
 * what it rests on: judged from the frames of a group with a primary (lab 8).
 *
 * Between the moment at which a request was first sent and that at which its answer
 * leaves, each member of a view that was the latest meanwhile has taken an update
 * that was made since, or has sent one. A primary that is alone needs none. A read
 * changes nothing: any update that was taken since will do.
 *
 * That rests on another rule, which is judged here too: a view's number stands for one
 * list of members.
 *
 * What a primary asks itself is in no frame. So only the requests of nodes that never
 * led are judged: those of the monitor always are.
 */
#ifndef CONCLAVE_SIM_HOLDERS_H
#define CONCLAVE_SIM_HOLDERS_H

#include "../../net/frame.h"
#include "witness.h"

struct holders;

struct holders *holders_new(void);
void holders_free(struct holders *holders);

/* A frame was sent. Whether it shows that a rule is broken: then wrong says how. */
bool holders_sent(struct holders *holders, const struct seen_frame *seen,
                  struct wrong *wrong);

/* A life of a node is over. */
void holders_ended(struct holders *holders, int id);

/* Whether all members of the latest view have died, and the state with them. */
bool holders_are_gone(const struct holders *holders);

#endif
