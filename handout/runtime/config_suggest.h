/*
 * config_suggest.h - finds the key that a misspelled word was meant to be.
 */
#ifndef CONCLAVE_CONFIG_SUGGEST_H
#define CONCLAVE_CONFIG_SUGGEST_H

#include "wire.h"

/* The nearest of count keys, or NULL if none is near. */
const char *config_suggest(struct bytes word, const char *const keys[],
                           size_t count);

#endif
