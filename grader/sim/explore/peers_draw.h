/*
 * peers_draw.h - what the two generators of conversations share (peers.h).
 *
 * Never put two draws into one expression, unless an operator orders them:
 * compilers evaluate operands in different orders.
 */
#ifndef CONCLAVE_SIM_PEERS_DRAW_H
#define CONCLAVE_SIM_PEERS_DRAW_H

#include "../../net/rng.h"
#include "schedule.h"

struct script {
    struct schedule *schedule;
    struct rng rng;
    uint64_t at_us;   /* of the latest command */
    uint32_t sync_ms; /* about how long the node's disk takes for a sync */
    uint32_t pace;    /* 0: commands overlap often; 2: seldom */
};

/* One of the arguments, which must not draw. */
#define PICK(script, ...)                                \
    script_pick(script, (const uint32_t[]){__VA_ARGS__}, \
                sizeof((const uint32_t[]){__VA_ARGS__}) / sizeof(uint32_t))

/* Adds a command, given as printf's arguments, at the script's time. */
#define SCRIPT_ADD(script, ...) \
    schedule_add((script)->schedule, (script)->at_us, __VA_ARGS__)

uint32_t script_pick(struct script *s, const uint32_t *values, size_t count);
uint32_t script_between(struct script *s, uint32_t low, uint32_t high);
bool script_chance(struct script *s, double probability);

/* The index of a weight, with a probability in proportion to that weight. */
size_t script_weighted(struct script *s, const uint32_t *weights, size_t count);

/* Chooses the pace, the first term and the disk's behavior. */
void script_begin(struct script *s);

/* Advances the time by part of a sync, or by several. */
void script_pause(struct script *s);

/* Kills the node, now or at one of its next operations, or lets a sync fail. */
void script_fault(struct script *s);

void leader_draw(struct schedule *schedule, uint64_t seed, int nodes);

#endif
