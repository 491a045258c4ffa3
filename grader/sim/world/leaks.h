/*
 * leaks.h - finds heap blocks that a node can no longer reach.
 *
 * A node never frees everything: it runs until it is killed. So a block counts
 * as leaked only if no chain of pointers leads to it from the node's globals or
 * from the stack of a live coroutine. Every word that looks like a pointer into
 * a block counts as one, so the scan may miss a leak but does not invent one.
 */
#ifndef CONCLAVE_SIM_LEAKS_H
#define CONCLAVE_SIM_LEAKS_H

struct host;

/*
 * Reports a node's leaks as findings (report.h), one per allocating call stack.
 * Call it between upcalls. It does nothing without AddressSanitizer, which
 * records those stacks.
 */
void leaks_check(struct host *host);

#endif
