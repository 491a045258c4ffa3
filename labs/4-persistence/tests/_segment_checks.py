"""Lab 4: step checks for segments and the headers of batches.

They know the suggested format. A store with another format passes if it
recovers its entries.
"""

from __future__ import annotations

import struct

from conclave import Cluster, Method, Region

from ._corruption import _overwritten, _replace_disk
from ._log_checks import (_HEADER, _LAYOUT, _acknowledges, _check_has,
                          _check_on_disk, _header_fault, _recovers, _store,
                          _test)
from .damage import _check_wording
from .faults import sit_after_fault
from .files import _ROOMY_FILE, _check_files_are_shared
from .seat import sit, sit_again, sit_or_refused
from .words import CALM, SLOW_US, commands, fields

_TASK = "labs/4-persistence/README.md, Task "
_FIRST = "wal.00000001"
_FIELD_OFFSETS = {"log": 8, "segment": 16, "batch": 24}


async def _fail_each_operation(c: Cluster, has_segments: bool) -> None:
    book = commands("entry ", 2, 3000)
    hint = "Check every result, and return the first error."
    for operation in range(1, 9):
        await _replace_disk(c, "it is empty", {})
        await c.disk.set(1, through=int(not has_segments))
        two, = await sit_again(c, 2)
        await _store(two, book[:1])
        c.may_give_up(1)
        await c.disk.set(1, error_at=(operation, 1))
        is_acknowledged = await _acknowledges(c, two, 1, book[1])
        await c.disk.set(1, error_at=(0, 0))
        if not is_acknowledged:
            continue
        await _check_on_disk(c, book, hint)
        first = (await c.disk.image(1)).get(_FIRST, b"")
        if has_segments and book[1] in first:
            c.check(await _recovers(c, 2), node=1, hint=hint,
                    expected="an error, if no segment can be made for entry 2",
                    observed=f"it was written beyond the end of {_FIRST}",
                    violates="durable", subject=_LAYOUT)


@_test("An entry is not acknowledged if its write failed",
       needs="batches_are_appended", explains=("durable", "power-cut"))
async def write_errors_are_returned(c: Cluster) -> None:
    """Each disk operation for an entry fails in turn. The disk keeps every
    successful write."""
    await _fail_each_operation(c, has_segments=False)


@_test("A new segment has the right size, and is filled with zeros",
       rule=_TASK + "1b",
       needs="files_are_durable")
async def segments_are_reserved(c: Cluster) -> None:
    """An earlier attempt has left a long first segment. The follower stores
    two entries that do not fit into one segment, and then a large one."""
    await _replace_disk(c, f"{_FIRST} is left from an earlier attempt",
                        {_FIRST: b"~" * 9000})
    seats = await sit_or_refused(c, 2)
    if not seats:
        return  # Recovery may regard that file as damage.
    book = [*commands("entry ", 2, 3000), b"large".ljust(30_000, b".")]
    await _store(seats[0], book[:2])
    before = (await c.disk.counts(1)).bytes
    await _store(seats[0], book, 2)
    written = (await c.disk.counts(1)).bytes - before
    first = (await c.disk.image(1)).get(_FIRST, b"")
    if b"~" * 100 in first:
        fault = f"{_FIRST} still has bytes of the earlier attempt"
    elif book[1] in first:
        fault = f"{_FIRST} holds more than segment_bytes of small batches"
    elif written < 2 * len(book[2]):
        fault = (f"only {written} bytes were written for an entry of "
                 f"{len(book[2])} bytes and the zeros of its segment")
    else:
        return
    c.check(await _recovers(c, len(book)), observed=fault, node=1,
            expected="each segment starts as zeros, with room for its batches",
            hint="If a batch does not fit, remove any file with the next "
                 "name, and write segment_bytes zeros, or more if the batch "
                 "needs more.",
            violates="durable", subject=_LAYOUT)


@_test("Small batches share a segment", rule=_TASK + "1b",
       config={**CALM, "segment_bytes": _ROOMY_FILE},
       needs="files_are_durable")
async def segments_are_filled(c: Cluster) -> None:
    """A follower stores tiny entries, one at a time."""
    two, = await sit(c, 2)
    await _check_files_are_shared(c, lambda book: _store(two, book))


@_test("A segment is not used if it could not be made durable",
       needs="segments_are_reserved", explains=("durable", "power-cut"))
async def segment_errors_are_returned(c: Cluster) -> None:
    """An entry needs a new segment, and each disk operation fails in turn."""
    await _fail_each_operation(c, has_segments=True)


@_test("A cancelled caller does not get OK before the sync",
       needs="callers_wait_for_their_batch", explains=("durable", "power-cut"))
async def cancelled_caller(c: Cluster) -> None:
    """A RequestVote reaches its deadline while another caller's slow sync is
    in progress."""
    two, = await sit(c, 2)
    await _store(two, [b"first"])
    await c.disk.set(1, sync_us=SLOW_US)
    storing = await two.send_append(1, 1, 1, [(1, b"second")])
    await c.sleep(10)
    since = len(c.frames)
    with c.hint("If the wait for another caller's batch is cancelled, return "
                "that result."):
        await two.send(Method.REQUEST_VOTE, budget_ms=20, term=2, candidate=2,
                       last_log_index=2, last_log_term=1)
        await c.sleep(SLOW_US // 2000)
        c.check(not any(fields(frame).get("granted")
                        for frame in c.frames[since:]), node=1,
                expected="no vote is granted before it is durable",
                observed="node 1 granted the vote before a sync had ended",
                violates="durable")
    await two.answer_to(storing)


async def _short_log(c: Cluster) -> tuple[dict[str, bytes], list[int]]:
    """Stores three entries. Returns the disk and the offsets of the batches,
    or no offsets unless they are in one segment of the suggested format."""
    two, = await sit(c, 2)
    book = commands("entry ", 3)
    await _store(two, book)
    image = await c.disk.image(1)
    data = image.get(_FIRST, b"")
    if _header_fault(image):
        return image, []
    offsets: list[int] = []
    at = 0
    while data.startswith(b"CWL1", at):
        offsets.append(at)
        start = at + _HEADER.size
        at = start + _HEADER.unpack_from(data, at)[-1]
        if book[-1] in data[start:at]:
            return image, offsets
    return image, []


async def _check_rejected(c: Cluster, image: dict[str, bytes],
                          offsets: list[int], field: str, hint: str) -> None:
    """Changes a field in the headers at these offsets."""
    data = bytearray(image[_FIRST])
    for at in offsets:
        data[at + _FIELD_OFFSETS[field] + 1] ^= 1
    await _replace_disk(c, f"the {field} number changes in the headers at "
                        f"{offsets} of {_FIRST}",
                        {**image, _FIRST: bytes(data)})
    for two in await sit_or_refused(c, 2):
        c.check(not await two.has(1, 3, 1), node=1, hint=hint,
                expected=f"recovery rejects a batch whose {field} number has "
                         "changed",
                observed="it recovered entry 3 from that batch")


@_test("Recovery accepts only its own batches and valid records",
       rule=_TASK + "2b")
async def foreign_batches(c: Cluster) -> None:
    """The last batch names another log, or another segment. If it has no
    checksum yet, it also gets a record that does not decode."""
    image, offsets = await _short_log(c)
    if not offsets:
        return
    for field in "log", "segment":
        await _check_rejected(c, image, offsets[-1:], field,
                              "Compare the header with the segment's number, "
                              "and with the log of the first batch.")
    _, checksum, *_ = _HEADER.unpack_from(image[_FIRST], offsets[-1])
    if checksum:
        return
    at = offsets[-1] + _HEADER.size
    await _replace_disk(
        c, f"the record at offset {at} of {_FIRST} gets an unknown kind",
        _overwritten(image, Region(_FIRST, at, at + 1), b"\xff"))
    c.check(not await sit_or_refused(c, 2), observed="it started", node=1,
            expected="node 1 exits, because a record does not decode",
            hint="Call refuse if get_record or mirror_take fails.")


def _sealed(batch: bytes) -> bytes:
    """Returns the batch with the suggested checksum, CRC-32C."""
    crc = 0xffffffff
    for byte in batch[8:]:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return batch[:4] + (crc ^ 0xffffffff).to_bytes(4, "little") + batch[8:]


@_test("A valid checksum does not replace the other tests of a batch",
       rule=_TASK + "2b")
async def sealed_foreign_batches(c: Cluster) -> None:
    """The last batch names another log or segment, or its record is invalid.
    If the store uses the suggested checksum, that checksum is correct."""
    image, offsets = await _short_log(c)
    if not offsets:
        return
    start = offsets[-1]
    *header, length = _HEADER.unpack_from(image[_FIRST], start)
    end = start + _HEADER.size + length
    batch = image[_FIRST][start:end]
    record = struct.pack("<BQQI", 3, 3, 1, 7)  # see put_record
    if batch != _sealed(batch) or batch[_HEADER.size:] != record + b"entry 3":
        return

    def flipped(at: int) -> bytes:
        return batch[:at] + bytes([batch[at] ^ 2]) + batch[at + 1:]

    without_command = _HEADER.pack(*header, len(record)) + record
    for field, data, is_foreign in (
            ("log number", flipped(_FIELD_OFFSETS["log"]), True),
            ("segment number", flipped(_FIELD_OFFSETS["segment"]), True),
            ("index", flipped(_HEADER.size + 1), False),
            ("length", without_command, False)):
        await _replace_disk(
            c, f"the last batch gets a wrong {field}, and a valid checksum",
            _overwritten(image, Region(_FIRST, start, end), _sealed(data)))
        for two in await sit_or_refused(c, 2):
            c.check(is_foreign, node=1, observed="it started",
                    expected="node 1 exits, because an intact batch has a "
                             f"record with a wrong {field}",
                    hint="Call refuse if get_record or mirror_take fails.")
            c.check(not await two.has(1, 3, 1), node=1,
                    expected=f"recovery rejects a batch with another {field}",
                    observed="it recovered entry 3 from that batch")


@_test("The checksum covers a batch's header", rule=_TASK + "4a")
async def header_is_covered(c: Cluster) -> None:
    """The same bit flips in every header, so the headers still agree with
    each other."""
    image, offsets = await _short_log(c)
    if not offsets:
        return
    for field in "log", "batch":
        await _check_rejected(c, image, offsets, field,
                              "The checksum must also cover the header's "
                              "fields after it.")


@_test("Recovery does not ignore a failed sync", rule=_TASK + "2d",
       needs="recovered_log_is_synced", explains=("durable", "power-cut"))
async def recovery_sync_fails(c: Cluster) -> None:
    """The process dies before it syncs an entry, and the first sync of the
    next process fails. If the node starts anyway, the power fails."""
    two, = await sit(c, 2)
    await _store(two, [b"first"])
    await c.sleep(1000)
    await c.disk.set(1, stay=1)
    await c.crash_at(1, "sync", 1)
    await _acknowledges(c, two, 1, b"cached")
    await c.power_cut(1)
    await c.disk.set(1, stay=0, fail_at=1)
    for two in await sit_or_refused(c, 2):
        c.may_give_up(1)
        is_acknowledged = await _acknowledges(c, two, 1, b"cached")
        two, = await sit_after_fault(c, 2)
        await _check_has(c, two, 2 if is_acknowledged else 1,
                         "Return the sync's result from await_recover.")


async def _check_names(c: Cluster, name: str, hint: str) -> None:
    expected = f"node 1 exits with a message that names {name}"
    c.check(not await sit_or_refused(c, 2), expected, "it started", node=1,
            hint=hint, violates="durable")
    _check_wording(c, name in c.last_words(1), expected, hint)


@_test("A missing or zeroed segment is named", rule=_TASK + "5b")
async def lost_segment_is_named(c: Cluster) -> None:
    """Each entry fills most of a segment. The first or the second segment is
    deleted or zeroed."""
    two, = await sit(c, 2)
    book = commands("entry ", 5, 3000)
    await _store(two, book)
    image = await c.disk.image(1)
    for name, command in zip((_FIRST, "wal.00000002"), book):
        if command not in image.get(name, b"") or book[-2] in image[name]:
            return
        rest = {other: image[other] for other in image if other != name}
        zeroed = {**image, name: bytes(len(image[name]))}
        for what, damaged in ("deleted", rest), ("zeroed", zeroed):
            await _replace_disk(c, f"{name} is {what}", damaged)
            await _check_names(c, name, "Name the file that was lost, and not "
                               "the one in which you noticed the loss.")


@_test("An empty later segment is not a new log", part="B", rule=_TASK + "10c")
async def only_an_empty_segment(c: Cluster) -> None:
    """The first segment is deleted, and the second one has no batch yet."""
    image, offsets = await _short_log(c)
    if not offsets:
        return
    image["wal.00000002"] = bytes(len(image.pop(_FIRST)))
    await _replace_disk(c, "the only segment is wal.00000002, which has no "
                        "batch", image)
    await _check_names(c, _FIRST, "A later segment proves that an earlier one "
                                  "had a batch.")
