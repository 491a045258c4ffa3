"""Lab 4, part B: when a leader takes a snapshot and cuts its log, while peers
lag. The test is in the place of four followers."""

from __future__ import annotations

import asyncio

from conclave import SNAPSHOT, Cluster, Frame, Method, test

from .seat import Seat, sit
from .send import lead_with_snapshot
from .words import COMPACT, SOON_S, padded, stopped, take_snapshot

COMMAND = 16000         # bytes
WORTH = 10 * COMMAND    # of log: more than a quarter of any ledger's state
SEDATE = {"heartbeat_ms": 500, "election_min_ms": 1000,
          "election_max_ms": 2000, "rpc_timeout_ms": 450,
          "segment_bytes": 65536, "snapshot_log_bytes": WORTH,
          "snapshot_chunk_bytes": 16384, "append_max_bytes": COMMAND,
          "append_window": 1}
TASK = "labs/4-persistence/README.md, Task 15: "
SLOW = "accepts one byte of each chunk"
FAST = "accepts whole chunks"
SILENT = "stops replying"


def count_taken(c: Cluster) -> int:
    """How many snapshots node 1 has taken."""
    return sum(act.kind == SNAPSHOT for act in c.log.acts(1))


class Lagger:
    """A follower that stores snapshots, at some pace, and no entries."""

    def __init__(self, seat: Seat) -> None:
        self.seat = seat
        self.pace = SLOW
        self.offered = 0    # the last entry of the latest snapshot it was sent
        self.has = 0        # that of the latest one that it has whole
        self.outdated = 0   # It hurries through the snapshots up to this one.

    def set_pace(self, pace: str) -> None:
        self.pace = pace
        self.seat.c.note(f"node {self.seat.id} {pace}")

    async def serve(self) -> None:
        """Answers for ever."""
        while True:
            frame = await self.seat.asked(limit_s=60)
            if self.pace == SILENT or frame.method == Method.REQUEST_VOTE:
                continue
            if frame.method == Method.INSTALL_SNAPSHOT:
                await self.take(frame)
            elif frame.msg["prev_log_index"] > self.has:
                await self.seat.reply(frame, success=False,
                                      conflict_index=self.has + 1)
            elif not frame.msg["entries"]:
                await self.seat.accept(frame)

    async def take(self, frame: Frame) -> None:
        msg, count = frame.msg, len(frame.msg["data"])
        self.offered = msg["last_included_index"]
        if self.pace == SLOW and self.offered > self.outdated:
            count = min(count, 1)
            await self.seat.c.sleep(200)
        elif msg["done"]:
            self.has = self.offered
        await self.seat.reply(frame, next_offset=msg["offset"] + count)

    async def finish(self) -> None:
        """Takes the rest of the snapshot that it is sent."""
        self.set_pace(FAST)
        await self.seat.c.until(
            lambda: self.has == self.offered, limit_s=SOON_S, rule=COMPACT,
            what=f"node {self.seat.id} receives the whole snapshot")


class Turn:
    """From one cut of node 1's log to the next. Node 3 has the snapshot, and
    is sent another one when the log is cut; node 5 is still being sent it."""

    def __init__(self, c: Cluster, two: Seat, three: Lagger,
                 five: Lagger) -> None:
        self.c, self.two, self.three, self.five = c, two, three, five
        self.base = three.offered
        self.taken = count_taken(c)
        self.grown = sum(len(one.data) for one in c.log.proposals
                         if one.index > self.base)  # bytes behind the base

    def has_waited(self) -> bool:
        """Whether node 1 has taken no snapshot in this turn."""
        return count_taken(self.c) == self.taken

    def is_cut(self) -> bool:
        return max(self.three.offered, self.five.offered) > self.base

    async def grow(self, size: int) -> None:
        """Commands, until the log has a size; node 1 has time to see that."""
        c = self.c
        with c.story.quiet():
            while self.grown < size:
                name = b"%d." % len(c.log.proposals)
                await c.log.commit(padded(name, COMMAND), among=[1])
                self.grown += COMMAND
        c.note(f"{self.grown // 1000} KB are committed after entry "
               f"{self.base}; snapshot_log_bytes is {WORTH // 1000} KB")
        await c.sleep(2 * SEDATE["heartbeat_ms"])

    async def one_more(self) -> None:
        await self.grow(self.grown + COMMAND)

    def check_waits(self, when: str) -> None:
        self.c.check(
            self.has_waited() or self.five.offered <= self.base, node=1,
            expected="node 5's snapshot transfer is not restarted while it is "
                     "making progress",
            observed=f"{when}, node 1 took a new snapshot and sent the new "
                     "snapshot instead",
            hint="Several followers can receive the snapshot at once, and "
                 "transfers can follow one another. A transfer counts as "
                 "active as long as the receiving follower keeps accepting "
                 "chunks.")

    async def check_cut(self) -> None:
        """The log grows to three times its size, and a little more."""
        if not self.is_cut():
            await self.grow(3 * WORTH + 3 * COMMAND)
        for _ in range(10):
            if self.three.offered > self.base:
                return
            await self.c.sleep(SEDATE["heartbeat_ms"])
        self.c.check(
            False, node=1, expected=f"a log of {self.grown // 1000} KB is "
                                    "compacted, so node 3, which has the "
                                    f"entries up to {self.base}, is sent a "
                                    "newer snapshot",
            observed="node 3 was sent no newer snapshot; node 1 took "
                     f"{count_taken(self.c) - self.taken} more snapshots",
            rule=TASK + "the log is compacted when it reaches three times its "
                        "normal maximum size",
            hint="When the log reaches three times its normal maximum size, "
                 "take the snapshot and compact the log without waiting for "
                 "any follower. Entries that you kept for a follower count "
                 "toward the log's size.")


# What may come when the next snapshot is due

async def gets_on(turn: Turn) -> None:
    """Node 5 takes its bytes as before."""


async def ends_late(turn: Turn) -> None:
    await turn.grow(5 * WORTH // 2)
    if not turn.has_waited():
        return
    await turn.five.finish()
    turn.five.set_pace(SLOW)
    await turn.one_more()
    turn.c.check(
        not turn.is_cut(), node=1,
        expected=f"node 5 is sent the entries after entry {turn.base}, which "
                 "is the last entry of the snapshot that it received",
        observed="those entries were compacted, and node 5 was sent the next "
                 "snapshot",
        rule=TASK + "keep the log for a follower that was sent the last "
                    "snapshot",
        hint="When a transfer has finished, the follower needs the entries "
             "that follow that snapshot.")


async def breaks_off(turn: Turn) -> None:
    turn.five.set_pace(SILENT)


async def deposed(turn: Turn) -> None:
    """Node 1 leads again when it has heard nothing more of node 2."""
    await turn.two.append(turn.c.log.proposals[-1].term + 1)
    await turn.c.sleep(2 * SEDATE["election_max_ms"])


async def asked_for(turn: Turn) -> None:
    await take_snapshot(turn.c)


async def take_turns(c: Cluster, two: Seat, three: Lagger,
                     five: Lagger) -> None:
    """Three turns, in an order that is drawn."""
    events = [gets_on, ends_late,
              c.rng.choice([breaks_off, deposed, asked_for])]
    c.rng.shuffle(events)
    waits = False       # a former snapshot has waited

    def are_level() -> bool:
        """A transfer may first finish with the snapshot that it began with."""
        three.outdated = five.outdated = max(three.offered, five.offered) - 1
        return five.offered == three.offered > three.has

    for event in events:
        await c.until(are_level,
                      what="nodes 3 and 5 are sent the latest snapshot",
                      limit_s=SOON_S, rule=COMPACT)
        await c.sleep(SEDATE["heartbeat_ms"])
        turn = Turn(c, two, three, five)
        await turn.grow(WORTH + COMMAND)
        if waits and turn.grown == WORTH + COMMAND:
            turn.check_waits("although node 1 had postponed a snapshot for "
                             "an earlier transfer")
        has_waited = turn.has_waited()
        waits = waits or has_waited
        await three.finish()
        three.set_pace(SLOW)
        if three.has > turn.base:   # an earlier cut is not forbidden
            turn, has_waited = Turn(c, two, three, five), False
        await turn.one_more()
        if has_waited:
            turn.check_waits("when node 3's transfer had finished")
        await event(turn)
        await turn.check_cut()
        five.pace = SLOW


# In the simulated world only: each chunk has to be answered in time.
@test("The next snapshot waits for the slower of two transfers, up to a limit",
      part="B", points=0, graded=False, nodes=5, peers=[2, 3, 4, 5],
      worlds=("sim",), config=SEDATE, needs="send_in_chunks",
      rule="docs/protocol.md, InstallSnapshot: the leader takes no newer "
           "snapshot while a transfer is making progress")
async def two_transfers(c: Cluster) -> None:
    """Two followers are sent a snapshot while the log grows slightly beyond
    snapshot_log_bytes. One transfer finishes. If the leader has postponed its
    next snapshot so far, the leader must keep postponing that snapshot. Next,
    one of five things happens: the other transfer continues, finishes or
    stalls, or the leader is deposed, or the leader receives SNAPSHOT. The log
    grows until it is compacted, and the scenario repeats."""
    two, three, four, five = await sit(c, 2, 3, 4, 5)
    laggers = Lagger(three), Lagger(five)
    tasks = [asyncio.ensure_future(work) for work in (
        four.follow(), *(one.serve() for one in laggers))]
    try:
        tasks.append((await lead_with_snapshot(c, (two, three)))[2])
        await take_turns(c, two, *laggers)
    finally:
        await stopped(tasks)
