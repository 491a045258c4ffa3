"""Lab 2: step checks for state that no message shows.

Each check needs only the code up to its step in tasks.ini.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import AsyncIterator

from conclave import TOLERANCE_MS, Cluster, Method, follow

from ._steps import (_NO_NODE, _STEADY, _assume, _candidate, _check_state,
                     _voter)
from .voter import SLOW_STORE
from .words import CANDIDATES, DURABLE, VOTE_2, sit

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
    for term, role in (10, "leader"), (20, "candidate"), (30, "follower"):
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


@_voter("A crash during a vote leaves the earlier vote intact",
        config=SLOW_STORE, needs="grants_a_vote", rule=VOTE_2,
        explains="vote-kept")
async def vote_is_atomic(c: Cluster) -> None:
    """Node 1 has voted for node 2. It crashes at different moments after node
    3's request of the next term, and then receives node 3's earlier one."""
    two, three = await sit(c, 2, 3)
    for term, crash_ms in (10, 150), (20, 450):
        voted = (await two.ask_vote(term))["granted"]
        await three.send(Method.REQUEST_VOTE, term=term + 1, candidate=3)
        await c.sleep(crash_ms)
        await c.restart(1)
        two, three = await sit(c, 2, 3)
        c.check(not (voted and (await three.ask_vote(term))["granted"]),
                expected=f"node 1 votes only for node 2 in term {term}",
                observed="after the crash, it also voted for node 3",
                hint="Store a vote together with the term that it is for.",
                violates="vote-kept")


@_candidate("A node without peers starts a new term too", nodes=1, peers=[],
            logs={1: [1]}, config=_STEADY, needs="times_out",
            rule=CANDIDATES + " 1")
async def new_term_when_alone(c: Cluster) -> None:
    """The only node starts in term 1, and times out once."""
    await c.sleep(c.config["election_max_ms"] + 300)
    await _check_state(c, "Every election has a new term.", term=2)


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
    """Node 2 refuses every vote, and node 3 never replies. Other elections
    end while the candidate still syncs its vote."""
    await sit(c, 3)
    [two] = await follow(c, 2)
    two.votes = False
    fewest = []
    for _ in range(2):
        await c.disk.set(1, sync_us=1_300_000)
        await c.sleep(20 * c.config["election_max_ms"])
        await c.disk.set(1, sync_us=0)
        await c.sleep(20 * c.config["election_max_ms"])
        blocks = []
        with c.story.quiet():
            for _ in range(20):
                await c.sleep(c.config["election_max_ms"] / 10)
                blocks.append((await c.cmd(1, "SIM.HEAP"))[0])
        fewest.append(min(blocks))
    c.check(fewest[1] < fewest[0] + 10,
            expected="node 1's heap does not grow with each election",
            observed=f"it grew from {fewest[0]} to {fewest[1]} blocks in "
                     "about forty elections",
            hint="Free each request, each reply and what the calls share, "
                 "also after a failed call, or if the election is over "
                 "before the first call.")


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


@_candidate("A restart of the timer can bring the deadline forward",
            config=dict(_STEADY, election_max_ms=2000),
            needs="knows_its_leader",
            rule="labs/2-election/README.md, Task 6a", advisory=True)
async def deadline_is_replaced(c: Cluster) -> None:
    """A leader sends forty heartbeats at once, and falls silent. The timeout
    can be long by chance, so the test tries up to twenty leaders."""
    two, _ = await sit(c, 2, 3)
    for term in range(10, 210, 10):
        for _ in range(40):
            await two.send_append(term)
        await c.sleep(1750)
        if (await c.status(1))["term"] > term:
            return
        await c.sleep(500)
    c.check(False, expected="timeouts vary between 1000 and 2000 ms, also "
                            "after many heartbeats",
            observed="all twenty took more than 1750 ms",
            hint="Replace the deadline even if the new one is earlier. The "
                 "latest of many deadlines is about the same on every node.")
