/*
 * view.h - Part B: one view after the other.
 *
 * On the monitor this stage makes the views; on all other nodes it knows the
 * newest that was heard of. Who tells of a view does not matter, only who made
 * it: views travel with heartbeats, updates and answers, and a higher number
 * wins. So a server that has lost the monitor goes on.
 *
 * The monitor obeys a change if
 *     - it is meant for the view as it is now (expected), and
 *     - it comes from a member of that view, in the same life, and
 *     - it adds no node that is a member, be it in another life;
 * the answer is the current view, whether or not it has obeyed. If the primary
 * is removed, the accuser leads: it has just shown that it lives. The others
 * keep their order, and a new member stands last. Nobody removes itself, so
 * that the last member stays. The first server that asks to be added to view 0
 * is view 1.
 */
#ifndef CONCLAVE_VIEW_H
#define CONCLAVE_VIEW_H

#include "failover.h"

/* Registers METHOD_VIEW and METHOD_CHANGE. On the monitor: goes on from the
 * view that was noted last; elsewhere: subscribes to the monitor's views.
 * Called once, before rpc_start. */
void view_start(void);

/* The newest view that this node has heard of. Read it again after an await. */
const struct view *view_now(void);

/* This node hears of a view, from whomever. */
void view_learn(const struct view *view);

/* Waits until view_now() has a higher number: OK, or why the wait ended. */
int await_view_beyond(uint64_t number);

/* Asks the monitor for a change of the view with this number, and learns the
 * view that it answers. OK: it has answered; else the call's outcome, and the
 * change may yet be made. */
int await_view_change(uint64_t expected, bool adds, struct member who);

#endif
