"""Lab 4, part B: a snapshot sent, frame by frame: one node leads, and the test
is in its followers' place."""

from __future__ import annotations

import asyncio
from typing import Any, List, Sequence, Tuple

from conclave import Failure, Method, test

from .seat import Seat, sit, sit_again
from .words import (COMPACT, INSTALL, PATIENT, PAST_TAIL, SOON_S,
                    commands, snapshot_soon, state_of, stopped,
                    take_snapshot)

LED = commands("led", PAST_TAIL, size=10)
PIECE = len(state_of(LED)) // 3  # the last one is as long as the others
CHUNKS = {**PATIENT, "snapshot_chunk_bytes": PIECE}
FAILED = -6  # RPC_FAILED: docs/protocol.md, Frames
LATE = 30  # requests; after more it never happens


async def lead_with_snapshot(c: Any, seats: Sequence[Seat] = ()
                             ) -> Tuple[Seat, List[Any], Any]:
    """Node 1 leads, has committed commands with node 2, and has them in a
    snapshot: node 3's seat, the commands in order, who follows beside."""
    two, three = seats or await sit(c, 2, 3)
    await two.accept(await two.elect())
    following = asyncio.ensure_future(two.follow())
    made = await asyncio.gather(*(c.log.propose(1, one, SOON_S)
                                  for one in LED))
    c.check(all(one.ok for one in made),
            expected="node 2's word makes a majority",
            observed=", ".join(sorted({one.outcome for one in made})))
    await take_snapshot(c)
    return three, sorted(made, key=lambda one: one.index), following


NOT_SENT = ("await_snapshot_send is for peers whose next index is at or below "
            "store_base_index().")


async def next_chunk(c: Any, seat: Seat, wanted: int = 0,
                     hint: str = NOT_SENT) -> Any:
    """The next InstallSnapshot; AppendEntries are told that nothing is there,
    and votes are not given."""
    for _ in range(200):
        frame = await seat.asked()
        if frame.method == Method.INSTALL_SNAPSHOT:
            return frame
        if frame.method == Method.APPEND_ENTRIES:
            await seat.reply(frame, success=False, conflict_index=1)
    c.check(False, expected="InstallSnapshot for a follower whose next entry "
            f"is in the snapshot, from byte {wanted} on",
            observed="200 other requests", rule=COMPACT, hint=hint)


def check_piece(c: Any, msg: Any, led: List[Any]) -> int:
    """A piece is one of the snapshot that it names: where it ends."""
    last, start = msg["last_included_index"], msg["offset"]
    state = state_of([one.data for one in led if one.index <= last])
    end = start + len(msg["data"])
    c.check(len(msg["data"]) <= PIECE,
            expected="at most snapshot_chunk_bytes in a chunk",
            observed=f"{len(msg['data'])} bytes")
    c.check(msg["data"] == state[start:end],
            expected=f"bytes {start} to {end} of the machine's state after "
                     f"entry {last}", observed="other bytes",
            hint="A piece is of the snapshot that it names: not of the file "
                 "around the state, nor of a newer one in its place.")
    c.check(msg["done"] == (end == len(state)),
            expected="done in the piece that ends the state alone",
            observed=f"done is {msg['done']} at byte {end}")
    return end


@test("A leader sends its snapshot piece by piece, as it is asked to",
      part="B", points=2, peers=[2, 3], config=CHUNKS, rule=INSTALL,
      hint="The reply's next_offset decides where the next chunk begins.")
async def send_in_chunks(c):
    """A follower has nothing. It takes the chunks one by one, forgets what it
    had in the middle, and wants it again; once more when there is a newer
    snapshot. There is another one when it answers the last chunk. Then it goes
    on with the log behind what it has."""
    three, led, following = await lead_with_snapshot(c)
    have, forgot, last = b"", 0, 0
    try:
        for _ in range(100):
            frame = await next_chunk(
                c, three, len(have), "Node 3 says with next_offset what it "
                "wants next, be it less than before." if forgot else NOT_SENT)
            end = check_piece(c, frame.msg, led)
            if frame.msg["last_included_index"] != last:
                have, last = b"", frame.msg["last_included_index"]
            if frame.msg["offset"] == len(have):
                have += frame.msg["data"]
            done = frame.msg["done"] and len(have) == end
            if len(have) > PIECE and forgot < 2:
                have, forgot, done = b"", forgot + 1, False
                c.note("node 3 has forgotten what it had of the snapshot")
                if forgot == 2:
                    led.append(await c.log.propose(1, bytes(PIECE - 4),
                                                   SOON_S))
                    await take_snapshot(c)
            if done:
                await c.log.propose(1, b"not in it", SOON_S)
                await take_snapshot(c)
            await three.reply(frame, next_offset=len(have))
            if done:
                break
        c.check(forgot == 2 and done, expected="a whole snapshot, begun anew",
                observed=f"{len(have)} bytes, and then not the ones wanted")
        made = asyncio.ensure_future(c.log.propose(1, b"one more", SOON_S))
        for _ in range(LATE):
            frame = await three.asked()
            prev = frame.msg.get("prev_log_index", 0)
            if prev == last and frame.msg["entries"]:
                break
            if prev > last:
                await three.reply(frame, success=False,
                                  conflict_index=last + 1)
            else:
                last = max(last, await three.accept(frame))
        else:
            c.check(False, expected=f"entries behind {last}, the last one "
                    "that node 3 has", observed=f"{LATE} other requests",
                    hint="*match_index is the last entry of the snapshot that "
                         "was sent. There may be a newer one by now.")
        await three.accept(frame)
        await made
    finally:
        following.cancel()


async def deposed_while_reading(c: Any, two: Seat, three: Seat) -> None:
    """No chunk leaves in the term of node 1's successor."""
    await c.disk.set(1, op_us=20_000)
    frame = await next_chunk(c, three)
    later = frame.msg["term"] + 100
    await three.reply(frame, next_offset=frame.msg["offset"]
                      + len(frame.msg["data"]))
    await c.sleep(10)
    await two.append(later)
    for _ in range(LATE):
        frame = await three.asked()
        if frame.msg["term"] >= later:
            break
    c.check(frame.msg["term"] != later
            or frame.method != Method.INSTALL_SNAPSHOT,
            expected=f"no chunk in term {later}, which node 2 leads",
            observed="node 1 sent one", node=1,
            rule="labs/4-persistence/README.md, Task 14: stop when you lead "
                 "no longer",
            hint="A read of the disk is an await_: send in the term for which "
                 "the transfer was begun, if you still lead it.")


async def answer_in_a_later_term(c: Any, three: Seat, next_offset: int
                                 ) -> None:
    """Node 3 does so to a chunk. Next it must hear of a campaign."""
    frame = await next_chunk(c, three)
    later = frame.msg["term"] + 100
    await three.asked_on.reply(frame, term=later, next_offset=next_offset)
    c.note(f"node 3 answers in term {later}, with next_offset {next_offset}")
    for _ in range(LATE):
        frame = await three.asked()
        if frame.msg["term"] > later:
            return
        c.check(frame.method != Method.INSTALL_SNAPSHOT,
                expected="no more of the snapshot from a leader that was "
                         f"told of term {later}",
                observed=f"another piece, in term {frame.msg['term']}")
    c.check(False, expected=f"a campaign in a term above {later}",
            observed=f"{LATE} requests of earlier terms")


@test("A higher term in the answer to a snapshot deposes the leader", part="B",
      points=1, peers=[2, 3], config=CHUNKS,
      rule="Raft paper, Figure 2, Rules for Servers, All Servers 2",
      hint="election_saw_term(answer.term), as after every other call.",
      about="steps-down")
async def deposed_by_chunk(c):
    """A follower that is sent a snapshot is in a later term, and says so,
    with any offset. Node 1 must campaign in a term above that: it leads no
    more. At last another leader's heartbeat comes while it reads a chunk."""
    two, three = await sit(c, 2, 3)
    _, _, following = await lead_with_snapshot(c, (two, three))
    try:
        for next_offset in (0, CHUNKS["snapshot_chunk_bytes"], 2**64 - 1):
            await answer_in_a_later_term(c, three, next_offset)
        await deposed_while_reading(c, two, three)
    finally:
        following.cancel()


@test("A transfer that broke off is begun anew", part="B", points=1,
      peers=[2, 3], config=CHUNKS, rule=INSTALL,
      hint="Whatever a failed call leaves behind, the next transfer begins "
           "with what the follower wants: offset 0 if nobody knows better.")
async def transfer_broken_off(c):
    """The follower's stream breaks in the middle of a transfer, and the
    follower has lost what it had: it must get every byte from the first."""
    three, _, following = await lead_with_snapshot(c)
    try:
        for _ in range(2):
            frame = await next_chunk(c, three)
            await three.reply(frame, next_offset=len(frame.msg["data"])
                              + frame.msg["offset"])
        await next_chunk(c, three)
        three.asked_on.reset()
        c.note("the stream from node 1 to node 3 breaks")
        three.asked_on = await three.peer.accept(1, SOON_S)
        have = b""
        for _ in range(100):
            frame = await next_chunk(c, three)
            if frame.msg["offset"] == len(have):
                have += frame.msg["data"]
                if frame.msg["done"]:
                    break
            await three.reply(frame, next_offset=len(have))
        c.check(frame.msg["done"] and have, expected="all of the snapshot",
                observed=f"{len(have)} bytes and no end: the last request was "
                         f"for offset {frame.msg['offset']}")
    finally:
        following.cancel()


async def check_pause(c: Any, three: Seat, answer: str) -> None:
    """For half a second node 3 answers so that the transfer gets no further.
    """
    clock = asyncio.get_event_loop().time
    end, count, most = clock() + 0.5, 0, 3 * 500 // CHUNKS["heartbeat_ms"]
    c.note(f"node 3 answers each chunk with {answer}")
    while clock() < end and count <= most:
        frame = await next_chunk(c, three, hint="Only a next_offset at the "
                                 "state's end or beyond ends a transfer.")
        count += 1
        if answer == "an error":
            await three.asked_on.reply(frame, outcome=FAILED, text="no room")
        else:
            await three.reply(frame, next_offset=max(
                0, frame.msg["offset"] - (answer == "a lower offset")))
    c.check(count <= most, expected=f"at most {most} pieces in 0.5 s, at a "
            f"heartbeat interval of {CHUNKS['heartbeat_ms']} ms",
            observed=f"more, when each is answered with {answer}")


@test("A follower that takes no piece is not pressed", part="B", points=1,
      peers=[2, 3], rule=INSTALL, config=CHUNKS,
      hint="An answer that takes a transfer no further is no reason to hurry: "
           "wait for about a heartbeat interval before the next piece.")
async def patient_sender(c):
    """A follower wants a piece again and again, or earlier bytes, or answers
    with errors: at the first piece, and at the last."""
    three, led, following = await lead_with_snapshot(c)
    try:
        await check_pause(c, three, "its own offset")
        for answer in "its own offset", "a lower offset", "an error":
            frame = await whole_snapshot(c, three, led)
            await three.reply(frame, next_offset=frame.msg["offset"])
            await check_pause(c, three, answer)
    finally:
        following.cancel()


async def whole_snapshot(c: Any, three: Seat, led: List[Any]) -> Any:
    """Node 3 is sent each piece of a snapshot: the last one, which is not
    answered."""
    for _ in range(LATE):
        frame = await next_chunk(c, three)
        end = check_piece(c, frame.msg, led)
        if frame.msg["done"]:
            return frame
        await three.reply(frame, next_offset=end)
    c.check(False, expected="all of a snapshot",
            observed=f"{LATE} pieces, no end")


async def follow_to_its_end(two: Seat) -> None:
    """Says yes to a node that may end itself."""
    try:
        await two.follow()
    except Failure:
        pass


async def send_after_fault(c: Any, n: int, led: List[Any]) -> bool:
    """Node 1 starts and leads; it takes a snapshot and sends one, and the n-th
    operation of its disk fails: whether there were so many."""
    two, three = await sit_again(c, 2, 3)
    await two.accept(await two.elect())
    following = asyncio.ensure_future(follow_to_its_end(two))
    try:
        led.append(await c.log.propose(1, b"before fault %d" % n, SOON_S))
        frame = await next_chunk(c, three)
        c.may_give_up(1)
        before = (await c.disk.counts(1)).operations
        await c.disk.set(1, error_at=(n, 1))
        reply = await snapshot_soon(c, 0)
        c.note(f"node 1: SNAPSHOT -> {reply!r}")
        taken = (await c.disk.counts(1)).operations - before
        try:
            await three.reply(frame, next_offset=0)
            await whole_snapshot(c, three, led)
        except Failure:
            if c.alive(1) or not c.last_words(1):
                raise
        await c.disk.set(1, error_at=(0, 0))
        return n <= taken + 1
    finally:
        await stopped([following])


# In the simulated world only: a machine's disk does not fail on demand.
@test("A chunk is of the snapshot that it names, whatever becomes of the file",
      part="B", points=1, peers=[2, 3], config=CHUNKS, worlds=("sim",),
      rule=INSTALL, needs="send_in_chunks",
      hint="Which snapshot would a read of the file give now: after the "
           "rename, after a step that has failed? A node that cannot know "
           "ends with a sentence.")
async def sends_what_it_names(c):
    """A follower takes a byte of each chunk, while the leader takes the next
    snapshot on a slow disk. Then the n-th operation of the leader's disk
    fails, for every n of a snapshot and the first chunks after it."""
    three, led, following = await lead_with_snapshot(c)
    try:
        led.append(await c.log.propose(1, b"one more", SOON_S))
        frame = await next_chunk(c, three)
        await c.disk.set(1, sync_us=10_000, op_us=5000)
        taking = asyncio.ensure_future(take_snapshot(c))
        while not taking.done():
            await three.reply(
                frame, next_offset=min(frame.msg["offset"] + 1, PIECE))
            frame = await next_chunk(c, three)
            check_piece(c, frame.msg, led)
        await taking
        await c.disk.set(1, sync_us=0, op_us=0)
    finally:
        await stopped([following])
    for n in range(1, 2 * LATE):
        if not await send_after_fault(c, n, led):
            break
    return f"{n} faults"
