"""Lab 4: step checks for the steps that take and load snapshots.

Before snapshots can be loaded, these checks look at the files. A node whose
files look different can instead restart from its snapshot.
"""

from __future__ import annotations

import asyncio
import functools
import itertools
import struct

from conclave import RESTORE, Cluster, Method, test, try_start

from ._corruption import _replace_disk
from .faults import FILES
from .install import matches
from .seat import Seat, sit, sit_again, sit_or_refused
from .send import CHUNKS, lead_with_snapshot
from .snapshot import snapshot_taken
from .steps import ANY_STEP
from .words import (ALONE, COMPACT, KEPT, TAKEN, _has_kept, back, beginning,
                    commands, has_book, has_promised, latest_life, leads,
                    nothing_left, snapshot_soon, state_of, states_kept,
                    stopped, take_snapshot, write)

_test = functools.partial(test, part="B", points=0, graded=False, rule=COMPACT)
_alone_test = functools.partial(_test, nodes=1, config=ALONE)
_follower_test = functools.partial(_test, peers=[2, 3], config=FILES)
_HEADER_BYTES = 52  # in the suggested format
_TEMPORARY = "snapshot.taken"
_RECEIVED = "snapshot.received"
_LEFTOVER = b"~" * 2000


async def _holding(c: Cluster, mark: bytes) -> dict[str, bytes]:
    """Returns the durable files that contain these bytes."""
    return {name: data for name, data in (await c.disk.image(1)).items()
            if mark in data}


async def _apply(c: Cluster, two: Seat, book: list[bytes],
                 prev: int = 0) -> None:
    """The follower stores and applies the commands after `prev`, in term 2."""
    for last, data in enumerate(book[prev:], prev):
        await two.give(2, last, last and 2, [(2, data)], commit=last + 1)
    await c.until(lambda: c.log.reached(1) >= len(book),
                  what=f"entry {len(book)} is applied")


async def _restores(c: Cluster, index: int, term: int) -> bool:
    """Whether the follower starts from this snapshot after a power failure."""
    await sit_again(c, 2, 3)
    return any((act.kind, act.index, act.term) == (RESTORE, index, term)
               for act in latest_life(c, 1))


async def _start_with(c: Cluster, names: list[str]) -> Seat:
    """Restarts the follower with partial snapshots under these names."""
    await c.power_cut(1)
    await _replace_disk(c, f"a crash has left {' and '.join(names)}", {
        **await c.disk.image(1), **dict.fromkeys(names, _LEFTOVER)})
    return (await sit_again(c, 2, 3))[0]


def _fault_of(files: dict[str, bytes], book: list[bytes]) -> str:
    """Says what is wrong with the file of a snapshot of term 2, if
    anything."""
    whole = [data
             for data in files.values() if all(one in data for one in book)]
    if not whole:
        return "no file has the whole state in its synced bytes"
    if any(whole[0].count(one) > 1 for one in book):
        return "the file has parts of the state more than once"
    start = whole[0].find(beginning(book)) - len(state_of([]))
    if start <= 0:
        return "the file has no space for a header before the state"
    wanted = len(book), 2, len(whole[0]) - start
    if start == _HEADER_BYTES and not all(
            struct.pack("<Q", one) in whole[0][:start] for one in wanted):
        return ("the synced header does not have index {}, term {} and length "
                "{}".format(*wanted))
    return ""


@_follower_test("A snapshot's file holds the whole state and a header",
                rule=TAKEN)
async def state_is_written(c: Cluster) -> None:
    """A follower in term 7 takes a snapshot of several chunks, whose last
    entry has term 2. A large entry then makes the log sync the directory."""
    two, _ = await sit(c, 2, 3)
    book = commands("entry ", 11, 20_000)
    await _apply(c, two, book)
    await two.append(7)
    await take_snapshot(c)
    await two.give(7, len(book), 2, [(7, bytes(20_000))])
    if not any(name.startswith("snapshot") for name in await c.disk.files(1)):
        await c.disk.set(1, through=1)  # this log did not need a new file
    fault = _fault_of(await _holding(c, beginning(book)), book)
    c.check(not fault or await _restores(c, len(book), 2), observed=fault,
            expected=f"a synced file with the state after entry {len(book)} "
                     "of term 2, and its header",
            hint="Write each chunk after the previous one, then the header at "
                 "offset 0, and then sync the file.", subject=("disk", 1))


@_follower_test("A snapshot gets a durable name, one snapshot at a time",
                rule=TAKEN)
async def snapshot_is_published(c: Cluster) -> None:
    """Syncs are slow. SNAPSHOT arrives twice at once, and again after another
    entry. Finally, it arrives when nothing has changed. An earlier crash has
    left a long temporary file."""
    two = await _start_with(c, [_TEMPORARY])
    book = commands("entry ", 4)
    await _apply(c, two, book[:2])
    await take_snapshot(c)
    c.check(set(await _holding(c, _LEFTOVER[:100])) <= {_TEMPORARY},
            expected="the snapshot's file ends with the state",
            observed=f"it ends with old bytes of {_TEMPORARY}",
            hint="Truncate the temporary file before you write to it.")
    await _apply(c, two, book[:3], 2)
    await c.disk.set(1, sync_us=20_000, op_us=5000)
    both = asyncio.gather(take_snapshot(c), take_snapshot(c))
    with c.hint("Hold the snapshot lock from the decision to take a snapshot "
                "until it is published, and release it on every path."):
        await _apply(c, two, book, 3)
        await asyncio.gather(both, take_snapshot(c))
        before = len(latest_life(c, 1))
        for _ in range(2):
            await take_snapshot(c)
    c.check(len(latest_life(c, 1)) == before,
            expected="no new snapshot, because nothing was applied",
            observed="the same state was written again",
            hint="Set `current` when you publish, and compare its index with "
                 "machine_index().")
    names = set(await _holding(c, state_of(book)))
    c.check(names - {_TEMPORARY} or await _restores(c, len(book), 2),
            expected="the latest snapshot is durable under its final name",
            observed=f"its durable name is {_TEMPORARY}" if names
            else "no durable file holds it",
            hint="Rename the file, and then sync the directory.",
            subject=("disk", 1))


@_follower_test("A state of several chunks is restored",
                explains="snapshot-equal")
async def large_state_restored(c: Cluster) -> None:
    """A follower restarts from a snapshot of 300 KB, and receives SNAPSHOT."""
    two, _ = await sit(c, 2, 3)
    book = commands("entry ", 15, 20_000)
    await _apply(c, two, book)
    await take_snapshot(c)
    with c.hint("Each call of the source must continue where the previous one "
                "ended. Its buffer may already hold bytes."):
        await sit_again(c, 2, 3)
        await has_book(c, 1, book, "the commands in its snapshot")
    await take_snapshot(c)
    c.check(len(latest_life(c, 1)) == 1, rule=TAKEN,
            expected="no new snapshot, because nothing was applied",
            observed="the restored state was written again",
            hint="Pass the snapshot that you found to snapshot_file_start.")


@_follower_test("A snapshot removes its entries from the log", config=CHUNKS)
async def log_is_compacted(c: Cluster) -> None:
    """A leader takes a snapshot. Then an empty follower rejects its requests,
    so the leader sends the oldest entries that it still has."""
    three, _, following = await lead_with_snapshot(c)

    async def reject() -> None:
        while True:
            frame = await three.asked()
            if frame.method != Method.APPEND_ENTRIES:
                continue
            if frame.msg["prev_log_index"]:
                await three.reply(frame, success=False, conflict_index=1)
            elif not frame.msg["entries"]:
                await three.accept(frame)

    await c.sleep(CHUNKS["heartbeat_ms"])
    since = len(c.frames)
    rejecting = asyncio.ensure_future(reject())
    await c.sleep(10 * CHUNKS["heartbeat_ms"])
    await stopped([following, rejecting])
    c.check(not any(one.msg and one.msg.get("entries")
                    and not one.msg["prev_log_index"]
                    for one in c.frames[since:]),
            expected="node 1 has dropped entry 1, which its snapshot covers",
            observed="it still sends entry 1",
            hint="Call store_compact after you publish the snapshot.")


@_follower_test("Compaction keeps every entry that no durable snapshot covers",
                rule=KEPT, explains=("durable", "power-cut"))
async def snapshot_before_compaction(c: Cluster) -> None:
    """A follower has an uncommitted entry after those in its snapshot. Each
    sync of the snapshot in turn fails, or is followed by a power failure."""
    two, _ = await sit(c, 2, 3)
    book: list[bytes] = []
    for turn in range(12):
        book += commands(f"turn {turn}.", 2)
        await _apply(c, two, book[:-1], len(book) - 2)
        await two.give(2, len(book) - 1, 2, [(2, book[-1])])
        if turn % 2:
            await c.crash_at(1, "synced", turn // 2 + 1)
            await snapshot_taken(c)
            await c.crash_at(1, "synced", 0)
        else:
            c.may_give_up(1)
            await c.disk.set(1, fail_at=turn // 2 + 1)
            await snapshot_soon(c, 0)
            await c.disk.set(1, fail_at=0)
            if c.alive(1):
                await two.send_append(2)  # syncs a pending compaction
                await c.sleep(50)
        with c.hint("Compact only after the snapshot was published "
                    "successfully, and keep the entries after it."):
            two, _ = await sit_again(c, 2, 3)
            await two.append(2, len(book), 2, commit=len(book))
            await _has_kept(c, book, "all acknowledged commands")


@_follower_test("A node starts from a snapshot that is newer than its log")
async def snapshot_ahead_of_log(c: Cluster) -> None:
    """The test combines a snapshot up to entry 4 with earlier versions of the
    log: one ends before that entry, one has another term there, and one
    continues after it."""
    two, _ = await sit(c, 2, 3)
    book = commands("entry ", 6)
    await two.append(2)
    logs = []
    for what, term, count in (("ends at entry 2", 1, 2),
                              ("has entries 1 to 6 of term 1", 1, 6),
                              ("has entries 1 to 6 of term 2", 2, 6)):
        await two.give(term + 1, 0, 0, [(term, one) for one in book[:count]])
        logs.append((what, term, await c.disk.image(1)))
    await two.append(3, 4, 2, commit=4)
    await has_book(c, 1, book[:4], "the first four commands")
    await take_snapshot(c)
    snapshot = await _holding(c, beginning(book))
    for what, term, log in logs if snapshot else ():
        await _replace_disk(c, f"the snapshot is intact, and the log {what}",
                            {**log, **snapshot})
        with c.hint("Call store_compact at startup. Unless the log has the "
                    "snapshot's last entry with the same term, drop all "
                    "entries and continue after the snapshot."):
            two, _ = await sit_again(c, 2, 3)
            await matches(c, two, 4, 4, 2, True, "the snapshot ends there",
                          COMPACT)
            await matches(c, two, 5, 6, term, term == 2, "later entries stay "
                          "exactly if the log matches the snapshot", COMPACT)
            await two.give(6, 4, 2, [(2, one) for one in book[4:]])
            two, _ = await sit_again(c, 2, 3)
            await matches(c, two, 6, 6, 2, True, "it was acknowledged", KEPT)


@_alone_test("A node does not start with a gap before its log")
async def snapshot_is_missing(c: Cluster) -> None:
    """The snapshot is deleted, or replaced by an older one."""
    await leads(c)
    book = commands("entry ", 4, 5000)
    await write(c, book[:2])
    await take_snapshot(c)
    older = await _holding(c, beginning(book))
    await write(c, book[2:])
    await take_snapshot(c)
    await write(c, [b"last"])
    log = {name: data for name, data in (await c.disk.image(1)).items()
           if beginning(book) not in data}
    for what, image in ("is deleted", log), ("is outdated", {**log, **older}):
        await _replace_disk(c, f"the snapshot {what}", image)
        with c.hint("Exit if the snapshot's index, or 0 without a snapshot, "
                    "is below store_base_index()."):
            if not await try_start(c, 1):
                await has_promised(c, 1)


@_follower_test("A node starts without the segments that its snapshot covers")
async def starts_without_old_files(c: Cluster) -> None:
    """A follower votes, fills several segments, and takes a snapshot. If it
    keeps its two oldest segments, the test deletes either or both. The log
    must then continue, and survive another restart."""
    two, three = await sit(c, 2, 3)
    await two.ask_vote(2)
    book = commands("entry ", 12, 3000)
    await _apply(c, two, book[:9])
    await take_snapshot(c)
    await _apply(c, two, book, 9)
    await c.sleep(1000)
    image = await c.disk.image(1)
    old = [name for name, data in sorted(image.items())
           if (book[0] in data or book[1] in data)
           and not any(one in data for one in book[6:])
           and name.startswith("wal.")]
    for gone in old, old[:1], old[1:]:
        await _replace_disk(
            c, f"the test deletes {', '.join(gone) or 'no file'}",
            {name: data for name, data in image.items() if name not in gone})
        with c.hint("Start each segment with a RECORD_STATE, and replay only "
                    "the last run of consecutive segments."):
            seats = await sit_or_refused(c, 2, 3)
            c.check(seats, expected="node 1 starts, because its snapshot "
                                    "covers the deleted segments",
                    observed=f"it refused: '{c.last_words(1)}'")
            two, three = seats
            reply = await three.ask_vote(2, len(book), 2)
            c.check(not reply["granted"], observed="it voted for node 3",
                    expected="node 1 remembers its vote for node 2 in term 2",
                    violates="vote-kept")
            await matches(c, two, 2, len(book), 2, True, "it was acknowledged",
                          KEPT)
        with c.hint("The newest segment must be the last one in "
                    "end->segments."):
            await two.give(2, len(book), 2, [(2, b"one more")])
            two, _ = await sit_again(c, 2, 3)
            await matches(c, two, 2, len(book) + 1, 2, True,
                          "it was acknowledged", KEPT)


@_follower_test("A segment stays until the next one has a durable batch",
                rule=KEPT, needs="former_files_go",
                explains=("durable", "power-cut"))
async def last_segment_stays(c: Cluster) -> None:
    """A snapshot covers several segments. While they are removed, an entry
    starts a new segment, and the node crashes. The crash keeps all
    removals."""
    two, _ = await sit(c, 2, 3)
    book: list[bytes] = []
    for count, sync in itertools.product(range(2, 6), range(1, 10)):
        await c.disk.set(1, sync_us=4000, names=255)
        book += commands(f"{count}.{sync}.", count + 1, 3000)
        await _apply(c, two, book[:-1], len(book) - count - 1)
        await take_snapshot(c)
        await c.crash_at(1, "sync", sync)
        await two.send_append(2, len(book) - 1, 2, [(2, book[-1])])
        await c.sleep(200)
        await c.crash_at(1, "sync", 0)
        with c.hint("The next segment's summary counts only when its first "
                    "batch is durable."):
            two, _ = await sit_again(c, 2, 3)
            term = (await two.append(1))["term"]
            c.check(term == 2, expected="node 1 remembers term 2",
                    observed=f"term {term}")
        await _apply(c, two, book, len(book) - 1)


@_follower_test("One partial file does not hide another", rule=ANY_STEP)
async def both_leftovers_removed(c: Cluster) -> None:
    """The node starts with each of the suggested temporary files, and then
    with both, before and after its first snapshot. A name that it never
    removes is not one of its own."""
    await c.disk.set(1, through=1)
    removed: set[str] = set()
    remained: dict[str, str] = {}
    for when in "before", "after":
        for names in [_TEMPORARY], [_RECEIVED], [_TEMPORARY, _RECEIVED]:
            two = await _start_with(c, names)
            await c.sleep(500)
            left = set(await _holding(c, _LEFTOVER))
            removed |= set(names) - left
            remained = {**dict.fromkeys(left, when), **remained}
            for name in sorted(removed.intersection(remained)):
                c.check(False, expected="every start removes partial files",
                        observed=f"{name} remained at a start "
                                 f"{remained[name]} the first snapshot",
                        hint="Remove both files first, whether or not the "
                             "other file or a snapshot exists.")
        if when == "before":
            await _apply(c, two, commands("entry ", 2))
            await take_snapshot(c)


@_alone_test("A failed snapshot leaves no file, and can be repeated",
             rule=ANY_STEP)
async def failed_snapshot_is_undone(c: Cluster) -> None:
    """Each disk operation of a snapshot fails in turn. The power fails at
    once, or after another SNAPSHOT."""
    await leads(c)
    book = commands("entry ", 2)
    await write(c, book)
    await take_snapshot(c)
    for turn in range(24):
        await write(c, [b"turn %d" % turn])
        await c.sleep(500)
        applied = c.log.reached(1)
        c.may_give_up(1)
        await c.disk.set(1, error_at=(turn // 2 + 1, 1))
        reply = await snapshot_soon(c, 0)
        await c.disk.set(1, error_at=(0, 0), through=1)
        await c.disk.set(1, through=0)
        if c.alive(1):
            c.check(not (await c.disk.files(1)).get(_TEMPORARY),
                    expected="a failed snapshot leaves no partial file",
                    observed=f"{_TEMPORARY} remains",
                    hint="Remove TAKEN_FILE after any failure.")
            if turn % 2:
                reply = await snapshot_soon(c, 0)
        await c.power_cut(1)
        await back(c)
        index = latest_life(c, 1)[0].index
        c.check(reply != b"OK" or index >= applied,
                expected=f"node 1 starts from a snapshot of entry {applied}, "
                         "because SNAPSHOT returned OK",
                observed=f"it started from entry {index}",
                hint="Return every error, and restore `current` if publishing "
                     "fails.")


@_follower_test("A restart removes both kinds of partial snapshots",
                rule=ANY_STEP)
async def partial_files_removed(c: Cluster) -> None:
    """A follower receives half of a snapshot, and crashes while it takes one
    itself. The disk keeps every write."""
    two, _ = await sit(c, 2, 3)
    book = commands("entry ", 40)
    await c.disk.set(1, through=1)
    for count in 2, 3:
        await _apply(c, two, book[:count], count - 1 if count > 2 else 0)
        await take_snapshot(c)
    most = await states_kept(c, beginning(book))
    for sync in 1, 2:
        await _apply(c, two, book[:3 + sync], 2 + sync)
        await two.install(2, len(book), 2, state_of(book)[:100], 0, False)
        await c.crash_at(1, "sync", sync)
        await snapshot_taken(c)
        two, _ = await sit_again(c, 2, 3)
        await nothing_left(c, beginning(book), most)
