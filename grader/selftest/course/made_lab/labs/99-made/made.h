/*
 * made.h - a lab that a test of the kit makes up: numbers are doubled.
 */
#ifndef CONCLAVE_MADE_H
#define CONCLAVE_MADE_H

#include <stdint.h>

/* Twice the number. */
int64_t made_double(int64_t number);

#endif
