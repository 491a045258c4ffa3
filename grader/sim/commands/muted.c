/* muted.c - see muted.h. */
#include "muted.h"

#define MAX_MUTED 64

/* probes/entry.S depends on this layout. */
struct {
    uint64_t left;
    uint64_t *count;
    struct {
        uintptr_t negated_pc; /* an addition can compare it without flags */
        uint64_t increment;
    } slots[UINT16_MAX + 1]; /* by the low bits of the pc */
} sim_record_muted;

static uint16_t used[MAX_MUTED];
static unsigned used_count;
static uint64_t allowed;

void muted_add(uintptr_t pc, bool is_counted)
{
    uint16_t slot = (uint16_t)pc;

    if (used_count == MAX_MUTED || sim_record_muted.slots[slot].negated_pc != 0)
        return;
    used[used_count++] = slot;
    sim_record_muted.slots[slot].negated_pc = -pc;
    sim_record_muted.slots[slot].increment = is_counted;
}

void muted_clear(void)
{
    while (used_count > 0)
        sim_record_muted.slots[used[--used_count]].negated_pc = 0;
}

uint64_t muted_allow(uint64_t times, uint64_t *count)
{
    uint64_t done = allowed - sim_record_muted.left;

    sim_record_muted.left = allowed = times;
    sim_record_muted.count = count;
    return done;
}
