"""Lab 4: step checks for the end of a transfer, and for the log that
a leader keeps for it."""

from __future__ import annotations

import asyncio
import contextlib
import functools
from typing import AsyncIterator

from conclave import Cluster, Method

from ._segment_checks import _TASK
from ._transfer_checks import _test
from .lagging import COMMAND, FAST, SEDATE, SILENT, WORTH, Lagger, Turn
from .seat import sit
from .send import CHUNKS, lead_with_snapshot, next_chunk, whole_snapshot
from .words import SOON_S, TAKEN, commit_past_tail, stopped, take_snapshot

_zero_test = functools.partial(_test, ids=[0, 1, 2], peers=[0, 2],
                               config=SEDATE)


@_test("A next_offset of the state's size ends the transfer", config=CHUNKS,
       rule=_TASK + "14a", needs="one_snapshot_is_sent")
async def transfer_ends_at_size(c: Cluster) -> None:
    """The follower accepts each chunk, and replies with its end."""
    three, led, following = await lead_with_snapshot(c)
    try:
        frame = await whole_snapshot(c, three, led)
        size = frame.msg["offset"] + len(frame.msg["data"])
        await three.reply(frame, next_offset=size)
        c.check((await three.asked()).method != Method.INSTALL_SNAPSHOT,
                expected="no further chunk, because node 3 has all "
                         f"{size} bytes",
                observed="node 1 sent another chunk", node=1)
    finally:
        await stopped([following])


@_test("A transfer that makes progress does not pause", config=CHUNKS,
       rule=_TASK + "14a", needs="one_snapshot_is_sent", advisory=True)
async def chunks_follow_at_once(c: Cluster) -> None:
    """The follower accepts each chunk at once. The test measures the shortest
    time from a reply to the next chunk."""
    three, _, following = await lead_with_snapshot(c)
    pauses_ms = []
    try:
        frame = await next_chunk(c, three)
        while not frame.msg["done"] and len(pauses_ms) < 3:
            end = frame.msg["offset"] + len(frame.msg["data"])
            await three.reply(frame, next_offset=end)
            replied_ms = c.now_ms()
            frame = await next_chunk(c, three, end)
            pauses_ms.append(c.now_ms() - replied_ms)
    finally:
        await stopped([following])
    shortest_ms = min(pauses_ms, default=0)
    c.check(shortest_ms < CHUNKS["heartbeat_ms"] * 0.9, node=1,
            expected="node 1 sends the next chunk as soon as node 3 has "
                     "accepted the previous one",
            observed=f"node 1 waited at least {shortest_ms:.0f} ms each time",
            hint="Sleep only if the transfer has not advanced.")


@_test("A leader that is deposed while it reads a chunk does not send it",
       config=CHUNKS, rule=_TASK + "14c", advisory=True)
async def no_chunk_after_deposal(c: Cluster) -> None:
    """A new leader's heartbeat arrives while a slow disk reads a chunk."""
    two, three = await sit(c, 2, 3)
    _, _, following = await lead_with_snapshot(c, (two, three))
    frame = await next_chunk(c, three)
    await stopped([following])
    await c.disk.set(1, op_us=40_000)
    await three.reply(frame, next_offset=len(frame.msg["data"]))
    await c.sleep(10)
    term = frame.msg["term"] + 1
    c.note(f"node 2, the leader of term {term}, sends a heartbeat")
    await two.send_append(term)
    await c.sleep(10)
    since = len(c.frames)
    await c.sleep(CHUNKS["heartbeat_ms"])
    for sent in c.frames[since:]:
        c.check(sent.method != Method.INSTALL_SNAPSHOT, node=1,
                expected=f"node 1 sends no chunk after it sees term {term}",
                observed=f"it sent one in frame {sent.n}",
                hint="Check the role and the term again after the read.")


@contextlib.asynccontextmanager
async def _slow_transfer(c: Cluster) -> AsyncIterator[Turn]:
    """The log exceeds its limit while node 0 slowly receives a snapshot."""
    two, seat = await sit(c, 2, 0)
    zero = Lagger(seat)
    tasks = [asyncio.ensure_future(zero.serve())]
    try:
        tasks.append((await lead_with_snapshot(c, (two, seat)))[2])
        await c.until(lambda: zero.offered, limit_s=SOON_S,
                      what="node 0 is sent the snapshot")
        await c.sleep(3 * SEDATE["heartbeat_ms"])
        turn = Turn(c, two, zero, zero)
        await turn.grow(WORTH + COMMAND)
        yield turn
    finally:
        await stopped(tasks)


def _check_same_snapshot(turn: Turn, expected: str) -> None:
    turn.c.check(not turn.is_cut(), node=1, expected=expected,
                 observed="node 0 was sent a newer snapshot",
                 hint="Node IDs start at 0.")


@_zero_test("A snapshot also waits for a transfer to node 0",
            rule=_TASK + "15a", needs="snapshot_is_postponed")
async def postponed_for_node_zero(c: Cluster) -> None:
    """The log exceeds its limit while node 0 slowly receives a snapshot."""
    async with _slow_transfer(c) as turn:
        _check_same_snapshot(turn, "node 0's transfer is not restarted while "
                                   "it is making progress")


@_zero_test("The log is also kept for node 0", rule=_TASK + "15b",
            needs="two_transfers")
async def log_kept_for_node_zero(c: Cluster) -> None:
    """Node 0's transfer ends when the next snapshot is due. Two more commands
    arrive before it has caught up."""
    async with _slow_transfer(c) as turn:
        await turn.three.finish()
        for _ in range(2):
            await turn.one_more()
        _check_same_snapshot(turn, "node 0 is sent the entries after the "
                                   "snapshot that it has just received")


@_test("The log is kept only for a follower that received a snapshot",
       config=SEDATE, rule=TAKEN)
async def compacts_without_transfer(c: Cluster) -> None:
    """Node 3 is up to date at the first snapshot, and misses all entries of
    the second. It must then need that snapshot."""
    two, seat = await sit(c, 2, 3)
    tasks = [asyncio.ensure_future(seat.follow())]
    try:
        _, led, following = await lead_with_snapshot(c, (two, seat))
        await c.sleep(2 * SEDATE["heartbeat_ms"])
        await stopped(tasks)
        three = Lagger(seat)
        three.has = led[-1].index
        three.set_pace(SILENT)
        tasks = [following, asyncio.ensure_future(three.serve())]
        await commit_past_tail(c, "missed ", [1])
        await take_snapshot(c)
        three.set_pace(FAST)
        await c.until(lambda: three.offered, limit_s=SOON_S,
                      what="node 3 is sent the second snapshot, because the "
                           "log was compacted",
                      hint="Keep the log only if a follower has accepted "
                           "chunks of the previous snapshot.")
    finally:
        await stopped(tasks)
