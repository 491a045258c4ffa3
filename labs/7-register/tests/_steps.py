"""Registers: step checks.

Each check needs only the code up to its step in tasks.ini. Timestamps are not
unique before step 6, so these checks never set one register twice.
"""

from __future__ import annotations

import functools
import itertools
from typing import Any, Sequence

from conclave import TOLERANCE_MS, Cluster, coroutines, harm, power_cut, test

from .messages import LOCAL_READ, LOCAL_WRITE
from .words import (ATOMIC, FAILED, LIMIT_MS, MAJORITY, NEWER, NO_COPY,
                    REFUSED, REPLICA, TOLD, TRIES, Asked, Cell, Replica,
                    check_copy, replicas, shown, stamp_of)

_check = functools.partial(test, part="B", points=0, graded=False,
                           peers=[2, 3], worlds=("sim",))
_BOTH = frozenset((LOCAL_READ, LOCAL_WRITE))
_OLD, _NEW = Cell((4, 9), b"old"), Cell((5, 7), b"new")
_NEWEST = ("labs/7-register/README.md, register/3a: a Get returns the "
           "newest value among the replies")


async def _give(c: Cluster, peers: Sequence[Replica], key: str, cell: Cell,
                nodes: Sequence[int]) -> None:
    """Gives a copy to some of the nodes, which may include node 1."""
    c.note(f"the copy of '{key}' at node{'s' if len(nodes) > 1 else ''} "
           f"{', '.join(map(str, nodes))} is {shown(cell)}")
    for peer in peers:
        if peer.id in nodes:
            peer.cells[key] = cell
    if 1 in nodes:
        with c.story.quiet():
            await peers[0].write(key, *cell.stamp, cell.value)


def _silence(c: Cluster, peers: Sequence[Replica], *methods: Any) -> None:
    """Makes the peers ignore these methods, or else both."""
    for peer in peers:
        peer.holds, peer.held = set(methods or _BOTH), []
    names = ", ".join(str(peer.id) for peer in peers)
    c.note(f"from now on, {methods[0].name if methods else 'a request'} gets "
           f"no reply from node{'s' if len(peers) > 1 else ''} {names}")


async def _check_ends(c: Cluster, asked: Asked, began_ms: float,
                      hint: str = "") -> None:
    await c.sleep(began_ms + LIMIT_MS + TOLERANCE_MS - c.now_ms())
    c.check(asked.is_answered, rule=TRIES, node=1, hint=hint or None,
            expected=f"{asked.text} returns within {LIMIT_MS} ms",
            observed=f"it still waits after {LIMIT_MS + TOLERANCE_MS} ms")


async def _check_quiet(c: Cluster, peers: Sequence[Replica]) -> None:
    before = sum(len(peer.asked_for) for peer in peers)
    await c.sleep(1000)
    more = sum(len(peer.asked_for) for peer in peers) - before
    c.check(not more, rule=TRIES, node=1,
            expected="node 1 sends no more requests once the client has its "
            "reply", observed=f"it sent {more} more")


@_check("The counter decides before the writer, with all 64 bits", part="A",
        nodes=2, peers=[2], needs="stores", rule=NEWER, about="replica_keeps")
async def wide_counters(c: Cluster) -> None:
    """Two values arrive in both orders. The one with the lower counter has the
    higher writer, and the counters are up to 2^63 apart."""
    two, = await replicas(c, 2)
    for number, counter in enumerate((8, 2**31 + 8, 2**32, 2**63 + 8)):
        cells = Cell((7, 9), b"old"), Cell((counter, 3), b"new")
        for key, order in (f"x{number}", cells), (f"y{number}", cells[::-1]):
            for cell in order:
                await two.write(key, *cell.stamp, cell.value)
            await check_copy(c, two, key, cells[1], NEWER)


@_check("A Get returns the value with the newest timestamp",
        ids=(0, 1, 4, 9, 15), peers=[0, 4, 9, 15], rule=_NEWEST)
async def newest_reply(c: Cluster) -> None:
    """Three of five nodes have the newest value, and the other two have an
    older one. The newest value has a higher counter or only a higher writer,
    and it may be empty or contain a zero byte."""
    peers = await replicas(c, 0, 4, 9, 15)
    await Asked(c, "GET", "unwritten").gives(None)
    for number, (newest, stale) in enumerate(itertools.product(
            (_NEW, Cell((4, 10), b"higher writer"), Cell((5, 7), b""),
             Cell((5, 7), b"a\0b")), ((0, 1), (9, 15), (1, 4)))):
        key = f"x{number}"
        await _give(c, peers, key, _OLD, stale)
        await _give(c, peers, key, newest,
                    [node for node in c.ids if node not in stale])
        await Asked(c, "GET", key).gives(newest.value)


@_check("Concurrent Gets each return their own register", rule=_NEWEST,
        needs="newest_reply",
        hint="Other Gets run during each wait. Check that two Gets share no "
        "static variable.")
async def concurrent_gets(c: Cluster) -> None:
    """Three clients read different registers at once, over slow links."""
    peers = await replicas(c, 2, 3)
    await c.link("*", "*", delay_ms=10)
    for counter, key in enumerate("xyz", 1):
        await _give(c, peers, key, Cell((counter, 7), key.encode()), c.ids)
    for key, asked in [(key, Asked(c, "GET", key)) for key in "xyz"]:
        await asked.gives(key.encode())


@_check("A silent minority neither delays a Get nor leaves coroutines behind",
        nodes=15, peers=range(2, 16), rule=TRIES)
async def silent_minority(c: Cluster) -> None:
    """Nodes 2 to 8 of 15 are silent. Only one of the other nodes has the
    newest value."""
    peers = await replicas(c, *range(2, 16))
    _silence(c, peers[:7])
    at_rest = await coroutines(c, 1)
    for node in 1, 9, 15:
        await _give(c, peers, f"x{node}", _NEW, [node])
        asked = Asked(c, "GET", f"x{node}")
        for _ in range(50):
            if not asked.is_answered:
                await c.sleep(20)
        c.check(asked.is_answered, node=1,
                expected=f"{asked.text} returns within a second, because 8 of "
                "15 nodes reply", observed="it was still waiting",
                hint="Call the nodes in parallel, and count this node too. At "
                "a majority, cancel the other calls before you join them.")
        await asked.gives(_NEW.value)
        await c.sleep(TOLERANCE_MS)
        left = await coroutines(c, 1)
        c.check(left == at_rest, node=1, observed=f"it has {left}",
                expected=f"node 1 has {at_rest} coroutines, as before the Get",
                hint="Cancel the calls to the silent nodes when the phase "
                "ends.")
    await _check_quiet(c, peers)


@_check("Without a majority, a Get returns CLUSTERDOWN in time", nodes=4,
        peers=[2, 3, 4], rule=MAJORITY)
async def get_needs_a_majority(c: Cluster) -> None:
    """Two of four nodes are silent. Then one of these two fails every call."""
    peers = await replicas(c, 2, 3, 4)
    _silence(c, peers[1:])
    for does_fail in False, True:
        if does_fail:
            c.note("from now on, node 3 fails every call")
            peers[1].refusals = {LOCAL_READ: [FAILED] * 10_000}
        asked = Asked(c, "GET", "x")
        await _check_ends(c, asked, c.now_ms())
        reply = await asked.reply()
        c.check(reply == "CLUSTERDOWN", node=1,
                expected="GET x returns the error CLUSTERDOWN, because only "
                "two of four nodes replied",
                observed="it returned " + ("nil" if reply is None
                                           else repr(reply)),
                hint="Half of the nodes are no majority, and a failed call is "
                "no reply.",
                violates=harm.if_value(reply))
        await _check_quiet(c, peers)


@_check("A Get asks again after every kind of failed call", rule=TRIES)
async def get_retries(c: Cluster) -> None:
    """Node 3 is silent, and only node 2 has the value. Node 2 loses, refuses
    or fails a LocalRead, or sends a malformed reply. Finally it does all
    four."""
    two, three = peers = await replicas(c, 2, 3)
    _silence(c, [three])
    faults = {"loses": None, "refuses": REFUSED, "fails": FAILED,
              "sends a malformed reply to": NO_COPY}
    for number, names in enumerate((*([name] for name in faults), [*faults])):
        await _give(c, peers, f"x{number}", _NEW, [2])
        c.note("node 2 " + ", then ".join(
            f"{name} a LocalRead" for name in names) + ", and then works")
        two.refusals = {LOCAL_READ: [faults[name] for name in names]}
        with c.hint("Ask again, and count only a reply that decodes."):
            await Asked(c, "GET", f"x{number}").gives(_NEW.value)


@_check("A Get waits for slow replies, up to its time limit", rule=TRIES)
async def slow_replies(c: Cluster) -> None:
    """Node 3 is silent. Node 2 is silent for three seconds. Then each of its
    replies takes 200 ms."""
    two, _ = peers = await replicas(c, 2, 3)
    await _give(c, peers, "x", _NEW, c.ids)
    _silence(c, peers)
    asked = Asked(c, "GET", "x")
    await c.sleep(LIMIT_MS - 2000)
    c.note("node 2 replies again")
    await two.release()
    with c.hint("One phase may use the operation's whole time limit."):
        await asked.gives(_NEW.value)
    await c.link(2, 1, delay_ms=200)
    with c.hint("Give an attempt more than 200 ms."):
        await Asked(c, "GET", "x").gives(_NEW.value)


@_check("A Set returns OK only when a majority has stored its value", nodes=4,
        peers=[2, 3, 4], config={"store_sync_ms": 50}, rule=MAJORITY)
async def set_needs_a_majority(c: Cluster) -> None:
    """All four nodes reply to LocalRead, but nodes 3 and 4 hold LocalWrite.
    Node 3 then acknowledges it. In a second Set, node 1's own disk is the last
    to finish, and node 1 loses power as soon as the client has its reply."""
    two, three, four = peers = await replicas(c, 2, 3, 4)
    _silence(c, [three, four], LOCAL_WRITE)
    asked = Asked(c, "SET", "x", "1")
    await asked.waits("only two of four nodes have stored the value")
    c.note("node 3 replies again")
    await three.release()
    await asked.gives(b"OK")
    await Asked(c, "SET", "y", "2").gives(b"OK")
    await power_cut(c, *peers)
    await check_copy(c, two, "y", two.cells.get("y", Cell()), MAJORITY,
                     "The coordinator's own replica counts only when its copy "
                     "is durable, like any other.")


@_check("A Set in a cluster of one node is durable", nodes=1, peers=[],
        config={"store_sync_ms": 50}, rule=REPLICA)
async def lone_set(c: Cluster) -> None:
    """The only node loses power as soon as the client has its reply."""
    await Asked(c, "SET", "x", "1").gives(b"OK")
    await c.power_cut()
    await c.start()
    await Asked(c, "GET", "x").gives(b"1")


@_check("A newer copy at the coordinator neither ends a Set nor is lost",
        rule=ATOMIC, about="replica_keeps")
async def set_keeps_newer_copy(c: Cluster) -> None:
    """While a Set waits in phase 1, a newer value reaches node 1 alone."""
    peers = await replicas(c, 2, 3)
    _silence(c, peers, LOCAL_READ)
    asked = Asked(c, "SET", "x", "1")
    await c.sleep(100)
    await _give(c, peers, "x", Cell((2**62, 7), b"newer"), [1])
    c.note("nodes 2 and 3 reply again")
    for peer in peers:
        await peer.release()
    await asked.gives(b"OK")
    c.check(any("x" in peer.cells for peer in peers), node=1, rule=MAJORITY,
            expected="after the SET, a majority has its value or a newer one",
            observed="neither node 2 nor node 3 has any value",
            violates="one-store")
    cell = await peers[0].read("x")
    c.check(cell.stamp >= (2**62, 7), node=1, rule=REPLICA,
            expected="node 1 keeps the value that it acknowledged, or a newer "
            "one", observed=f"its copy is {shown(cell)}",
            violates="replica_keeps")


async def _stall_both_phases(c: Cluster, peers: Sequence[Replica],
                             *command: str) -> Asked:
    """Node 2 replies to LocalRead after four seconds, and to nothing else."""
    _silence(c, peers)
    began_ms, asked = c.now_ms(), Asked(c, *command)
    await c.sleep(LIMIT_MS - 1000)
    c.note("node 2 replies to LocalRead, but not to LocalWrite")
    await peers[0].release()
    peers[0].holds = {LOCAL_WRITE}
    await _check_ends(c, asked, began_ms, "Use one deadline for both phases.")
    return asked


@_check("A failed Set says whether it can still take effect", rule=TOLD,
        config={"store_sync_ms": LIMIT_MS + 500})
async def set_failures(c: Cluster) -> None:
    """First no peer replies. Then phase 1 takes four seconds, and no peer
    acknowledges LocalWrite. Finally phase 1 is fast, but no node acknowledges
    LocalWrite, not even node 1, whose disk is slow."""
    peers = await replicas(c, 2, 3)
    _silence(c, peers)
    await Asked(c, "SET", "x", "1").gives("CLUSTERDOWN")
    await _check_quiet(c, peers)
    await (await _stall_both_phases(c, peers, "SET", "y", "2")).gives("LOST")
    await _check_quiet(c, peers)
    _silence(c, peers, LOCAL_WRITE)
    await Asked(c, "SET", "z", "3").gives("LOST")
    stamps = {stamp_of(msg) for peer in peers
              for msg in peer.requests(LOCAL_WRITE, "z")}
    c.check(len(stamps) == 1, node=1, rule=ATOMIC,
            expected="SET z 3 sends its value with one timestamp",
            observed=f"it used the timestamps {sorted(stamps)}",
            hint="A client can read the value with its first timestamp, and "
            "overwrite it. A second timestamp would bring the value back.",
            violates="one-store" if stamps else "")


@_check("A Get fails in time if a majority cannot store its value",
        rule=ATOMIC)
async def get_failures(c: Cluster) -> None:
    """Only node 1 has the value, and node 3 is silent. Node 2 replies to
    LocalRead after four seconds, and never acknowledges LocalWrite."""
    peers = await replicas(c, 2, 3)
    await _give(c, peers, "x", _NEW, [1])
    await (await _stall_both_phases(c, peers, "GET", "x")).gives("CLUSTERDOWN")
    await _check_quiet(c, peers)
