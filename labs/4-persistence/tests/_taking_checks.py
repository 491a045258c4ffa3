"""Lab 4: step checks for a snapshot's errors and its costs."""

from __future__ import annotations

import asyncio
from typing import Any

from conclave import SNAPSHOT, Cluster

from ._corruption import _replace_disk
from ._segment_checks import _FIRST, _TASK
from ._snapshot_checks import (_apply, _fault_of, _follower_test, _holding,
                               _restores)
from .faults import FILES
from .seat import sit, sit_again, sit_or_refused
from .words import (TAKEN, beginning, commands, has_book, latest_life,
                    snapshot_soon, take_snapshot)

_PADDING_PIECES = 240
_STATE_BYTES = _PADDING_PIECES << 16    # MACHINE_PIECE_BYTES each
_OPERATIONS = 10    # of a small snapshot
_MEMORY = _TASK + "8a: never hold a second copy of the whole state"


async def _take_large_snapshot(c: Cluster) -> list[bytes]:
    """The state is padding that needs no memory, so any copy stands out."""
    two, _ = await sit(c, 2, 3)
    book = commands("entry ", 2)
    await _apply(c, two, book)
    await c.cmd(1, "PAD", _PADDING_PIECES)
    await take_snapshot(c)
    return book


async def _check_heap(c: Cluster, verb: str, hint: str) -> None:
    _, peak_bytes = await c.cmd(1, "SIM.HEAP")
    c.check(peak_bytes < _STATE_BYTES, node=1, hint=hint,
            expected=f"node 1 {verb} a state of {_STATE_BYTES >> 20} MiB "
                     "without a copy of it in memory",
            observed=f"its heap grew to {peak_bytes >> 20} MiB")


@_follower_test("A snapshot is written without a copy of the whole state",
                rule=_MEMORY)
async def written_in_pieces(c: Cluster) -> None:
    """A follower takes a snapshot of 15 MiB."""
    await _take_large_snapshot(c)
    await _check_heap(c, "writes", "Write each chunk before you get the next "
                                   "one, and reuse or free its buffer.")


@_follower_test("A snapshot is read without a copy of the whole state",
                rule=_MEMORY,
                needs="large_state_restored")
async def read_in_pieces(c: Cluster) -> None:
    """A follower restarts from a snapshot of 15 MiB."""
    book = await _take_large_snapshot(c)
    await sit_again(c, 2, 3)
    await has_book(c, 1, book, "the commands in its snapshot")
    await _check_heap(c, "reads", "Read about SNAPSHOT_PIECE_BYTES at a time, "
                                  "also when you verify the file.")


async def _check_file(c: Cluster, book: list[bytes], hint: str) -> None:
    """Some file holds this snapshot. Its name need not be durable."""
    await c.disk.set(1, through=1)
    await c.disk.set(1, through=0)
    fault = _fault_of(await _holding(c, beginning(book)), book)
    c.check(not fault or await _restores(c, len(book), 2), observed=fault,
            expected=f"a whole snapshot of entry {len(book)}, because "
                     "SNAPSHOT returned OK", hint=hint)


@_follower_test("A snapshot's header names the entry at which it began",
                rule=TAKEN,
                needs="state_is_written", explains="snapshot-equal")
async def header_matches_state(c: Cluster) -> None:
    """A heartbeat commits an entry while a slow disk writes a snapshot."""
    two, _ = await sit(c, 2, 3)
    book = commands("entry ", 6)
    await _apply(c, two, book[:5])
    await two.give(2, 5, 2, [(2, book[5])], commit=5)
    await c.disk.set(1, op_us=100_000)
    taking = asyncio.ensure_future(take_snapshot(c))
    await c.sleep(20)
    await two.append(2, 6, 2, commit=6)
    await taking
    await c.disk.set(1, op_us=0)
    last = max(act.index for act in latest_life(c, 1) if act.kind == SNAPSHOT)
    await _check_file(c, book[:last], "Use the index and term that "
                                      "await_machine_snapshot returned.")


async def _snapshot_with_error(c: Cluster, operation: int) -> Any:
    """Returns the reply to SNAPSHOT, or None if the node has exited."""
    c.may_give_up(1)
    await c.disk.set(1, error_at=(operation, 1))
    reply = await snapshot_soon(c, 0)
    await c.disk.set(1, error_at=(0, 0))
    return reply


@_follower_test("SNAPSHOT returns OK only for a whole file", rule=TAKEN,
                needs="state_is_written")
async def snapshot_errors_are_returned(c: Cluster) -> None:
    """Each disk operation of a snapshot fails in turn."""
    book = commands("entry ", 3)
    for operation in range(1, _OPERATIONS + 1):
        await _replace_disk(c, "it is empty", {})
        two, _ = await sit_again(c, 2, 3)
        await _apply(c, two, book)
        if await _snapshot_with_error(c, operation) == b"OK":
            await _check_file(c, book, "Check the result of every disk "
                              "operation, and return the first error.")


@_follower_test("An interrupted snapshot leaves the old one or the new one",
                rule=_TASK + "8b",
                needs="snapshot_is_published")
async def publishing_is_atomic(c: Cluster) -> None:
    """A second snapshot stops at each disk operation in turn, which fails.
    The disk keeps what was done until then. Another SNAPSHOT follows."""
    book: list[bytes] = []
    for operation in range(1, _OPERATIONS + 1):
        two, _ = await sit_again(c, 2, 3)
        book += commands(f"turn {operation}.", 3)
        await _apply(c, two, book[:-1], len(book) - 3)
        await take_snapshot(c)
        old = await _holding(c, beginning(book))
        await _apply(c, two, book, len(book) - 1)
        reply = await _snapshot_with_error(c, operation)
        await c.disk.set(1, through=1)
        await c.disk.set(1, through=0)
        data = (await c.disk.image(1)).get("snapshot", b"")
        if data != old.get("snapshot", data):
            c.check(not _fault_of({"snapshot": data}, book)
                    or await _restores(c, len(book), 2)
                    or await _restores(c, len(book) - 1, 2),
                    expected="SNAPSHOT_FILE is the old or the new snapshot",
                    observed="it is incomplete" if data else
                    "it is missing or empty",
                    hint="Change SNAPSHOT_FILE only by renaming a complete "
                         "file to that name, which replaces the old file.")
        elif reply == b"OK" and "snapshot" in old:
            c.check(await _restores(c, len(book), 2),
                    expected="the new snapshot is in place, because SNAPSHOT "
                             "returned OK", observed="it is not in place",
                    hint="Check the results of the rename and of the sync.")
        if c.alive(1):
            with c.hint("Release the snapshot lock after an error, too."):
                await snapshot_soon(c, 0)


@_follower_test("A snapshot's compaction is made durable", rule=_TASK + "10a",
                advisory=True)
async def compaction_is_synced(c: Cluster) -> None:
    """A heartbeat arrives long after a snapshot, and must find nothing left
    to sync."""
    two, _ = await sit(c, 2, 3)
    await _apply(c, two, commands("entry ", 3))
    await take_snapshot(c)
    await c.sleep(2000)
    before = (await c.disk.counts(1)).syncs
    await two.append(2, 3, 2, commit=3)
    c.check((await c.disk.counts(1)).syncs == before, node=1,
            expected="the log is durable after SNAPSHOT",
            observed="the next heartbeat caused a sync",
            hint="Call await_store_sync after store_compact.",
            subject=("disk", 1))


@_follower_test("A segment before a gap is removed, too", rule=_TASK + "10c")
async def segment_before_a_gap(c: Cluster) -> None:
    """A crash undoes the removal of the first segment. After the restart, the
    log is compacted again."""
    two, _ = await sit(c, 2, 3)
    book = commands("entry ", 18, 3000)
    await _apply(c, two, book[:9])
    first = (await c.disk.image(1)).get(_FIRST)
    await take_snapshot(c)
    await c.sleep(3000)
    image = await c.disk.image(1)
    if first is None or _FIRST in image:
        return
    await _replace_disk(c, f"the removal of {_FIRST} is undone",
                        {**image, _FIRST: first})
    seats = await sit_or_refused(c, 2, 3)
    if not seats:
        return  # A store that syncs each removal never finds a gap.
    await _apply(c, seats[0], book, 9)
    await take_snapshot(c)
    await c.sleep(3000)
    await c.disk.set(1, through=1)
    c.check(_FIRST not in await c.disk.files(1), node=1,
            expected=f"the obsolete segment {_FIRST} is removed",
            observed="it remains after the next compaction",
            hint="Recovery must also list the files before a gap in "
                 "end->segments.")


@_follower_test("A log that stays long causes no loop of snapshots",
                rule=_TASK + "12",
                config={**FILES, "snapshot_log_bytes": 4096,
                        "heartbeat_ms": 500})
async def pause_after_success(c: Cluster) -> None:
    """A follower keeps applying entries. The uncommitted entry after them is
    larger than the log's limit."""
    two, _ = await sit(c, 2, 3)
    book = [*commands("entry ", 100), bytes(20_000)]
    await two.give(2, 0, 0, [(2, command) for command in book])
    await c.disk.set(1, sync_us=10_000)
    c.note("node 2 commits one more entry every 5 ms, for 500 ms")
    for commit in range(1, len(book)):
        await two.send_append(2, len(book), 2, commit=commit)
        await c.sleep(5)
    count = sum(act.kind == SNAPSHOT for act in latest_life(c, 1))
    c.check(count <= 3, node=1,
            expected="a pause of heartbeat_ms (500 ms) after a snapshot that "
                     "leaves the log long",
            observed=f"{count} snapshots in one heartbeat interval",
            hint="Sleep also after a success, if the log is still long.")
