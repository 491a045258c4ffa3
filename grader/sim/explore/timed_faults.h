/*
 * timed_faults.h - faults that strike just when new commands arrive.
 *
 * A fault at a random time mostly finds an idle cluster. Each of these comes with
 * commands of its own, so it interrupts their writes, syncs or messages.
 */
#ifndef CONCLAVE_SIM_TIMED_FAULTS_H
#define CONCLAVE_SIM_TIMED_FAULTS_H

#include "trial.h"

/* Adds them to the schedule of a trial that has a chapter (chapter.h). */
void timed_faults_draw(struct schedule *schedule, const struct trial *trial);

#endif
