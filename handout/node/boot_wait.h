/*
 * boot_wait.h - finds out which nodes this replica group waits for (conclave_wait.h).
 *
 * Every deployed node works that out from its comparisons with its peers, by the rules of
 * conclave_refill.h, so a node that has its data gives the same answer as an empty one. The log
 * reports only a wait that has lasted longer than a healthy start or failover.
 *
 * Nothing here changes Raft's state, and no function suspends.
 */
#ifndef CONCLAVE_BOOT_WAIT_H
#define CONCLAVE_BOOT_WAIT_H

#include "boot_compare.h"

/* Called once on a deployed node, after conclave_refill_start. */
void conclave_wait_start(void);

/* Records a comparison. A nullptr verdict stands for a peer that does not serve History. */
void conclave_wait_note_verdict(int peer,
                                const struct history_verdict *verdict);

#endif
