"""Lab 4, part B: the faults of steps.py, with states of other shapes."""

from __future__ import annotations

import struct

from conclave import Cluster, test

from .leader import Leader, pieces_state
from .seat import sit_or_refused
from .steps import (Fault, begin, count_of, failed_start, until_it_stalls,
                    with_fault)
from .words import CALM

CHUNKS = 3


async def failed_restore(lead: Leader, fault: Fault) -> None:
    """A transfer meets a fault, and the next leader sends entries instead."""
    await lead.go_on()
    it = lead.transfer(lead.top + 2, lead.same_state, CHUNKS)
    await with_fault(lead, fault, until_it_stalls(lead, it))
    lead.term += 1
    await lead.go_on()
    await lead.snapshot()
    await lead.restart()


async def unreadable_state(lead: Leader) -> None:
    """The state machine rejects the last piece. The node may exit, and may
    then refuse to start; the rule restore-failed checks what else it does."""
    state = lead.same_state + struct.pack("<I", 1) + b"?"
    await lead.go_on()
    it = lead.transfer(lead.top + 2, state, CHUNKS)
    await with_fault(lead, {"op_us": 0}, until_it_stalls(lead, it))
    lead.term += 1
    await lead.go_on()
    await lead.snapshot()
    await lead.c.power_cut(1)
    seats = await sit_or_refused(lead.c, 2, 3)
    if seats:
        lead.two, lead.three = seats
        await lead.go_on()


# In the simulator only: a machine's disk does not fail on demand.
@test("A node does not continue with a partly restored state", part="B",
      points=1, peers=[2, 3], config={**CALM, "snapshot_chunk_bytes": 100_000},
      worlds=("sim",), needs="install_in_chunks", about="restore-failed",
      rule="handout/raft/machine.h, await_machine_restore", safety=True)
async def restore_fails(c: Cluster) -> str:
    """The state has several pieces. The follower installs it, or starts from
    it, and the n-th disk operation fails, for every n. Then the next leader
    sends entries instead of the snapshot, and a client sends SNAPSHOT.
    Finally, the state machine cannot decode the last piece."""
    lead = await begin(c, pieces_state(5))
    lead.has_no_ops = True
    installs = await count_of(lead, "operations", lead.finish(
        lead.transfer(lead.top + 1, lead.same_state, CHUNKS)))
    starts = await count_of(lead, "operations", lead.restart())
    for n in range(1, installs + 1):
        await failed_restore(lead, {"error_at": (n, 1)})
    for n in range(1, starts + 1):
        await failed_start(lead, {"error_at": (n, 1)})
    await unreadable_state(lead)
    return f"{installs + starts + 1} faults"
