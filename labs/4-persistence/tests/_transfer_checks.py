"""Lab 4: step checks for the steps that transfer snapshots."""

from __future__ import annotations

import asyncio
import functools

from conclave import Cluster, Method, terms, test

from .faults import said
from .lagging import COMMAND, SEDATE, TASK, WORTH, Lagger, Turn
from .leader import Leader, Transfer
from .overlap import Event, entries_beyond, overlap, repeat_chunk
from .seat import Seat, sit, sit_again
from .send import CHUNKS, LATE, check_piece, lead_with_snapshot, next_chunk
from .steps import STEP_MS, STEPS, begin
from .terms import REQUESTS
from .words import (CALM, DURABLE, HELD, INSTALL, PATIENT, SLOW_US, SOON_S,
                    commands, fields, has_book, state_of, stopped,
                    take_snapshot)

_test = functools.partial(test, part="B", points=0, graded=False, peers=[2, 3],
                          config=CALM, rule=INSTALL)
_BOOK = commands("entry ", 40)
_STATE = state_of(_BOOK)


@_test("Every role follows the term of a chunk", nodes=5, peers=[2, 3, 4, 5],
       logs={1: [1]}, config={**CALM, **terms.SPEC["config"]},
       rule=terms.SPEC["rule"])
async def chunk_terms(c: Cluster) -> None:
    """A follower, a candidate and a leader each receive a chunk at the wrong
    offset, with a lower, an equal and a higher term."""
    await terms.check_every_role(
        c, [one for one in REQUESTS if one.accepted == {"next_offset": 0}], [])


@_test("The term in a reply to a chunk is durable", rule=DURABLE,
       explains=("durable", "term-durable"))
async def chunk_term_is_durable(c: Cluster) -> None:
    """Syncs are slow, and candidates raise the term while a chunk waits. The
    power fails right after the reply."""
    two, three = await sit(c, 2, 3)

    async def campaign(term: int, count: int) -> None:
        for later in range(term + 1, term + 1 + count):
            await c.sleep(SLOW_US // 2000)
            await three.send(Method.REQUEST_VOTE, term=later, candidate=3,
                             last_log_index=0, last_log_term=0)

    for term, count in (10, 0), (20, 1), (30, 12):
        await c.disk.set(1, sync_us=SLOW_US)
        candidates = asyncio.ensure_future(campaign(term, count))
        reply = await two.install(term, 40, 1, _STATE[50:100], 50, False)
        await stopped([candidates])
        await c.disk.set(1, sync_us=0)
        two, three = await sit_again(c, 2, 3)
        kept = (await three.append(1))["term"]
        c.check(kept >= reply["term"],
                observed=f"term {kept} after the restart",
                expected=f"node 1 remembers term {reply['term']} from its "
                         "reply",
                hint="Copy the term into the reply first, and then sync.")


async def _repeat_after_timeouts(c: Cluster, two: Seat, term: int) -> None:
    """A new leader repeats its chunk just within the shortest election
    timeout, so even a reset at the request's deadline is too late."""
    since = len(c.frames)
    await c.disk.set(1, sync_us=400_000)
    for _ in range(10):
        await two.send(Method.INSTALL_SNAPSHOT, term=term, leader=2,
                       budget_ms=PATIENT["rpc_timeout_ms"], offset=50,
                       last_included_index=40, last_included_term=2,
                       data=_STATE[50:100])
        await c.sleep(PATIENT["rpc_timeout_ms"] + PATIENT["heartbeat_ms"])
        await c.disk.set(1, sync_us=0)
    c.check(all(frame.method != Method.REQUEST_VOTE
                for frame in c.frames[since:]), node=1,
            expected=f"node 1 stays a follower while it syncs term {term}",
            observed="it started an election",
            hint="Call election_heard_leader before any await_.")


@_test("A chunk resets the election timer before it waits for the disk",
       config=PATIENT, about="silence")
async def chunks_reset_the_timer(c: Cluster) -> None:
    """A new leader sends only chunks, and syncing its term takes longer than
    an election timeout."""
    lead = Leader(c)
    await lead.sit()
    await lead.two.append(50)
    lead.term = 51
    await c.disk.set(1, sync_us=700_000)
    await repeat_chunk(lead, lead.transfer(40, _STATE, 2),
                       "a new term is synced")
    for term in range(52, 58):
        await _repeat_after_timeouts(c, lead.two, term)


async def _expect(c: Cluster, seat: Seat, term: int, last: int, start: int,
                  wanted: int, why: str, size: int = 50) -> None:
    reply = await seat.install(term, last, 1, _STATE[start:start + size],
                               start,
                               False)
    c.check(reply["next_offset"] == wanted, node=1,
            expected=f"next_offset {wanted}, because {why}",
            observed=f"next_offset {reply['next_offset']}")


@_test("A follower stores only the chunk that it needs next")
async def chunks_in_order(c: Cluster) -> None:
    """Chunks arrive early, twice, empty, from an old leader, and two at
    once."""
    two, three = await sit(c, 2, 3)
    await two.append(5)
    await three.install(4, 40, 1, _STATE[:50], 0, False)
    await c.disk.set(1, through=1)  # shows what is not durable yet
    files = (await c.disk.image(1)).values()
    c.check(all(_STATE[:50] not in data for data in files), node=1,
            expected="a chunk with an old term is not stored",
            observed="a file holds its bytes")
    await c.disk.set(1, through=0)
    expect = functools.partial(_expect, c, two, 5, 40)
    await expect(50, 0, "the first chunk is missing")
    await expect(0, 50, "the chunk is the first one")
    await expect(50, 100, "the chunk is the next one")
    await expect(50, 100, "the chunk is a duplicate")
    await expect(150, 100, "the chunk leaves a gap")
    await expect(100, 100, "the chunk is empty", size=0)
    await three.install(4, 40, 1, _STATE[100:150], 100, False)
    await expect(300, 100, "a chunk with an old term changes nothing")
    await c.disk.set(1, op_us=5000)
    c.note("node 2 sends bytes 100 to 150 twice at once")
    for call in [await two.send(
            Method.INSTALL_SNAPSHOT, term=5, leader=2, last_included_index=40,
            last_included_term=1, offset=100, done=False, data=_STATE[100:150])
            for _ in range(2)]:
        await two.outcome_of(call)
    with c.hint("Hold the snapshot lock while you compare, write and count."):
        await expect(300, 150, "two copies of a chunk count once")
    await c.disk.set(1, through=1)
    data = (await c.disk.image(1)).get("snapshot.received", b"")
    c.check(_STATE[100:150] not in data or _STATE[:150] in data,
            expected="snapshot.received holds the three chunks in order",
            observed="it holds the third chunk, but not after the other two",
            hint="Empty the file only at offset 0, and write each chunk at "
                 "SNAPSHOT_HEADER_BYTES plus its offset.")
    if data.startswith(_STATE[:150]):  # a format without a header must work
        with c.hint("snapshot.received starts with the state. Leave "
                    "SNAPSHOT_HEADER_BYTES free for the header."):
            await two.install(5, 40, 1, _STATE[150:], 150)
            await has_book(c, 1, _BOOK, "the snapshot's commands")


@_test("A chunk that waited while its term ended is not counted")
async def chunk_waits_too_long(c: Cluster) -> None:
    """A chunk waits for a snapshot on a slow disk, and a new leader
    appears."""
    two, three = await sit(c, 2, 3)
    await two.give(5, 0, 0, [(1, _BOOK[0])], commit=1)
    await has_book(c, 1, _BOOK[:1], "the first command")
    await c.disk.set(1, op_us=SLOW_US)
    taking = asyncio.ensure_future(take_snapshot(c))
    await c.sleep(20)
    call = await two.send(
        Method.INSTALL_SNAPSHOT, term=5, leader=2, last_included_index=40,
        last_included_term=1, offset=0, done=False, data=_STATE[:50])
    await c.sleep(20)
    await three.append(6)
    since = len(c.frames)
    await asyncio.gather(taking, two.outcome_of(call))
    c.check(all(fields(frame).get("term") != 5
                for frame in c.frames[since:]), node=1,
            expected="the reply to the chunk has the current term, 6",
            observed="it has term 5, after another reply with term 6",
            hint="Read the reply's term after the wait for the lock.")
    with c.hint("Compare the terms again after you get the lock."):
        await _expect(c, three, 6, 40, 300, 0,
                      "the only chunk so far came from a deposed leader")


@_test("Chunks of different transfers are not mixed")
async def transfers_differ(c: Cluster) -> None:
    """Chunks belong to newer and older snapshots of several leaders."""
    two, _ = await sit(c, 2, 3)
    expect = functools.partial(_expect, c, two)
    far = (1 << 32) + 9
    await expect(5, 40, 0, 50, "the chunk is the first one")
    for term, last, why in ((5, far, "a newer snapshot"),
                            (6, far, "a new leader"),
                            (7, 30, "a new leader's older snapshot")):
        await expect(term, last, 50, 0, f"{why} starts a new transfer")
        await expect(term, last, 0, 50, f"{why} starts a new transfer")
        await expect(term, 20, 0, 0, "this leader has moved on to a newer "
                                     "snapshot")
        await expect(term, last, 50, 100, "a delayed chunk does not end the "
                                          "current transfer")


async def _during_each_step(c: Cluster, event: Event) -> None:
    lead = await begin(c)
    for step in range(STEPS):
        if not await overlap(lead, event, STEP_MS * step + 1, False):
            return


@_test("Entries that arrive during an installation are kept")
async def entries_during_install(c: Cluster) -> None:
    """Entries beyond the snapshot arrive during each disk operation in
    turn."""
    await _during_each_step(c, entries_beyond)


@_test("An installation succeeds although the applier overtakes it")
async def install_is_overtaken(c: Cluster) -> None:
    """Committed entries beyond the snapshot arrive during each disk operation
    in turn."""
    async def overtake(lead: Leader, it: Transfer) -> None:
        await lead.append(it.last + 2, commit=it.last + 1)

    await _during_each_step(c, overtake)
    errors = [one.n for one in c.frames
              if one.type == "REPLY" and one.frm == 1
              and (one.msg or {}).get("outcome")]
    c.check(not errors, expected="no error reply, because the disk works",
            observed=f"errors in frames {errors}",
            hint="CANCELLED from the restore is a success.")


@_test("A failed transfer leaves no partial file",
       rule="labs/4-persistence/README.md, Task 13f")
async def failed_transfer_is_removed(c: Cluster) -> None:
    """The first disk operation for a middle chunk fails, and in another
    transfer the first one for the last chunk."""
    for term, end in (5, 100), (6, len(_STATE)):
        two, _ = await sit_again(c, 2, 3)
        await two.install(term, 40, 1, _STATE[:50], 0, False)
        await c.sleep(500)
        c.may_give_up(1)
        await c.disk.set(1, error_at=(1, 1))
        reply = await said(c, two, Method.INSTALL_SNAPSHOT, term=term,
                           leader=2, last_included_index=40,
                           last_included_term=1, offset=50,
                           data=_STATE[50:end], done=end == len(_STATE))
        await c.sleep(500)
        await c.disk.set(1, error_at=(0, 0), through=1)
        await c.disk.set(1, through=0)
        if reply or not c.alive(1):
            continue
        for name, data in (await c.disk.image(1)).items():
            c.check(_STATE[:50] not in data, node=1,
                    expected="no partial file after the handler has failed",
                    observed=f"{name} still holds the first chunk",
                    hint="After any error, remove RECEIVED_FILE and start "
                         "again at offset 0.")


@_test("A leader sends the chunks that the follower asks for", config=CHUNKS)
async def one_snapshot_is_sent(c: Cluster) -> None:
    """The follower starts over once, and then accepts the whole snapshot. Its
    last reply is beyond the end of the state."""
    three, led, following = await lead_with_snapshot(c)
    try:
        await c.sleep(2 * CHUNKS["heartbeat_ms"])
        wanted, has_restarted = 0, False
        for _ in range(LATE):
            frame = await next_chunk(c, three, wanted)
            end = check_piece(c, frame.msg, led)
            if frame.msg["offset"] == wanted:
                if frame.msg["done"] and has_restarted:
                    break
                has_restarted |= frame.msg["done"]
                wanted = 0 if frame.msg["done"] else end
            await three.reply(frame, next_offset=wanted)
        else:
            c.check(False, expected=f"the chunk at offset {wanted}",
                    observed=f"the chunk at offset {frame.msg['offset']}",
                    hint="Continue at the reply's next_offset.")
        last = frame.msg["last_included_index"]
        await three.reply(frame, next_offset=HELD)
        with c.hint("If next_offset is at or beyond the state's size, store "
                    "the snapshot's index in *match_index and return OK."):
            frame = await three.asked()
            c.check(frame.method == Method.APPEND_ENTRIES,
                    expected=f"AppendEntries, because node 3 has entry {last}",
                    observed="another request")
    finally:
        following.cancel()


@_test("A snapshot waits for transfers in progress, up to a limit", nodes=5,
       peers=[2, 3, 4, 5], config=SEDATE,
       rule=TASK + "postpone the next snapshot while a transfer is making "
                   "progress")
async def snapshot_is_postponed(c: Cluster) -> None:
    """Two followers slowly receive a snapshot while the log grows. One of them
    finishes, and the log grows to more than three times its normal size."""
    two, *seats = await sit(c, 2, 3, 4, 5)
    three, five = Lagger(seats[0]), Lagger(seats[2])
    tasks = [asyncio.ensure_future(work)
             for work in (seats[1].follow(), three.serve(), five.serve())]
    try:
        tasks.append((await lead_with_snapshot(c, (two, seats[0])))[2])
        await c.until(lambda: five.offered == three.offered > 0,
                      limit_s=SOON_S,
                      what="nodes 3 and 5 are sent the snapshot")
        await c.sleep(3 * SEDATE["heartbeat_ms"])
        turn = Turn(c, two, three, five)
        await turn.grow(WORTH + COMMAND)
        turn.check_waits("when the log exceeded snapshot_log_bytes")
        await three.finish()
        await turn.one_more()
        turn.check_waits("when node 3's transfer had finished")
        await turn.check_cut()
    finally:
        await stopped(tasks)
