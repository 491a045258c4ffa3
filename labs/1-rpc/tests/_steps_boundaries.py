"""Lab 1: step checks for boundary values and simultaneous events."""

from __future__ import annotations

import asyncio

from conclave import Cluster

from ._step import step_check
from .endings import (PERIOD_MS, _close_before_callers_run, answer_pings,
                      check_pace)
from .events import check_events
from .many import join
from .words import around, result_of


@step_check("0f", "B", "Job 0 remains the winner of a race",
            hint="0 is a job's number, so it cannot mean 'no winner yet'.")
async def job_zero_wins(c: Cluster) -> None:
    """Three jobs return OK in order, before await_race runs again."""
    await c.start()
    check_events(c, await c.cmd(1, "WARMUP.RACE", "0,0,0", "0,1,2"),
                 "await_race", "0", [], "job 0 returns OK first and wins",
                 is_prefix=True)


@step_check("12d", "C", "A member that was not waited for has not succeeded",
            hint="OK is 0, so a zeroed answer looks like a success.")
async def unasked_members(c: Cluster) -> None:
    """A quorum call needs three of two members, and node 2 is silent."""
    await join(c, 1, await around(c, 1, 2))
    _, _, answers = result_of(
        c, await c.cmd(1, "GROUP.QUORUM", 3, "echo", "x"))
    if 2 in answers:  # group.h lets a result omit those who were not asked.
        outcome = answers[2][0].decode()
        c.check(outcome == "RPC_CANCELLED", observed=f"it has {outcome}",
                expected="node 2's answer has the outcome CANCELLED",
                rule="labs/1-rpc/group.h, struct group_answer")


@step_check("13a", "C", "No caller uses a link that a PING has closed")
async def pings_expire_together(c: Cluster) -> None:
    """Two PINGs time out and a call is cancelled, all at the same moment."""
    [seat] = await around(c, 1, 2)
    await _close_before_callers_run(c, seat)


@step_check("13b", "C", "Node 0 gets one PING per period", ids=[0, 1],
            config={"keepalive_ms": PERIOD_MS},
            hint="Visit only the first node_count nodes of the configuration.")
async def node_zero_pinged(c: Cluster) -> None:
    """The only peer has the id 0, and answers at once."""
    [seat] = await around(c, 1, 0)
    answering = asyncio.ensure_future(answer_pings(c, seat, 0))
    await c.sleep(4 * PERIOD_MS)
    answering.cancel()
    check_pace(c, seat, 0)
