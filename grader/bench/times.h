/*
 * times.h - sorts the times that a benchmark measured, for their percentiles.
 */
#ifndef CONCLAVE_BENCH_TIMES_H
#define CONCLAVE_BENCH_TIMES_H

#include <stdint.h>
#include <stdlib.h>

static inline int compare_times(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return x < y ? -1 : x > y;
}

#endif
