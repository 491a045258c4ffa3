"""Lab 4: step checks for snapshots that are large or slow."""

from __future__ import annotations

import asyncio
import itertools

from conclave import WIDTH_HINT, Cluster, long_durations_ms, suspend

from ._snapshot_checks import _apply, _follower_test
from ._transfer_checks import _test
from .lagging import COMMAND, SEDATE, SILENT, TASK, WORTH, Lagger, Turn
from .seat import sit, sit_again, sit_or_refused
from .send import CHUNKS, lead_with_snapshot, next_chunk
from .words import (SOON_S, _has_kept, commands, has_book, state_of, stopped,
                    take_snapshot)


@_follower_test("A failed read is not a missing snapshot",
                rule="labs/4-persistence/README.md, Task 9a")
async def unreadable_snapshot(c: Cluster) -> None:
    """Each of the first disk operations of a restart fails in turn, alone or
    with all later ones."""
    two, _ = await sit(c, 2, 3)
    book = commands("entry ", 3)
    await _apply(c, two, book)
    await take_snapshot(c)
    for count, operation in itertools.product((1, 100_000), range(1, 21)):
        await c.power_cut(1)
        await c.disk.set(1, error_at=(operation, count),
                         op_us=1000 if count > 1 else 0)
        if not await sit_or_refused(c, 2):
            continue
        c.may_give_up(1)  # The error may hit its first write instead.
        await c.sleep(500)
        if c.alive(1):
            with c.hint("Only DISK_NOT_FOUND means that there is no snapshot. "
                        "Return any other error."):
                await has_book(c, 1, book, "the commands in its snapshot")


@_follower_test("Entries that are applied during a snapshot stay in the log")
async def applied_meanwhile(c: Cluster) -> None:
    """A heartbeat commits two entries while a slow disk writes a snapshot."""
    two, _ = await sit(c, 2, 3)
    book = commands("entry ", 5)
    await _apply(c, two, book[:3])
    await two.give(2, 3, 2, [(2, command) for command in book[3:]], commit=3)
    await c.disk.set(1, op_us=50_000)
    taking = asyncio.ensure_future(take_snapshot(c))
    await c.sleep(120)
    await two.append(2, 5, 2, commit=5)
    await taking
    await c.disk.set(1, op_us=0)
    two, _ = await sit_again(c, 2, 3)
    await two.append(2, 5, 2, commit=5)
    with c.hint("Compact the log only up to the snapshot's own index."):
        await _has_kept(c, book, "all five commands")


@_test("A large received snapshot survives a restart",
       explains="snapshot-equal")
async def large_state_installed(c: Cluster) -> None:
    """The state has 600 KB, which is several times SNAPSHOT_PIECE_BYTES."""
    two, _ = await sit(c, 2, 3)
    book = commands("entry ", 30, 20_000)
    await two.install_all(3, 30, 2, state_of(book), 100_000)
    await c.power_cut(1)
    c.check(await sit_or_refused(c, 2, 3),
            expected="node 1 restarts from the snapshot that it received",
            observed=f"it refused: '{c.last_words(1)}'",
            hint="The header's length and checksum must cover the whole "
                 "state, not only its last chunk.",
            violates="restarts")
    await _has_kept(c, book, "the commands in the snapshot")


@_test("One lost message does not restart a transfer", config=CHUNKS,
       rule="labs/4-persistence/README.md, Task 14a")
async def lost_chunk_is_repeated(c: Cluster) -> None:
    """The follower accepts the first chunk, and the second is lost."""
    three, _, following = await lead_with_snapshot(c)
    try:
        for _ in range(20):
            frame = await next_chunk(c, three)
            if frame.msg["offset"] > 0:
                break
            await three.reply(frame, next_offset=len(frame.msg["data"]))
        lost = frame.msg["offset"]
        c.note(f"node 3 does not reply to the chunk at offset {lost}")
        offset = (await next_chunk(c, three, lost)).msg["offset"]
        c.check(offset == lost, expected=f"the chunk at offset {lost} again",
                observed=f"the chunk at offset {offset}",
                hint="Keep the offset after a failed call.")
    finally:
        following.cancel()


@_test("A stalled transfer holds no snapshot back", config=SEDATE, seeds=3,
       rule=TASK + "a transfer that has not advanced for 30 seconds holds "
                   "no snapshot back")
async def stalled_transfer(c: Cluster) -> None:
    """A follower stops replying during a transfer. The log exceeds its limit
    32 seconds later or, depending on the seed, about an hour later."""
    two, seat = await sit(c, 2, 3)
    three = Lagger(seat)
    tasks = [asyncio.ensure_future(three.serve())]
    try:
        tasks.append((await lead_with_snapshot(c, (two, seat)))[2])
        await c.until(lambda: three.offered, limit_s=SOON_S,
                      what="node 3 is sent the snapshot")
        await c.sleep(3 * SEDATE["heartbeat_ms"])
        three.set_pace(SILENT)
        await c.sleep(SEDATE["heartbeat_ms"])  # for a reply in progress
        stalled_ms = c.now_ms()
        await c.sleep(32_000)
        durations_ms = 0, *long_durations_ms(c)
        duration_ms = durations_ms[(c.seed - 1) % len(durations_ms)]
        if duration_ms:
            await suspend(c, 1, duration_ms, stalled_ms)
        turn = Turn(c, two, three, three)
        await turn.grow(WORTH + 2 * COMMAND)
        await c.until(lambda: not turn.has_waited(), limit_s=10,
                      what="node 1 takes a snapshot",
                      hint=WIDTH_HINT if duration_ms else
                      "Record when each transfer last advanced.")
    finally:
        await stopped(tasks)
