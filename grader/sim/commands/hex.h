/*
 * hex.h - bytes in the driver's lines: two hexadecimal digits each, "-" for none.
 */
#ifndef CONCLAVE_SIM_HEX_H
#define CONCLAVE_SIM_HEX_H

#include <stddef.h>

/* Puts the bytes in the digits' place, with a NUL behind them, and their number into
 * len. false: these are no such digits. */
bool hex_read(char *text, size_t *len);

#endif
