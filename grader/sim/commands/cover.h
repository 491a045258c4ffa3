/*
 * cover.h - which code of a node runs in which test, for the grader's guess at
 * the faulty function (grader/conclave/diagnosis/coverage.py).
 *
 *     sim cover NODE.so
 *
 * The node's lab code must be compiled with -fsanitize-coverage=trace-pc and
 * trace-cmp. Each line on standard input is one run. Its words are separated by
 * tabs:
 *
 *     script=FILE rule=NAME     the commands in a file (drive.h); what runs after
 *                               the first violation of that rule is not counted
 *     plan=KIND seed=S ...      one seed of a randomized test (explore.h)
 *
 * The answer is a line with the events that occurred in the run:
 *
 *     covered b1d512 <1d52b =1d52b ...
 *
 * An event is b for a basic block, or <, = or > for the outcome of a comparison,
 * and then the hexadecimal offset to which the compiler's probe returns.
 */
#ifndef CONCLAVE_SIM_COVER_H
#define CONCLAVE_SIM_COVER_H

#include "../world/loader.h"

/* Returns an exit status. A node that crashes ends only its own run. */
int cover_main(const struct code *code);

#endif
