"""Starts and observes calls of await_txn_route; see _routing.py."""

from __future__ import annotations

import asyncio
from collections import Counter
from typing import Any

from conclave import Cluster, Frame
from conclave_lab_10_sharding.words import ask, map_of, move, word_of

from .messages import PROPOSE, step_of

_SHARD = 8
_PROMPT_S = 0.25
_EVENTUAL_S = 60
_MAX_PER_SECOND = 200
_NEVER_MS = 3_600_000


def _requests(c: Cluster, since_ms: float, shard: int = _SHARD) -> list[Frame]:
    """The frames in which node 4 has sent a step for the shard."""
    found = []
    for frame in c.frames:
        if frame.frm == 4 and frame.type == "REQUEST" and frame.msg and \
                frame.method == PROPOSE and frame.time_us >= 1000 * since_ms:
            step = step_of(frame.msg["entry"])
            if step and step.shard == shard:
                found.append(frame)
    return found


def _check_rate(c: Cluster, since_ms: float, shard: int = _SHARD,
                calls: int = 1) -> None:
    """Calls for one shard send the same bytes, so they share their limits. A
    second can begin and end with an attempt at each group of a move."""
    by_second = Counter((frame.time_us / 1000 - since_ms) // 1000
                        for frame in _requests(c, since_ms, shard))
    count = max(by_second.values(), default=0)
    senders = "one call" if calls == 1 else f"{calls} calls"
    c.check(count <= calls * (_MAX_PER_SECOND + 2), node=4,
            expected=f"a request is sent at most {_MAX_PER_SECOND} times per "
            "second",
            observed=f"{senders} sent {count} requests within a second",
            hint="Each attempt is an entry in the group's log. Pause between "
            "attempts.")


def _start(c: Cluster, shard: int = _SHARD, within_ms: int = _NEVER_MS
           ) -> asyncio.Future[Any]:
    token = "" if within_ms == _NEVER_MS else \
        f"; its token fires in {within_ms} ms"
    c.note(f"node 4 calls await_txn_route for shard {shard}{token}")
    return asyncio.ensure_future(
        c.cmd(4, "TXN", "ROUTE", shard, "WITHIN", within_ms, timeout_s=3600))


def _outcome(reply: Any) -> str:
    if word_of(reply) == "LOST":
        return "it returned CANCELLED"
    if reply == b"OK":
        return "it returned OK"
    return str(reply).replace("ERR ", "", 1)


async def _completes(c: Cluster, call: asyncio.Future[Any], group: int,
                     limit_s: float, why: str, shard: int = _SHARD) -> None:
    """The call returns the answer of the group that serves the shard."""
    since_ms = c.now_ms()
    await asyncio.wait({call}, timeout=limit_s)
    asked = sorted({c.spec.members[frame.to].group
                    for frame in _requests(c, since_ms, shard)})
    expected = (f"await_txn_route returns group {group}'s answer within "
                f"{limit_s:g} s: {why}")
    c.check(call.done(), expected=expected, node=4, subject=("shard", shard),
            observed="it is still waiting; the groups that got its request "
            f"in that time: {', '.join(map(str, asked)) or 'none'}")
    c.check(call.result() == b"OK", expected=expected, node=4,
            observed=_outcome(call.result()), subject=("shard", shard))


async def _keeps_waiting(c: Cluster, call: asyncio.Future[Any],
                         seconds: float, why: str) -> None:
    await asyncio.wait({call}, timeout=seconds)
    if call.done():
        c.check(False, expected=f"await_txn_route keeps trying: {why}",
                observed=_outcome(call.result()), node=4,
                subject=("shard", _SHARD))


async def _stays_quiet(c: Cluster, *shards: int) -> None:
    await c.sleep(50)
    since_ms = c.now_ms()
    await c.sleep(3000)
    late = sum(len(_requests(c, since_ms, shard)) for shard in shards)
    c.check(not late, node=4,
            expected="a request is not sent again after its call has returned",
            observed=f"node 4 sent it {late} more times",
            hint="Cancel every coroutine that the call has started.")


async def _learn_map(c: Cluster) -> None:
    c.note(f"node 4 reads map {(await map_of(c, 4))[0]}")


async def _place(c: Cluster, group: int = 2) -> None:
    """The shard is in the group, and node 4 knows that."""
    await move(c, 5, group, _SHARD)
    await _learn_map(c)


async def _abandon_move(c: Cluster, old: int, new: int,
                        shard: int = _SHARD) -> int:
    """A controller writes a map and dies before its Freeze. Returns the map's
    number."""
    with c.story.quiet():
        for node in c.spec.groups[old]:
            await c.cut(5, node)
        reply = await ask(c, 5, "SHARD", "MOVE", new, shard, "WITHIN", 2000)
        await c.restart(5)
        await c.heal()
        shard_map = await map_of(c, 5)
    c.check(shard_map[1 + 2 * shard:][:2] == [old, new],
            expected=f"lab 10's controller writes a map that moves shard "
            f"{shard} to group {new}",
            observed=f"SHARD MOVE returned {reply!r}, and the map is "
            f"{shard_map!r}")
    c.note(f"map {shard_map[0]} moves shard {shard} from group {old} to "
           f"group {new}, but its controller has died before the Freeze")
    return int(shard_map[0])
