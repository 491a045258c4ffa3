"""Lab 2: checks without points for state that no message shows.

Each check needs only the code up to its step in tasks.ini.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import AsyncIterator

from conclave import Cluster, follow
from conclave.common.tolerance import TOLERANCE_MS

from ._steps import (_NO_NODE, _STEADY, _assume, _candidate, _check_state,
                     _voter)
from .words import DURABLE, sit

_CHANGED = "handout/raft/raft.h, raft.changed"


@contextlib.asynccontextmanager
async def _broadcasts(c: Cluster, when: str) -> AsyncIterator[None]:
    """Node 1 must broadcast raft.changed during the block."""
    with c.story.quiet():
        waiter = asyncio.ensure_future(c.cmd(1, "WAITCHANGED"))
        await c.sleep(5)
    yield
    await c.sleep(TOLERANCE_MS)
    c.check(waiter.done(), expected=f"raft.changed is broadcast when {when}",
            observed="a coroutine still waits on it",
            hint="Broadcast it after every change of raft.role or "
                 "raft.leader.")


@_voter("Stepping down is broadcast", needs="adopts_term", rule=_CHANGED)
async def stepping_down_is_broadcast(c: Cluster) -> None:
    """In each role, the node sees a higher term."""
    await sit(c, 2, 3)
    for term, role in enumerate(("leader", "candidate", "follower"), 1):
        await _assume(c, role)
        async with _broadcasts(c, f"a {role} sees a higher term"):
            await c.cmd(1, "SAWTERM", term)


@_voter("The store has no vote in a new term", needs="adopts_term",
        rule=DURABLE)
async def stored_vote_is_reset(c: Cluster) -> None:
    """A node that has voted hears of a higher term, and restarts."""
    two, three = await sit(c, 2, 3)
    await two.append(1)
    await _assume(c, "follower")
    await three.append(2)
    await c.restart(1)
    await sit(c, 2, 3)
    await _check_state(c, "Keep the store's term and vote equal to those in "
                       "raft.", term=2, voted_for=_NO_NODE)


@_candidate("A candidacy is broadcast", config=_STEADY, needs="times_out",
            rule=_CHANGED)
async def candidacy_is_broadcast(c: Cluster) -> None:
    """The node's first timeout expires."""
    await sit(c, 2, 3)
    async with _broadcasts(c, "node 1 becomes a candidate"):
        await c.sleep(c.config["election_max_ms"])


@_candidate("Lost elections leave no memory behind", config=_STEADY,
            needs="stands", rule="labs/2-election/README.md, Task 4d")
async def elections_are_freed(c: Cluster) -> None:
    """Node 2 refuses every vote, and node 3 never replies."""
    await sit(c, 3)
    [two] = await follow(c, 2)
    two.votes = False
    fewest = []
    for _ in range(2):
        await c.sleep(20 * c.config["election_max_ms"])
        blocks = []
        with c.story.quiet():
            for _ in range(20):
                await c.sleep(c.config["election_max_ms"] / 10)
                blocks.append(await c.cmd(1, "HEAPBLOCKS"))
        fewest.append(min(blocks))
    c.check(fewest[1] < fewest[0] + 10,
            expected="node 1's heap does not grow with each election",
            observed=f"it grew from {fewest[0]} to {fewest[1]} blocks in "
                     "about twenty elections",
            hint="Free each request, each reply and what the calls share, "
                 "also after a failed call.")


@_candidate("A victory is broadcast", config=_STEADY, needs="wins_once",
            rule=_CHANGED)
async def victory_is_broadcast(c: Cluster) -> None:
    """Node 2 grants its vote."""
    two, _ = await sit(c, 2, 3)
    request = await two.asked_for_vote()
    async with _broadcasts(c, "node 1 becomes the leader"):
        await two.grant(request)


@_candidate("A new leader is broadcast", config=_STEADY,
            needs="knows_its_leader", rule=_CHANGED)
async def leader_is_broadcast(c: Cluster) -> None:
    """A follower that already knows the term hears from its leader."""
    two, _ = await sit(c, 2, 3)
    await two.ask_vote(5)
    async with _broadcasts(c, "node 1 learns who the leader is"):
        await two.append(5)
