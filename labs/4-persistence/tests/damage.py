"""Lab 4, part A: a disk that tears, flips, fills up and fails.

The grader does not know how a submission writes its log. It looks at what is
durable before and after one command: where that has changed is the command's
record, in any format.
"""

from __future__ import annotations

import asyncio
import re
from typing import Any, Dict, Iterator, List, Sequence, Tuple

from conclave import Region, Speed, changed, start_crashing, test

from .seat import sit, sit_again, sit_or_refused
from .words import (ALONE, CALM, DAMAGE, DISK, DURABLE, FULL, SOON_S,
                    TAIL, back, check_known, commands, has_all, leads,
                    write)

TIGHT = {**ALONE, "segment_bytes": 4096}
SYNCED = ("Data is durable only after await_disk_sync has returned OK. "
          "await_store_sync must not return until await_disk_sync has "
          "returned OK.")
_FULL_SPEED = ("labs/4-persistence/README.md, Part A: a node that does not "
               "exit continues at full speed when there is free space")


def largest(regions: List[Region]) -> Region:
    """Where most has changed."""
    return max(regions, key=lambda one: one.end - one.start)


def record_among(c: Any, regions: List[Region], command: bytes) -> Region:
    """The region with a command's record. A store may also have prepared its
    next file, which need not consist of zeros."""
    fitting = [region for region in regions if len(command)
               <= region.end - region.start < c.config["segment_bytes"] - 8]
    return largest(fitting or regions)


def some_of(c: Any, offsets: Sequence[int]) -> List[int]:
    """All offsets, or a sample if a format pads its data: each one costs a
    restart."""
    if len(offsets) <= 128:
        return list(offsets)
    return [*offsets[:64], *sorted(c.rng.sample(offsets[64:-16], 48)),
            *offsets[-16:]]


async def record_of(c: Any, command: bytes) -> Region:
    """Where one command's record stands."""
    before = await c.disk.image(1)
    await write(c, [command])
    regions = changed(before, await c.disk.image(1))
    c.check(regions, expected=f"committing {command!r} changes the durable "
                              "contents of the disk",
            observed="the synced contents of the disk are unchanged",
            rule=DURABLE, hint=SYNCED, subject=("disk", 1))
    return record_among(c, regions, command)


def places(c: Any, region: Region, every: int) -> List[int]:
    """Offsets in a region: every second one, say, the first of them drawn; in
    the real world, where each takes a real start, three that are drawn."""
    if c.proxy.name == "sim":
        return some_of(c, range(region.start + c.rng.randrange(every),
                                region.end, every))
    return sorted(c.rng.sample(range(region.start, region.end),
                               min(3, region.end - region.start)))


# In the simulated world only: a real disk does not tear where it is told.
@test("Recovery ignores a write that was torn at any byte", part="A",
      points=2, nodes=1, config=ALONE, worlds=("sim",), rule=TAIL,
      needs="serves", about="durable", safety=True, fault="crash")
async def torn_writes(c):
    """For every k, the node crashes during a sync that leaves only the first k
    bytes of the write on disk. The node must commit commands before and after
    each crash."""
    await leads(c)
    record = await record_of(c, b"measured")
    lengths = some_of(c, range(record.end - record.start + 2))
    for k in lengths:
        await c.disk.set(1, torn_at=k)
        await c.crash_at(1, "sync", 1)
        await c.log.propose(1, b"torn%04d" % k, SOON_S)
        c.check(await c.ended(1), expected="committing a command requires a "
                                           "sync",
                observed=f"command {k} was committed without a sync",
                rule=DURABLE, hint=SYNCED)
        with c.hint("The last record may have any contents, such as an "
                    "impossible length or a wrong checksum. Drop such a "
                    "record, and continue the log after the last complete "
                    "record."):
            await back(c)
        check_known(c)
    return f"{len(lengths)} torn writes"


@test("A torn record at the end of the log is dropped, and the log "
      "continues", part="A",
      points=2, nodes=2, peers=[2], config=CALM, rule=TAIL,
      explains="restarts")
async def torn_tail(c):
    """A follower's last entry is uncommitted, and only the first bytes of its
    record are on disk. The node restarts, stores another entry at the same
    index, and restarts again. If your store can tell that the torn entry had
    been synced, the store may report damage and refuse to start."""
    two, before, regions = await with_entries(c, ENTRIES)
    region = regions[-1]
    after = await c.disk.image(1)
    old = before.get(region.name, b"").ljust(len(after[region.name]), b"\0")
    for cut in places(c, region, 2):
        await c.disk.restore(1, {**after, region.name:
                                 after[region.name][:cut] + old[cut:]})
        c.note(f"the last record, {region}, is torn: its bytes from {cut} on "
               "are missing")
        seats = await sit_or_refused(c, 2)
        if not seats:
            continue
        two = seats[0]
        await check_kept(c, two, ENTRIES)
        await two.give(3, 2, 1, [(3, b"instead")], commit=2)
        two, = await sit_again(c, 2)
        msg = await two.append(3, 3, 3, commit=3)
        c.check(msg["success"], expected="the log has the entry that replaced "
                                         "the torn one",
                observed="the entry is missing",
                hint="The next batch must go directly after the last whole one, "
                     "and what remains of the torn batch must never be read "
                     "as a record.",
                violates="durable")
        await check_applied(c, [b"one", b"two", b"instead"])
        await c.power_cut(1)


ENTRIES = [b"one", b"two", b"three"]


class _Rewritten(Region):
    """A record of a store that changes bytes it wrote earlier. Its checksums
    may cover more than one record, up to a whole file."""


def _overwrites(before: Dict[str, bytes], regions: List[Region]) -> bool:
    return any(start < len(before.get(name, b"").rstrip(b"\0"))
               for name, start, _ in regions)


async def with_entries(c: Any, book: List[bytes]
                       ) -> Tuple[Any, dict, List[Region]]:
    """Gives a follower entries one by one, of which all but the last are
    committed, and cuts its power: the disk before the last one, and where each
    stands; first, if it is still there, what the node's start has written."""
    two, = await sit(c, 2)
    images, regions = [await c.disk.image(1)], []
    rewrites = False
    for last, data in enumerate(book):
        await two.give(1, last, min(last, 1), [(1, data)], commit=last)
        images.append(await c.disk.image(1))
        found = changed(*images[-2:])
        c.check(found, expected="acknowledging an entry changes the durable "
                                "contents of the disk",
                observed="the disk is unchanged", subject=("disk", 1))
        record = record_among(c, found, data)
        # A record that came with a whole new file ends before the next one.
        regions = [region._replace(end=record.start)
                   if region.name == record.name
                   and region.start < record.start < region.end else region
                   for region in regions] + [record]
        # The first entry also changes the term, which may have its own file.
        rewrites |= last > 0 and _overwrites(images[-2], found)
    await c.power_cut(1)
    image = await c.disk.image(1)
    first = [one for one in changed({}, images[0])
             if image.get(one.name, b"")[one.start:one.end]
             == images[0][one.name][one.start:one.end]]
    kind = _Rewritten if rewrites else Region
    return two, images[-2], [kind(*region) for region in first[:1] + regions]


async def check_kept(c: Any, two: Any,
                     book: List[bytes] = [b"one", b"two", b"three"]) -> None:
    """All entries but the last are there; that one whole, or not at all."""
    last = len(book) - 1
    msg = await two.append(2, last, 1, commit=last)
    c.check(msg["success"], expected="node 1 starts only if its log has "
            f"entries 1 to {last}, which were acknowledged and are not part of "
            "the last write",
            observed="it started, and some of these entries are missing",
            rule=TAIL, violates="durable")
    await check_applied(c, book[:-1])


async def check_applied(c: Any, book: List[bytes]) -> None:
    """The node comes to have applied these commands, and no others."""
    book = [one[:64] for one in book]

    def held() -> List[bytes]:
        return [act.head for act in c.log.applied(1) if act.size]

    await c.until(lambda: len(held()) >= len(book), limit_s=SOON_S,
                  what=f"{len(book)} commands are applied")
    c.check(held() == book, expected=f"applied: {book}",
            observed=f"applied: {held()}")


def check_refusal(c: Any, regions: List[Region], damaged: int) -> None:
    """The node's error message names the damaged file and an offset. If the
    store only appends, the offset is after the previous record, and before
    the end of the damaged one."""
    sentence, region = c.last_words(1), regions[damaged]
    numbers = [int(one, 16 if "x" in one else 10) for one in re.findall(
        r"0x[0-9a-fA-F]+|\d+", sentence.replace(region.name, ""))]
    offset = "an offset"
    if not isinstance(region, _Rewritten):
        least = max((one.end for one in regions[:damaged]
                     if one.name == region.name), default=0)
        numbers = [number for number in numbers
                   if min(least, region.start) <= number < region.end]
        offset = f"the record's offset, {region.start}"
    _check_wording(c, region.name in sentence and bool(numbers),
                   f"an error message that names the file {region.name} and "
                   f"{offset}",
                   "The operator needs to find the damage. For example: "
                   "node_fatal(\"log file %s is damaged at offset %llu\", ...).")


def _check_wording(c: Any, is_right: bool, expected: str, hint: str) -> None:
    """Checks node 1's last message. Wording never costs points, so a check
    that has points only prints a note."""
    observed = f"'{c.last_words(1)}'"
    if not c.spec.graded:
        c.check(is_right, expected, observed, node=1, hint=hint)
    elif not is_right and not c.proxy.advice:
        c.proxy.advice.append(f"expected {expected}, but it printed {observed}. "
                              "This costs no points")


@test("A flipped bit in the first or a middle record is detected", part="A",
      points=2, nodes=2, peers=[2], config={**CALM, "segment_bytes": 4096},
      rule=DAMAGE, needs="serves", safety=True, fault="disk",
      explains="damage-noticed")
async def flip_in_the_middle(c):
    """A follower has nine entries, in about two files. The test damages the
    follower's disk in several ways, one at a time. (1) A bit flips in the
    first data that the follower wrote. (2) A bit flips at the start or end of
    the record for entry 6 (which may start a file) or entry 7. (3) A whole
    file is lost. (4) Two records are damaged. The node must not start without
    the entries that it acknowledged. Only the last write may be missing,
    because a store that rewrites everything each time cannot detect the loss
    of its last write."""
    book = commands("entry", 9, size=700)
    _, _, regions = await with_entries(c, book)
    image = await c.disk.image(1)
    for damaged in (0, len(regions) - 4, len(regions) - 3):
        region = regions[damaged]
        if region.end > len(image.get(region.name, b"")):
            continue    # the store has moved that record, or lost it
        c.check(damaged == 0 or region.end - region.start > 8,
                expected="a command's record takes more than 8 bytes on disk",
                observed=f"only {region} changed")
        front = min(region.end - 1, region.start + 60)
        # Only its checksum protects the first header: no other precedes it.
        every = 1 if damaged == 0 else 4
        for at in (*places(c, region._replace(end=front), every),
                   region.end - 1):
            await c.disk.restore(1, image)
            await c.disk.flip(1, region.name, at, c.rng.randrange(8))
            seats = await sit_or_refused(c, 2)
            if not seats:
                continue
            with c.hint("A bad record that is followed by a good one, in any "
                        "file, is damage and not a torn tail. Refuse to start."):
                await check_kept(c, seats[0], book)
            await c.power_cut(1)
    for lost, what in more_lost(image, regions):
        await c.disk.restore(1, lost)
        c.note(what)
        for seat in await sit_or_refused(c, 2):
            with c.hint("Refuse to start if a file is missing, or if any "
                        "complete record follows a damaged one."):
                await check_kept(c, seat, book)
            await c.power_cut(1)


def more_lost(image: Dict[str, bytes], regions: List[Region]
              ) -> Iterator[Tuple[Dict[str, bytes], str]]:
    """Disks on which a file with entries is gone, but not the last one; or two
    records are damaged that stand one behind the other."""
    for name in sorted({one.name for one in regions[1:-1]}
                       - {regions[-1].name}):
        yield ({other: data for other, data in image.items() if other != name},
               f"node 1's file {name} is deleted")
    one, other = regions[-3:-1]
    if one.name == other.name and \
            max(one.end, other.end) <= len(image.get(one.name, b"")):
        data = bytearray(image[one.name])
        for end in (one.end, other.end):
            data[end - 1] ^= 1
        yield ({**image, one.name: bytes(data)},
               f"one bit flips in {one}, and another in {other}")


@test("A last record with a flipped bit is never accepted as an "
      "entry", part="A",
      points=2, nodes=2, peers=[2], config=CALM, rule=DAMAGE, safety=True,
      fault="disk")
async def flip_at_the_end(c):
    """A follower's last entry is stored but uncommitted, and is then damaged.
    This damage can look like a torn tail, so the node may drop the entry or
    refuse to start. The node must not accept the damaged entry."""
    _, _, regions = await with_entries(c, ENTRIES)
    region = regions[-1]
    image = await c.disk.image(1)
    cases = [[(at, c.rng.randrange(8))] for at in places(c, region, 2)]
    at = image[region.name].find(ENTRIES[-1], region.start, region.end)
    if at >= 0:
        cases.append([(at, 7), (at + 1, 0)])  # neighbors in two bytes
    for flips in cases:
        await c.disk.restore(1, image)
        for at, bit in flips:
            await c.disk.flip(1, region.name, at, bit)
        seats = await sit_or_refused(c, 2)
        if not seats:
            continue
        await check_kept(c, seats[0], ENTRIES)
        # If entry 3 is there all the same, it must be what was sent.
        msg = await seats[0].append(2, 3, 1, commit=3)
        if msg["success"]:
            with c.hint("The checksum must cover every byte of a record, "
                        "including the record's header."):
                await check_applied(c, [b"one", b"two", b"three"])
        await c.power_cut(1)


# In the simulated world only: a machine's disk does not fill up on demand.
@test("A full disk loses no acknowledged entry", part="A", points=2, nodes=1,
      config={**TIGHT, "min_room_mb": 1}, worlds=("sim",), needs="serves",
      rule=FULL, safety=True, fault="disk")
async def full_disk(c):
    """Clients send commands without waiting for replies, and some commands are
    larger than a log file. The free space on the disk is zero, less than the
    size of one log file, or a little more. The test then repeats these cases,
    and frees space while the node is waiting for it. Each case fails a write
    in one round, and a sync in the other. After each restart, every
    acknowledged command must be present. A store that has reserved space may
    accept more commands. A node that continues must be as fast as before."""
    await leads(c)
    await c.disk.set(1, sync_us=2000)
    speed = Speed(c, "a command",
                  lambda turn: c.log.propose(1, b"timed %d" % turn, SOON_S))
    await speed.measure()
    for time, room in enumerate((0, 3000, 6000, 12000) * 2):
        await c.disk.set(1, room=room, full_at_sync=(time + time // 4) % 2)
        c.may_give_up(1)
        waiting = []
        for one in range(24):
            waiting.append(asyncio.ensure_future(c.log.propose(
                1, b"%d %d" % (time, one) + bytes(c.rng.choice([200, 5000])),
                SOON_S)))
            await asyncio.sleep(0.004 * c.rng.random())
        if await c.ended(1, 1.0):  # else it waits for room
            with c.aside():
                c.check(c.last_words(1),
                        expected="a node that exits because its disk is full "
                                 "prints an error message",
                        observed="the node exited without an error message")
        elif time > 3:
            await c.disk.set(1, full=1 << 30)
            await asyncio.gather(*waiting)
            with c.aside():
                await speed.check(_FULL_SPEED)
        await c.power_cut(1)
        await asyncio.gather(*waiting)
        await c.disk.set(1, full=1 << 30)
        with c.hint("A write that returns DISK_FULL has written nothing, and "
                    "a sync that returns it has lost its writes. Either exit "
                    "with an error message, or write those records again, in "
                    "order, when there is free space."):
            await back(c)
        await write(c, [f"after {time}".encode()])


# In the simulated world only: a machine's disk does not fail on demand.
@test("A failed sync is never treated as successful",
      part="A", points=2, nodes=1,
      config=TIGHT, worlds=("sim",), rule=DISK, needs="serves", safety=True,
      fault="disk")
async def failed_sync(c):
    """The n-th sync fails, for n from 1 to 12. After a power failure, every
    command that was acknowledged before or after the failed sync must be
    present."""
    await leads(c)
    for n in range(1, 13):
        await c.disk.set(1, fail_at=n)
        c.may_give_up(1)
        for number in range(14):
            pair = await asyncio.gather(*(
                c.log.propose(1, b"%d.%d%c" % (n, number, one), SOON_S)
                for one in b"xy"))
            if any(one.outcome == "GONE" for one in pair):
                break
        if not c.alive(1):
            with c.aside():
                c.check(c.last_words(1), expected="a node that exits prints "
                                                  "an error message",
                        observed="the node exited without an error message")
        await c.power_cut(1)
        await c.disk.set(1, fail_at=0)
        with c.hint("When a sync fails, the data that it covered is lost. The "
                    "next sync succeeds, but does not bring that data back. "
                    "Either exit, or write the data again."):
            await back(c)


# In the simulated world only: it counts writes and syncs.
@test("Recovery survives a crash at each of its writes and syncs",
      part="A", points=2,
      nodes=1, config=TIGHT, worlds=("sim",), needs="serves", rule=TAIL,
      fault="crash", explains="restarts")
async def crash_in_recovery(c):
    """The log spans several files and ends in a torn record. A crash point is
    a write, the start of a sync or the end of a sync. The test crashes the
    node at each crash point in turn, from the node's start until it becomes
    the leader."""
    await leads(c)
    await write(c, commands("kept", 40, size=250))
    tried = 0
    for point in ("write", "sync", "synced"):
        await c.disk.set(1, torn_at=30)
        await c.crash_at(1, "sync", 1)
        await c.log.propose(1, f"torn {point}".encode(), SOON_S)
        c.check(await c.ended(1), expected="committing a command requires a "
                                           "sync",
                observed="the command was committed without a sync",
                rule=DURABLE,
                hint=SYNCED)
        for n in range(1, 1000):    # a start may write the whole log anew
            await c.disk.set(1, torn_at=c.rng.randrange(60))
            if not await start_crashing(c, 1, point, n):
                break
            tried += 1
        await has_all(c, [1])
        await write(c, [f"after {point}".encode()])
    c.check(tried >= 3, expected="a node writes and syncs a term, a vote and "
                                 "a no-op between starting and becoming the "
                                 "leader",
            observed=f"the test found only {tried} "
            "crash points")
    return f"{tried} crash points"
