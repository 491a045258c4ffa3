"""Lab 4, part B: another request comes while a follower waits for a step of
its snapshot."""

from __future__ import annotations

import asyncio
import copy
from typing import Awaitable, Callable

from conclave import Cluster, Method, test

from .leader import ENTRY_TERM, Leader, Transfer
from .steps import LAST_MS, STEP_MS, STEPS, begin, next_state
from .words import CALM, INSTALL, PATIENT, stopped

AT_ONCE = ("labs/4-persistence/README.md, Task 13: other requests run during "
           "any wait of an installation")


# What may come while a snapshot is installed

async def a_candidate(lead: Leader, it: Transfer) -> None:
    lead.term += 1
    await lead.ask(lead.three, Method.REQUEST_VOTE, "RequestVote", candidate=3,
                   term=lead.term, last_log_index=lead.top,
                   last_log_term=ENTRY_TERM)


async def candidates(lead: Leader, it: Transfer) -> None:
    async def later(steps: int) -> None:
        await lead.c.sleep(steps * STEP_MS)
        await a_candidate(lead, it)

    await asyncio.gather(*map(later, range(0, 12, 2)))


async def commit_short(lead: Leader, it: Transfer) -> None:
    await lead.append(it.last - 1, commit=it.last - 1)


async def entries_beyond(lead: Leader, it: Transfer) -> None:
    await lead.append(it.last + 2, commit=it.last - 2)


async def commit_beyond(lead: Leader, it: Transfer) -> None:
    await lead.append(it.last + 2, commit=it.last + lead.c.rng.randrange(2))


async def a_copy(lead: Leader, it: Transfer) -> None:
    await lead.chunk(copy.copy(it))


async def a_newer_one(lead: Leader, it: Transfer) -> None:
    lead.term += 1
    await lead.finish(
        lead.transfer(it.last + 2, next_state(lead), 2, lead.three))


async def its_own(lead: Leader, it: Transfer) -> None:
    await lead.snapshot()


Event = Callable[[Leader, Transfer], Awaitable[None]]


async def overlap(lead: Leader, event: Event, after_ms: int, crashes: bool
                  ) -> bool:
    """A new leader's snapshot is installed on a slow disk, and an event comes
    after a while: whether that was before the transfer's end."""
    c = lead.c
    await lead.go_on()
    await c.disk.set(1, sync_us=1000 * STEP_MS, op_us=1000 * STEP_MS)
    lead.term += 1
    it = lead.transfer(lead.top + 4, next_state(lead), 2)
    transfer = asyncio.ensure_future(lead.finish(it))
    await asyncio.wait([transfer], timeout=after_ms / 1000)
    beside = [] if transfer.done() else [
        asyncio.ensure_future(event(lead, it))]
    try:
        await transfer
        if not crashes:
            await asyncio.gather(*beside)
    finally:
        await stopped(beside)
    lead.term += 1      # node 2 leads again
    if crashes:
        await lead.restart()
    else:
        await c.disk.set(1, sync_us=0, op_us=0)
        await lead.check_log(INSTALL + ", rule 6: the entries after the "
                                       "snapshot's last entry are kept")
    return bool(beside)


async def _deposed_while_waiting(lead: Leader) -> None:
    """A chunk waits for node 1's own snapshot, and meanwhile its term ends.
    The next leader's transfer must complete."""
    c = lead.c
    await lead.go_on()
    await c.disk.set(1, sync_us=50_000)
    taking = asyncio.ensure_future(lead.snapshot())
    await c.sleep(10)
    waiting = asyncio.ensure_future(
        lead.chunk(lead.transfer(lead.top + 1, next_state(lead), 2)))
    await c.sleep(10)
    lead.term += 1
    await asyncio.gather(taking, waiting, lead.three.append(lead.term))
    await c.disk.set(1, sync_us=0)
    with c.hint("Check what a chunk of a deposed leader leaves behind."):
        await lead.finish(lead.transfer(lead.top + 1, next_state(lead), 2,
                                        lead.three))


# In the simulated world only: it needs a disk whose every step is slow.
@test("Replies stay correct when requests arrive during an installation",
      part="B", points=1, peers=[2, 3], config={**CALM, "apply_ms": 3},
      worlds=("sim",), rule=AT_ONCE, needs="install_in_chunks", safety=True)
async def any_step_overlaps(c: Cluster) -> str:
    """The follower installs a snapshot many times. Each time, another request
    arrives during a different disk operation of the installation. That request
    is one of these: RequestVote, entries that end before or after the
    snapshot, a higher commit index, a duplicate chunk, the next leader's
    snapshot, or SNAPSHOT. The follower then either keeps running, or loses
    power right after its reply to the last chunk. Finally, a chunk's leader is
    deposed while the follower takes a snapshot."""
    lead = await begin(c)
    tried = 0
    for event, crashes, stride in (
            (a_candidate, True, 2), (candidates, True, 3),
            (entries_beyond, True, 1), (entries_beyond, False, 3),
            (commit_beyond, False, 2), (commit_short, False, 3),
            (a_copy, True, 3), (a_newer_one, False, 3), (its_own, False, 3)):
        for step in range(c.rng.randrange(stride), STEPS, stride):
            tried += 1
            if c.now_ms() > LAST_MS or not await overlap(
                    lead, event, STEP_MS * step + STEP_MS // 2, crashes):
                break
        await lead.go_on()
        await lead.restart()
    with c.aside():
        await _deposed_while_waiting(lead)
    return f"{tried} interleavings"


async def repeat_chunk(lead: Leader, it: Transfer, why: str) -> None:
    """For three election timeouts a chunk comes every heartbeat interval, of
    which the leader waits for none. Node 1 must not stand for election."""
    c, seen = lead.c, len(lead.c.frames)
    c.note(f"node 2 sends the same chunk every {PATIENT['heartbeat_ms']} ms, "
           f"while {why}")
    part = it.state[it.offset:it.offset + it.chunk_bytes]
    slow = 3 * PATIENT["election_max_ms"] // PATIENT["heartbeat_ms"]
    for turn in range(slow + 8):   # the last slow operation ends meanwhile
        if turn == slow:
            await c.disk.set(1, sync_us=0, op_us=0)
        await lead.two.send(
            Method.INSTALL_SNAPSHOT, budget_ms=PATIENT["rpc_timeout_ms"],
            term=it.term, leader=2, last_included_index=it.last,
            last_included_term=ENTRY_TERM, offset=it.offset, data=part,
            done=it.offset + len(part) == len(it.state))
        await c.sleep(PATIENT["heartbeat_ms"])
    for _ in range(12):   # what waited for the disk ends
        await lead.two.send_append(it.term)
        await c.sleep(PATIENT["heartbeat_ms"])
    term = max((frame.msg["term"] for frame in c.frames[seen:]
                if frame.frm == 1 and "term" in (frame.msg or {})), default=0)
    c.check(term <= it.term, node=1, expected="node 1 treats chunks as "
            f"messages from the leader while {why}",
            observed=f"node 1 started an election for term {term}",
            hint="Call election_heard_leader as soon as a chunk arrives, "
                 "before any await_.")


# In the simulated world only: it needs a slow disk, and a punctual sender.
@test("A chunk resets the election timer, however long it waits for the "
      "disk", part="B",
      points=1, peers=[2, 3], config=PATIENT, worlds=("sim",), about="silence",
      rule="labs/4-persistence/README.md, Task 13a: every chunk counts "
           "as a message from the leader, even while the disk is slow",
      needs="install_in_chunks")
async def heard_while_busy(c: Cluster) -> None:
    """The follower receives only snapshot chunks. Meanwhile, its disk takes
    longer than an election timeout to sync a new term, take a snapshot, write
    a chunk or install the snapshot. The follower also receives chunks that it
    does not need. Finally, chunks from a deposed leader arrive. Those chunks
    must not reset the election timer."""
    lead = Leader(c)
    lead.term = 50      # node 1 may have campaigned
    await lead.sit()
    for why, chunks, ahead in (
            ("a new term is synced", 2, 2), ("it takes a snapshot", 2, 2),
            ("a chunk is written", 3, 2), ("it installs the snapshot", 1, 2),
            ("it does not need that snapshot", 2, 0)):
        await lead.go_on()
        lead.term += why == "a new term is synced"
        it = lead.transfer(lead.top + ahead, next_state(lead), chunks)
        if chunks == 3:
            await lead.chunk(it)
        await c.disk.set(1, sync_us=700_000, op_us=700_000)
        taking = [asyncio.ensure_future(lead.snapshot())
                  for _ in range(why == "it takes a snapshot")]
        await c.sleep(1)
        await repeat_chunk(lead, it, why)
        await asyncio.gather(*taking)
    await lead.two.append(lead.term + 1)
    c.note(f"node 3 sends chunks with the old term {lead.term}")
    seen = len(c.frames)
    for _ in range(5 * PATIENT["election_max_ms"] // PATIENT["heartbeat_ms"]):
        await lead.three.send(
            Method.INSTALL_SNAPSHOT, term=lead.term, leader=3, data=b"a part",
            last_included_index=lead.top + 9, last_included_term=ENTRY_TERM)
        await c.sleep(PATIENT["heartbeat_ms"])
        if any(one.method == Method.REQUEST_VOTE for one in c.frames[seen:]):
            return
    c.check(False, node=1, expected="node 1 starts an election",
            observed="node 1 started no election within five election "
                     "timeouts",
            rule="labs/2-election/election.h, election_heard_leader",
            hint="A chunk with an old term must not reset the election timer.")
