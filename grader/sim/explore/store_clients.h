/*
 * store_clients.h - what the clients of a store send in the plans of chapter.h.
 *
 * They mix the commands of history.h, sized_values.h and expiring_keys.h, in
 * proportions that the seed draws, and pass them through sessions.h.
 */
#ifndef CONCLAVE_SIM_STORE_CLIENTS_H
#define CONCLAVE_SIM_STORE_CLIENTS_H

#include "history.h"
#include "trial.h"

struct store_clients;

struct store_clients *store_clients_new(const struct trial *trial,
                                        struct world *world,
                                        struct history *history);
void store_clients_free(struct store_clients *clients);

struct talk store_clients_talk(struct store_clients *clients);

/* How many keys a survey reads (load_survey). */
int store_clients_keys(const struct store_clients *clients);

/* Completes the history, before that is judged. */
void store_clients_finish(struct store_clients *clients);

#endif
