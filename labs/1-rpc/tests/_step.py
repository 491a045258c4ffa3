"""What lab 1's step checks share."""

from __future__ import annotations

from contextlib import asynccontextmanager
from typing import Any, AsyncIterator, Awaitable, Callable

from conclave import Cluster

from .endings import (BEGINNINGS, ENDINGS, KINDS, SLACK_MS,
                      _check_prompt_ends, end_call, start_too_late)
from .resources import REPEATS, REST_MS
from .words import Seat, peer_test


def step_check(task: str, part: str, title: str, **spec: Any
               ) -> Callable[[Any], Any]:
    """Declares a check of node 1 in which the test scripts all other nodes."""
    ids = spec.setdefault("ids", [1, 2])
    return peer_test(title, part=part, points=0, graded=False, needs=(),
                     peers=[node for node in ids if node != 1],
                     rule=f"labs/1-rpc/README.md, Task {task}", **spec)


@asynccontextmanager
async def arriving_together(c: Cluster) -> AsyncIterator[None]:
    """Node 1 receives all frames of the block at once."""
    with c.story.quiet():
        await c.pause(1)
        yield
        await c.sleep(SLACK_MS)
        await c.resume(1)


async def check_freed(c: Cluster, what: str,
                      action: Callable[[], Awaitable[Any]], hint: str) -> None:
    """Fails if node 1's heap grows with every repetition of an action."""
    blocks = []
    for _ in range(REPEATS):
        await action()
        await c.sleep(REST_MS)
        with c.story.quiet():
            blocks.append((await c.cmd(1, "RPC.USAGE"))[3])
        if len(blocks) > 1 and blocks[-1] <= blocks[-2]:
            return
    c.check(False, expected=f"{what} leaves no memory allocated", hint=hint,
            observed=f"the heap grew in each of {REPEATS} repetitions, from "
                     f"{blocks[0]} to {blocks[-1]} blocks")


async def check_endings(c: Cluster, seat: Seat, kind: str) -> None:
    """Ends one kind of call in every way that leaves its stream open."""
    retries = bool(KINDS[kind][1])
    for ending, (outcome, _) in ENDINGS.items():
        if outcome != "RPC_UNREACHABLE" and not (retries
                                                 and outcome == "RPC_REFUSED"):
            await end_call(c, seat, kind, ending, retries)
    for state in BEGINNINGS:
        await start_too_late(c, kind, state)
    await _check_prompt_ends(c, seat, kind)
