"""Registers: step checks for single sentences of the steps."""

from __future__ import annotations

from typing import Sequence

from conclave import Cluster, harm

from ._steps import _NEW, _NEWEST, _OLD, _check, _give, _silence
from .messages import LOCAL_READ, LOCAL_WRITE
from .words import (FAILED, LIMIT_MS, MAJORITY, NEWER, TRIES, Asked, Replica,
                    replicas, said)

_WHOLE_LIMIT = "Either phase may use the operation's whole time limit."


@_check("stamp_is_newer is a strict order", part="A", nodes=1, peers=[],
        rule=NEWER, hint="Compare all 64 bits of the writers. A timestamp is "
        "not newer than itself.")
async def stamps_ordered(c: Cluster) -> None:
    """Timestamps with equal counters are compared in both directions."""
    for writer in 8, 7, 2**32, 2**63 + 8:
        for a, b in ((5, writer), (5, 7)), ((5, 7), (5, writer)):
            is_newer = bool(await c.cmd(1, "STAMP.NEWER", *a, *b))
            c.check(is_newer == (a > b), node=1,
                    expected=f"stamp_is_newer({a}, {b}) is "
                    + str(a > b).lower(), observed=str(is_newer).lower())


@_check("A Get asks its own replica too", nodes=2, peers=[2], rule=_NEWEST,
        needs="newest_reply",
        hint="Call this node like any other node of the configuration.")
async def own_replica_asked(c: Cluster) -> None:
    """Of two nodes, only the coordinator has the newest value."""
    peers = await replicas(c, 2)
    await _give(c, peers, "x", _OLD, [2])
    await _give(c, peers, "x", _NEW, [1])
    await Asked(c, "GET", "x").gives(_NEW.value)


@_check("Nodes that are down still count toward the total", rule=MAJORITY)
async def majority_of_all(c: Cluster) -> None:
    """Two of three nodes never start."""
    c.note("nodes 2 and 3 are down")
    reply = await Asked(c, "GET", "x").reply()
    c.check(reply == "CLUSTERDOWN", node=1,
            expected="GET x returns the error CLUSTERDOWN",
            observed=f"it returned {said(reply)}",
            hint="Wait for a majority of all configured nodes, whether or not "
            "their streams are up.",
            violates=harm.if_value(reply))


@_check("One failed call does not end a phase", rule=TRIES,
        hint="Keep waiting for the other nodes after a failed call.")
async def failing_minority(c: Cluster) -> None:
    """Node 2 fails every call before node 3 has replied."""
    two, _ = peers = await replicas(c, 2, 3)
    await _give(c, peers, "x", _NEW, c.ids)
    c.note("from now on, node 2 fails every call")
    two.refusals = {LOCAL_READ: [FAILED] * 10_000}
    await c.link(3, 1, delay_ms=10)
    await Asked(c, "GET", "x").gives(_NEW.value)


@_check("A Get keeps asking a node that is down", rule=TRIES,
        hint="Ask a node again after RPC_UNREACHABLE, and also if its stream "
        "was down when the phase began.")
async def replica_starts_late(c: Cluster) -> None:
    """Nodes 2 and 3 are down when a Get begins. Then node 2 starts."""
    c.note("nodes 2 and 3 are down")
    asked = Asked(c, "GET", "x")
    await c.sleep(300)
    c.note("node 2 starts")
    await replicas(c, 2)
    await asked.gives(None)


async def _delay_writes(c: Cluster, peers: Sequence[Replica], *command: str
                        ) -> Asked:
    _silence(c, peers, LOCAL_WRITE)
    asked = Asked(c, *command)
    await c.sleep(LIMIT_MS - 2000)
    c.note("nodes 2 and 3 reply again")
    for peer in peers:
        await peer.release()
    return asked


@_check("A Set waits for a slow second phase", rule=TRIES, hint=_WHOLE_LIMIT)
async def slow_second_phase(c: Cluster) -> None:
    """For three seconds, no peer acknowledges LocalWrite."""
    asked = await _delay_writes(c, await replicas(c, 2, 3), "SET", "x", "1")
    await asked.gives(b"OK")


@_check("A Get waits for a slow write-back", rule=TRIES, hint=_WHOLE_LIMIT)
async def slow_write_back(c: Cluster) -> None:
    """Nodes 1 and 2 differ, and node 3 fails every LocalRead. For three
    seconds, no peer acknowledges LocalWrite."""
    peers = await replicas(c, 2, 3)
    peers[1].refusals = {LOCAL_READ: [FAILED] * 10_000}
    await _give(c, peers, "x", _NEW, [1])
    asked = await _delay_writes(c, peers, "GET", "x")
    await asked.gives(_NEW.value)
