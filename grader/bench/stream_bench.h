/*
 * stream_bench.h - a streaming call, played in the benchmark's nodes.
 */
#ifndef CONCLAVE_STREAM_BENCH_H
#define CONCLAVE_STREAM_BENCH_H

/* Registers the command STREAM. */
void stream_bench_start(void);

#endif
