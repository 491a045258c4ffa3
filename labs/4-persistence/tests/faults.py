"""Lab 4, parts A and B: votes and snapshots on a disk that fails or is full,
and a vote whose file goes."""

from __future__ import annotations

import asyncio
from typing import Any, Dict, List, Optional

from conclave import (BUDGET_MS, RESTORE, SNAPSHOT, Cluster, Failure, Method,
                      check_stalled_disk, test)
from conclave_lab_2_election._recovery import reply_or_exit

from .install import matches
from .seat import Seat, sit, sit_again
from .snapshot import _lose_snapshot
from .words import (ALONE, CALM, COMPACT, DISK, DURABLE, HELD, KEPT,
                    SLOW_US, SOON_S, _violating, back, beginning, commands,
                    has_all, latest_life, leads, leads_again, nothing_left,
                    snapshot_soon, state_of, states_kept, take_snapshot, write)

FILES = {**CALM, "segment_bytes": 4096}
ROOM = 1 << 30
MANY = 600    # more than fit into what a log has put aside
ROUNDS = 80   # whether it shows is up to the disk


async def sit_after_fault(c: Any, *seats: int) -> List[Seat]:
    """Node 1, which may have ended itself, starts on a disk without faults;
    the seats are taken anew."""
    if not c.alive(1):
        with c.aside():
            c.check(c.last_words(1), expected="a node that exits prints an "
                                              "error message",
                    observed="the node exited without an error "
                             "message", rule=DISK)
    await c.power_cut(1)
    await c.disk.set(1, fail_at=0, full=ROOM)
    with _violating(c, "restarts"):
        await c.start(1)
        return await sit(c, *seats)


async def said(c: Any, seat: Seat, method: int, **fields: Any
               ) -> Optional[Dict[str, Any]]:
    """What a node with a bad disk answers; None: an error, its end, or nothing,
    while it waits for a better disk."""
    if not c.alive(1):
        return None
    try:
        msg = await seat.outcome_of(await seat.send(method, **fields))
    except Failure:
        return None
    return msg if msg["outcome"] == 0 else None


async def grants(c: Any, seat: Seat, term: int) -> bool:
    """Whether it grants a vote."""
    msg = await said(c, seat, Method.REQUEST_VOTE, term=term,
                     candidate=seat.id, last_log_index=1, last_log_term=1)
    return bool(msg and msg["granted"])


async def _grants_together(c: Cluster, seat: Seat, term: int) -> List[bool]:
    """Sends three copies of a RequestVote at once. At most one operation of the
    disk fails, so each copy must get a reply."""
    c.note(f"node {seat.id} sends three copies of a RequestVote for term {term}")
    replies = await asyncio.gather(*(
        reply_or_exit(c, seat, Method.REQUEST_VOTE, term=term, candidate=seat.id,
                      last_log_index=1, last_log_term=1)
        for _ in range(3)), return_exceptions=True)
    with c.aside():
        for reply in replies:
            if isinstance(reply, BaseException):
                raise reply
    return [isinstance(reply, dict) and bool(reply.get("granted"))
            for reply in replies]


async def fill_up(c: Any, seat: Seat, term: int) -> int:
    """Votes of one term after the other, until the disk does not take one; a
    store that writes votes in one place takes all. Then there is room again.
    The last term."""
    await c.disk.set(1, room=0)
    last = term + MANY
    while term < last and await grants(c, seat, term):
        term += 1
    if c.alive(1):
        await c.disk.set(1, full=ROOM)
    return term


async def die_alone(c: Any, seat: Seat, term: int) -> List[Seat]:
    """Node 1's process dies when it syncs a vote, and starts: it finds in the
    disk's cache what is no more durable than before."""
    await c.disk.set(1, stay=1)
    await c.crash_at(1, "sync", 1)
    await grants(c, seat, term)
    await c.power_cut(1)    # if it lives
    await c.disk.set(1, stay=0)
    await c.start(1)
    return await sit(c, 2, 3)


async def _first_vote_fails(c: Any, two: Seat) -> List[Seat]:
    """A sync fails for a new node, whose store may have no file yet."""
    c.may_give_up(1)
    await c.disk.set(1, fail_at=1)
    msg = await said(c, two, Method.REQUEST_VOTE, term=1, candidate=2)
    two, three = await sit_after_fault(c, 2, 3)
    if msg and msg["granted"]:
        c.check(not (await three.ask_vote(1))["granted"], observed="granted",
                expected="the vote is refused, because node 1 voted for node "
                         "2 in term 1",
                hint="Write no batch if its segment could not be made.")
    return [two, three]


async def _vote_after_failed_file(c: Cluster, two: Seat, term: int) -> None:
    """One sync fails while entries need new files. Only a RequestVote must get
    a reply, because lab 3 may keep retrying a store that has stopped."""
    for sync in range(1, 7):
        term += 2
        c.may_give_up(1)
        await c.disk.set(1, fail_at=sync)
        c.note(f"node 2 sends four large entries, and requests a vote in term {term + 1}")
        for prev in range(1, 5):
            if c.alive(1):
                await two.send_append(term, prev, term if prev > 1 else 1,
                                      [(term, bytes(3000))])
            await c.sleep(100)
        await reply_or_exit(c, two, Method.REQUEST_VOTE, term=term + 1, candidate=2,
                            last_log_index=5, last_log_term=term)
        two, = await sit_after_fault(c, 2)


async def _append_during_sync(c: Cluster, two: Seat, prev: int,
                              book: list[bytes]) -> int:
    """Sends one request per entry, all during the slow sync of the first.
    Returns the highest acknowledged index."""
    async def send(position: int) -> int:
        index = prev + position + 1
        await c.sleep(position * SLOW_US // 5000)
        msg = await said(c, two, Method.APPEND_ENTRIES, term=1, leader=2,
                         prev_log_index=index - 1, prev_log_term=1,
                         leader_commit=0, entries=[(1, book[position])])
        return index if msg and msg["success"] and msg["match_index"] == index else prev

    c.note(f"node 2 sends entry {prev + 1}, and {len(book) - 1} more during its sync")
    return max(await asyncio.gather(*map(send, range(len(book)))))


async def _second_batch_fails(c: Cluster) -> None:
    """A store may write and sync several times per batch, so the fault moves along."""
    faults = [*({"fail_at": sync} for sync in range(2, 5)),
              *({"error_at": (operation, 1)} for operation in range(3, 7))]
    book = commands("entry ", 1 + 3 * len(faults))
    two, = await sit(c, 2)
    await two.give(1, 0, 0, [(1, book[0])])
    for prev, fault in zip(range(1, len(book), 3), faults):
        await c.sleep(500)
        c.may_give_up(1)
        await c.disk.set(1, sync_us=SLOW_US, **fault)
        acknowledged = await _append_during_sync(c, two, prev, book[prev:prev + 3])
        await c.disk.set(1, sync_us=1000, error_at=(0, 0))
        two, = await sit_after_fault(c, 2)
        c.check(await two.has(1, acknowledged, 1), node=1, violates="durable",
                expected=f"node 1 has entry {acknowledged}, which it acknowledged",
                observed="the entry is missing after a restart",
                hint="A caller that has waited for one batch may have to write the "
                     "next. Return the result of that batch too.")
        for last in range(prev, prev + 3):
            await two.give(1, last, 1, [(1, book[last])])


# In the simulated world only: a machine's disk does not fail on demand.
@test("A vote or an entry that could not be made durable is not acknowledged",
      part="A", points=2,
      peers=[2, 3], config=FILES, worlds=("sim",), rule=DISK,
      clusters=[{}, {"ids": (1, 2), "peers": (2,)}],
      about=("term-kept", "durable"), safety=True)
async def vote_on_bad_disk(c):
    """A candidate requests a vote from node 1 during a fault, and then asks
    again. The fault is one of these: a write or a sync fails or finds the
    disk full, or node 1's process crashes. A node that still runs must reply.
    If it grants the vote, it must remember that vote after a restart.
    Finally, a request follows the failed sync of a new file. In a cluster of two,
    entries arrive during a sync that succeeds, and a later write or sync fails."""
    if len(c.ids) == 2:
        return await _second_batch_fails(c)
    two, three = await sit(c, 2, 3)
    two, three = await _first_vote_fails(c, two)
    await two.give(1, 0, 0, [(1, b"kept")])  # so that no file can go
    term = 10
    for fault in ("a sync fails", "the next one fails", "a write fails",
                  "full at a write", "full at a sync", "full, then an error",
                  "node 1 dies"):
        term += 1
        c.may_give_up(1)
        if fault in ("full at a write", "full at a sync"):
            await c.disk.set(1, full_at_sync=fault == "full at a sync")
            term = await fill_up(c, two, term)
        elif fault == "node 1 dies":
            two, three = await die_alone(c, two, term)
        elif fault == "full, then an error":
            await c.disk.set(1, full_at_sync=0)
            term = await fill_up(c, two, term)
            await c.disk.set(1, error_at=(1, 1))
        elif fault == "a write fails":
            await c.sleep(100)
            await c.disk.set(1, error_at=(1, 1), op_us=3000)
        else:
            await c.sleep(100)
            await c.disk.set(1, fail_at=1 if fault == "a sync fails" else 2,
                             op_us=3000)
        asked = await _grants_together(c, two, term)
        asked += await _grants_together(c, two, term)
        c.note(f"disk fault ({fault}): the vote is granted {sum(asked)} times")
        await c.disk.set(1, error_at=(0, 0), op_us=0)
        two, three = await sit_after_fault(c, 2, 3)
        msg = await three.ask_vote(term, 1, 1)
        c.check(not (any(asked) and msg["granted"]),
                expected="the vote is refused, because node 1 voted for node "
                         f"2 in term {term}",
                observed="granted",
                hint="Data that you read at startup may not be durable yet. "
                     "Sync it before you rely on it."
                     if fault == "node 1 dies" else
                     "A failed sync loses the batch, and a later successful "
                     "sync does not bring it back. Write it again, or never "
                     "acknowledge it. After a full disk, the node must exit, "
                     "or continue when there is space.")
    with c.aside():
        await _vote_after_failed_file(c, two, term)


# In the simulated world only: a machine's disk does not fail on demand.
@test("A new file is not used if its sync failed", part="A", points=1, nodes=1,
      config={**ALONE, "segment_bytes": 4096}, worlds=("sim",), rule=DISK,
      needs="serves",
      about="power-cut", safety=True)
async def file_on_bad_disk(c):
    """Between 1 and 4 commands arrive, and each command needs a new file.
    Meanwhile, the n-th sync fails (the test tries n from 1 to 12). Then the
    power fails."""
    await leads(c)
    for n in range(1, 13):
        for count in range(1, 5):
            await c.disk.set(1, fail_at=n)
            c.may_give_up(1)
            for one in range(count):
                made = await c.log.propose(1, b"%d %d %d" % (n, count, one)
                                           + bytes(3000), SOON_S)
                if made.outcome == "GONE":
                    break
            await c.power_cut(1)
            await c.disk.set(1, fail_at=0)
            with c.hint("If the sync of a new file fails, its contents are "
                        "lost, so create the file again."):
                await back(c)


@test("A vote survives the removal of the file that it was written to",
      part="B", points=1,
      peers=[2, 3], config=FILES, rule=DURABLE,
      clusters=[{}, {"ids": (0, 1, 3), "peers": (0, 3)}], needs="serves",
      about="vote-kept", safety=True)
async def vote_outlives_its_file(c):
    """The node votes, stores entries in several files, takes a snapshot that
    covers those entries, and stores more entries, so that old files are
    removed. Then the node crashes. The vote is for node 2, or for node 0."""
    leader, three = await sit(c, *c.spec.peers)
    msg = await leader.ask_vote(5)
    c.check(msg["granted"], expected="the vote is granted", observed="refused")
    data = [(5, one) for one in commands("entry", 60, size=250)]
    data[40] = (5, bytes(FILES["segment_bytes"]))   # it begins a file
    await leader.give(5, 0, 0, data[:40], commit=40)
    await c.until(lambda: any(act.index == 40 for act in c.log.acts(1)),
                  what="entry 40 is applied", limit_s=SOON_S)
    await take_snapshot(c)
    for last in range(40, 60):
        await leader.give(5, last, 5, data[last:last + 1], commit=last)
    leader, three = await sit_again(c, *c.spec.peers)
    msg = await three.ask_vote(5, 60, 5)
    with c.aside():
        with c.hint("The term of the log's base must outlive the file in "
                    "which it "
                    "was first recorded."):
            await matches(c, leader, 5, 40, 5, True,
                          "that entry is the last one in the snapshot")
    with c.aside(unless=msg["granted"]):
        c.check(not msg["granted"] and msg["term"] == 5,
                expected="the vote is refused in term 5, because node 1 voted "
                         f"for node {leader.id}",
                observed=f"{'granted' if msg['granted'] else 'refused'}, in "
                         f"term {msg['term']}",
                hint="A snapshot does not contain the current term or the "
                     "vote. Before you remove the last file that holds the "
                     "term and the vote, write both again, together with the "
                     "term of the log's base.")


async def sends(c: Any, seat: Seat, last: int, start: int, end: int) -> int:
    """A piece of a snapshot: what the node wants next; -1: it says nothing."""
    data = state_of(commands("held", last))
    msg = await said(c, seat, Method.INSTALL_SNAPSHOT, term=3, leader=seat.id,
                     last_included_index=last, last_included_term=2,
                     offset=start, done=end == len(data),
                     data=data[start:end])
    return msg["next_offset"] if msg else -1


# In the simulated world only: a machine's disk does not fail on demand.
@test("A snapshot that could not be made durable is not acknowledged",
      part="B", points=1,
      nodes=2, peers=[2], config=CALM, worlds=("sim",), rule=COMPACT,
      safety=True)
async def install_on_bad_disk(c):
    """The n-th sync after the last chunk fails, for n from 1 to 6, and the
    leader sends that chunk three times. If the follower acknowledges the whole
    snapshot, the follower must still have the snapshot after a crash. Finally,
    the node crashes when it has received half a snapshot. Its disk keeps all
    writes, even unsynced ones, and the restarted node must remove the partial
    file. Its next sync never ends."""
    two, = await sit(c, 2)
    for n in range(1, 7):
        last = 10 * n
        end = len(state_of(commands("held", last)))
        c.may_give_up(1)
        await sends(c, two, last, 0, 50)
        await c.disk.set(1, fail_at=n)
        told = [await sends(c, two, last, 50, end) for _ in range(3)]
        c.note(f"sync {n} fails; the last chunk of a snapshot up to entry "
               f"{last} is sent three times, and the replies have next_offset "
               f"{told}")
        two, = await sit_after_fault(c, 2)
        if max(told) >= end:
            with c.hint("If an installation fails, discard the whole transfer, "
                        "and reply to the next chunk with next_offset 0."):
                await matches(c, two, 3, last, 2, True,
                              "node 1 acknowledged the snapshot that ends with "
                              "this entry", COMPACT)
    await two.install_all(3, 70, 2, state_of(commands("held", 70)), 500)
    mark = beginning(commands("held", 2))
    most = await states_kept(c, mark)
    await c.disk.set(1, through=1)
    await sends(c, two, 80, 0, 50)
    two, = await sit_again(c, 2)
    await nothing_left(c, mark, most)
    await c.disk.set(1, through=0)
    await _install_on_stalled_disk(c, two, 70)


async def _install_on_stalled_disk(c: Any, two: Seat, base: int) -> None:
    """One snapshot ends with an entry that is only in memory, one after it."""
    data = state_of(commands("held", base + 1))

    async def send() -> None:
        await two.send_append(3, base, 2, [(2, b"held%d" % (base + 1))])
        for last in base + 1, base + 2:
            await c.sleep(10)
            await two.send(Method.INSTALL_SNAPSHOT, budget_ms=BUDGET_MS, term=3,
                           leader=2, last_included_index=last, offset=0,
                           last_included_term=2, done=True,
                           data=state_of(commands("held", last)))

    await check_stalled_disk(
        c, send, lambda reply: reply.get("next_offset", 0) >= len(data),
        "node 1 acknowledges no snapshot", violates="durable")


async def no_snapshot(c: Any, **fault: int) -> None:
    """A command, and SNAPSHOT on a disk with a fault that prevents it."""
    await write(c, [f"before {fault}".encode()])
    await c.sleep(100)
    before = await c.disk.files(1)
    await c.disk.set(1, **fault)
    reply = await snapshot_soon(c, 0)
    left = [name for name, size in (await c.disk.files(1)).items()
            if size > 0 and name not in before]
    with c.aside(unless=reply == b"OK"):
        c.check(not c.alive(1) or reply != b"OK" and not left,
                expected="SNAPSHOT returns an error and leaves no new file",
                observed=f"SNAPSHOT returned {reply!r} and left "
                         f"{', '.join(left) or 'no new file'}",
                hint="If any step of a snapshot fails, remove the partial "
                     "file."
                     if left and reply != b"OK" else None)


SHORT = 10    # commands of which the log is not yet too long, and then is


# In the simulated world only: a machine's disk is not full on demand.
@test("A snapshot that fails on a full disk is retried when there is space",
      part="B", points=1, nodes=1, worlds=("sim",), rule=COMPACT, needs="serves",
      config={**ALONE, "segment_bytes": 65536, "snapshot_log_bytes": 4096})
async def snapshot_without_room(c):
    """The test sends SNAPSHOT twice: the first time a sync fails, and the
    second time the disk is full. Then the log grows too long, and for a while
    the disk has space for the log but not for a snapshot. Some operations
    also fail with an error. Once space is freed, a snapshot must be taken
    within seconds. Finally, the snapshot file is deleted, and the node must
    not start without the entries that the snapshot covered."""
    await leads(c)
    first = commands("first", SHORT, 300)
    await write(c, first)
    for fault in {"fail_at": 1, "through": 1}, {"room": 1000}:
        c.may_give_up(1)
        await no_snapshot(c, **fault)
        if "fail_at" in fault or not c.alive(1):
            await c.power_cut(1)
            await c.disk.set(1, fail_at=0, through=0, full=ROOM)
            await back(c)
    await c.disk.set(1, room=3000, op_us=100)
    c.may_give_up(1)    # a log that takes more room than that
    for command in commands("more", SHORT // 2, 300):
        await propose_soon(c, command, 0)
    since = (await c.disk.counts(1)).writes
    # Stop early: thousands of unsynced names make the simulated disk very slow.
    for _ in range(100):
        await c.sleep(10)
        count = (await c.disk.counts(1)).writes - since
        if count > MANY or not c.alive(1):
            break
    has_ended = not c.alive(1)
    c.check(count <= MANY, expected=f"at most {MANY} writes in a second in which "
            "nothing is proposed", observed=str(count),
            hint="After a failed snapshot, wait before the next attempt.")
    if not has_ended:
        await c.disk.set(1, error_at=(1, 3))
        await c.sleep(22_000)
        has_ended = not c.alive(1)
    await c.disk.set(1, full=ROOM, op_us=0, error_at=(0, 0))
    if has_ended:  # perhaps before its log was long
        await back(c)
        await write(c, commands("again", SHORT // 2, 300))
    await c.until(lambda: any(act.kind in (SNAPSHOT, RESTORE)
                              for act in latest_life(c, 1)),
                  what="a snapshot is taken once the disk has free space",
                  limit_s=SOON_S / 2)
    await _lose_snapshot(c, first)


@test("A delayed chunk does not disturb the current transfer",
      part="B", points=1,
      peers=[2, 3], config=CALM, rule="docs/protocol.md, InstallSnapshot")
async def overtaken_pieces(c):
    """The follower receives a snapshot of entries that it has not synced yet,
    and crashes. The follower then receives a snapshot of entries that are in
    its log. Finally, it receives a snapshot whose last index needs more than
    32 bits. That snapshot has two chunks, and a chunk of an older snapshot
    arrives between them. The log then continues from that index."""
    two, _ = await sit(c, 2, 3)
    held, far = commands("held", 9), (1 << 32) + 9
    await c.disk.set(1, sync_us=SLOW_US)
    await two.send_append(5, 0, 0, [(5, one) for one in held[:4]])
    msg = await two.install(5, 4, 5, state_of(held[:4])[:50], 0, False)
    await c.disk.set(1, sync_us=0)
    two, _ = await sit_again(c, 2, 3)
    c.check(msg["next_offset"] != HELD or await two.has(5, 4, 5), rule=DURABLE,
            expected="the log has entries 1 to 4, because node 1 replied "
                     "that it needs no snapshot of those entries",
            observed="some of these entries are "
            "missing", violates="durable")
    await two.give(5, 0, 0, [(5, one) for one in held[:4]])
    data, old = state_of(held), state_of(held[:8])
    for last, part, offset, wanted in (
            (4, old[:50], 0, HELD), (far, data[:50], 0, 50), (8, old[:50], 0, 0),
            (far, data[50:], 50, len(data))):
        msg = await two.install(5, last, 5, part, offset, part == data[50:])
        c.check(msg["next_offset"] == wanted,
                expected=f"next_offset {wanted}", observed=str(msg["next_offset"]),
                hint="For each chunk, check whether you need that snapshot at "
                     "all, and whether it is older than the current transfer."
                     if last < far else
                     "A transfer's index needs 64 bits, and a chunk of an "
                     "older snapshot must not end the transfer.")
    for _ in range(2):
        await matches(c, two, 5, far, 5, True,
                      "that entry is the last one in the snapshot")
        two, _ = await sit_again(c, 2, 3)
    await _continue_far(c, two, far)


async def _continue_far(c: Any, two: Any, far: int) -> None:
    """The log's records, a truncation and the node's own snapshot all have
    indexes and terms of more than 32 bits."""
    with c.hint("Store every index and term with 64 bits."):
        await two.give(far, far, 5, [(far, b"old")] * 3)
        await two.give(far + 1, far + 2, far, [(far + 1, b"new")] * 2)
        for takes_snapshot in True, False:
            two, _ = await sit_again(c, 2, 3)
            await matches(c, two, far + 1, far + 4, far + 1, True,
                          "node 1 acknowledged it before the crash")
            if takes_snapshot:
                await two.give(far + 1, far + 4, far + 1, commit=far + 3)
                await c.until(lambda: c.log.reached(1) == far + 3,
                              what=f"node 1 applies entry {far + 3}")
                await c.cmd(1, "SNAPSHOT")


async def propose_soon(c: Any, data: bytes, wait_s: float) -> None:
    """PROPOSE a little later, to a node that may be dead by then."""
    await asyncio.sleep(wait_s)
    if c.alive(1):
        await c.log.propose(1, data, SOON_S)


async def crash_among(c: Any, *tasks: Any) -> None:
    """Does these things; somewhere in them node 1 dies, or it is killed when
    they are done; it comes back, and as far as it has promised. What it has
    applied is on record, for has_all at the test's end."""
    await asyncio.gather(*tasks)
    await c.power_cut(1)
    await leads_again(c)
    if c.log.reached(1) <= max([0, *(one.index for one in c.log.proposals)]):
        await has_all(c, [1])


# In the simulated world only: it counts writes and syncs.
@test("A crash while log files are created and removed loses nothing",
      part="B", points=1, nodes=1,
      config={**ALONE, "segment_bytes": 4096}, worlds=("sim",), rule=KEPT,
      needs="serves", safety=True)
async def crash_among_files(c):
    """Commands of about a kilobyte arrive together with SNAPSHOT, so that
    files are created, filled and removed at the same time. The node crashes
    many times, each time at a random point: a write, the start of a sync or
    the end of a sync. After each crash, the disk keeps a random part of the
    unsynced data."""
    await leads(c)
    for number in range(ROUNDS * 7 // 4):
        await c.disk.set(1, torn=1, sync_us=2000)
        await c.crash_at(1, c.rng.choice(["write", "sync", "synced"]),
                         c.rng.randrange(1, 16))
        await crash_among(
            c, snapshot_soon(c, 0.001 * c.rng.randrange(30)),
            *(propose_soon(c, b"%d.%d" % (number, one)
                           + bytes(c.rng.randrange(500, 2000)),
                           0.001 * c.rng.randrange(30)) for one in range(6)))
    await has_all(c, [1])


async def syncs(c: Any) -> int:
    return (await c.disk.counts(1)).syncs


async def propose_at_sync(c: Any, data: bytes, number: int,
                          snapshot: Any = None) -> None:
    """PROPOSE as soon as the disk has begun so many syncs, or the snapshot, which
    may take fewer than the first one, is there."""
    while c.alive(1) and not (snapshot and snapshot.done()) and \
            await syncs(c) < number:
        await asyncio.sleep(0.0005)
    if c.alive(1):
        await c.log.propose(1, data, SOON_S)


async def _crash_during_removals(c: Any) -> None:
    """A command starts a new file while the old ones are being removed. The
    node crashes at each sync in turn, and every removal is kept. Syncs take no
    time, so the number of old files alone decides which steps overlap."""
    for count in range(2, 6):
        for sync in range(1, 11):
            *book, last = commands(f"{count}.{sync}.", count + 1, 3000)
            await write(c, book)
            await c.disk.set(1, torn=0, sync_us=0, op_us=4000, names=255)
            await take_snapshot(c)
            await c.crash_at(1, "sync", sync)
            await propose_soon(c, last, 0.002)
            has_crashed = not c.alive(1)
            await c.disk.set(1, op_us=0)
            await crash_among(c)
            if not has_crashed:
                break


# In the simulated world only: it counts writes and syncs.
@test("A crash during compaction loses nothing while commands continue",
      part="B", points=1,
      nodes=1, config={**ALONE, "segment_bytes": 4096}, worlds=("sim",),
      rule=KEPT, needs="serves", safety=True)
async def crash_at_the_cut(c):
    """A snapshot covers the whole log, which spans several files. In some
    rounds, a command that needs a new file arrives during the last sync of the
    snapshot. In the other rounds, a command that needs no new file arrives one
    sync earlier. The node crashes three syncs later, and its disk keeps a
    random part of the unsynced data. In the last rounds, the command arrives
    just after the snapshot, and the node crashes at each sync in turn."""
    await leads(c)
    await write(c, [b"first"])
    await c.sleep(40)
    before = await syncs(c)
    await take_snapshot(c)
    taken = await syncs(c) - before
    for number in range(ROUNDS):
        await write(c, [b"%d %d" % (number, one) + bytes(3000)
                        for one in range(2)])
        await c.sleep(40)  # no sync is under way any more
        await c.disk.set(1, torn=1, sync_us=2000)
        late, size = (taken - 1, 10) if number % 2 else (taken, 3000)
        await c.crash_at(1, "sync", late + 3)
        begun = await syncs(c)
        snapshot = asyncio.ensure_future(snapshot_soon(c, 0))
        await crash_among(
            c, snapshot, propose_at_sync(c, b"%d" % number + bytes(size),
                                         begun + late, snapshot))
    await _crash_during_removals(c)
    await has_all(c, [1])
