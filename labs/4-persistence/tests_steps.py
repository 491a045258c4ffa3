"""Lab 4, part B: each step of a follower's snapshot in turn. The step fails,
or another request comes while the node waits for it."""

from __future__ import annotations

import asyncio
import copy
from typing import Any, Awaitable, Callable, Dict, Optional

from conclave import Method, test

from .tests_leader import (ENTRY_TERM, FILLER, ROOM, Leader, Transfer,
                           filled_state)
from .tests_words import CALM, DISK, INSTALL, PATIENT, TAKEN, stopped

STEPS = 60        # of a snapshot: later ones are not tried
STEP_MS = 2       # what an operation of a slow disk takes; a sync up to twice
LAST_MS = 35_000  # of virtual time: a node with many steps is not tried longer
LARGE = 1150_000  # bytes of a state that is not synced at once
LARGE_CHUNKS = 12  # all but the last are more than a megabyte
ANY_STEP = ("labs/4-persistence/README.md, Task 10: if any step fails, the "
            "last snapshot and the log are as they were, and no half file is "
            "left")
AT_ONCE = ("labs/4-persistence/README.md, Whose turn it is: a follower may "
           "take a snapshot of its own, receive one, and serve two copies of "
           "the same chunk, all at once")

Fault = Dict[str, Any]


async def begin(c: Any, state: Optional[bytes] = None) -> Leader:
    """Node 1 has a snapshot, and no log before it."""
    lead = Leader(c)
    await lead.sit()
    await lead.finish(lead.transfer(5, state or next_state(lead), 5))
    return lead


def next_state(lead: Leader) -> bytes:
    """Most are shorter than the one before: what is left of that would show.
    """
    return filled_state(lead.top + 1, 2000 - 30 * (lead.top % 60))


async def with_fault(lead: Leader, fault: Fault, work: Awaitable[Any]) -> Any:
    """Something is done on a disk with a fault, which is gone afterwards."""
    lead.may_end = True
    lead.c.may_give_up(1)
    await lead.c.disk.set(1, **fault)
    result = await work
    await lead.c.disk.set(1, error_at=(0, 0), fail_at=0, full=ROOM)
    return result


async def until_it_stalls(lead: Leader, it: Transfer) -> None:
    """Chunks, up to the first that takes the transfer no further."""
    while not it.has_ended and await lead.chunk(it):
        pass


async def count_of(lead: Leader, kind: str, work: Awaitable[Any]) -> int:
    """How many operations, or syncs, something takes on a disk that works."""
    before = getattr(await lead.c.disk.counts(1), kind)
    await work
    return min(STEPS, getattr(await lead.c.disk.counts(1), kind) - before)


async def take_at_last(lead: Leader) -> None:
    """SNAPSHOT on a disk that works again."""
    for _ in range(3):
        if await lead.snapshot() or not await lead.has_log():
            return
    lead.c.check(False, expected="a snapshot is taken: the disk works, and "
                 "the log takes entries", observed="three errors", rule=TAKEN)


async def restart_at_once(lead: Leader, is_taken: bool) -> None:
    """All that node 1 has done to its files is durable, and it starts again.
    """
    c, last = lead.c, lead.look()
    await lead.has_log()   # a cut that is only in memory goes with this entry
    await c.sleep(20)
    await c.disk.set(1, through=1)
    left = [name for name, data in (await c.disk.image(1)).items()
            if FILLER in data and lead.command(last) in data] \
        if not is_taken and c.alive(1) else []
    await lead.restart()
    c.check(not left or lead.began_with >= last, rule=ANY_STEP, node=1,
            expected="a snapshot that is not taken leaves no file",
            observed=f"{', '.join(left)} holds its state")


async def failed_take(lead: Leader, fault: Fault, then: str) -> None:
    """SNAPSHOT meets a fault, between two chunks of a transfer."""
    await lead.go_on()
    it = lead.transfer(lead.top + 2, next_state(lead), 2)
    if then == "go on":
        await lead.chunk(it)
    is_taken = await with_fault(lead, fault, lead.snapshot())
    if then == "restart":
        await restart_at_once(lead, is_taken)
        return
    if then == "go on":
        await lead.finish(it)
        await lead.go_on()
    await take_at_last(lead)
    await lead.restart()


async def failed_install(lead: Leader, fault: Fault, then: str) -> None:
    """A new leader's transfer meets a fault. A longer one has broken off
    before."""
    await lead.go_on()
    await lead.chunk(lead.transfer(lead.top + 1, filled_state(1, 4200), 2))
    lead.term += 1
    it = lead.transfer(lead.top + 1, next_state(lead), 3)
    await with_fault(lead, fault, until_it_stalls(lead, it))
    if then == "restart":
        await restart_at_once(lead, True)
        return
    await lead.finish(it)
    await lead.go_on()
    await lead.restart()


# In the simulated world only: a machine's disk does not fail on demand.
@test("Whichever step of a snapshot fails, nothing else is harmed", part="B",
      points=1, peers=[2, 3], config=CALM, worlds=("sim",), rule=ANY_STEP,
      needs="install_in_chunks",
      hint="Every function of disk.h can fail, a removal too. What do memory "
           "and the folder say afterwards, of the last snapshot and of a "
           "transfer? A failed sync of the folder takes along every name that "
           "was not durable.")
async def any_step_fails(c):
    """A follower takes a snapshot, or is sent one, and the n-th operation of
    its disk fails, for every n; or two in a row, or the disk is full. Then it
    is restarted, or asked again, or the transfer goes on. It may answer with
    errors or end itself; what it says must be so, and it must start again."""
    lead = await begin(c)
    await lead.go_on()
    takes = await count_of(lead, "operations", lead.snapshot())
    lead.term += 1
    installs = await count_of(lead, "operations", lead.finish(
        lead.transfer(lead.top + 1, next_state(lead), 3)))
    cases = [(failed_take, {"error_at": (n, row)}, then)
             for n in range(1, takes + 1)
             for row, then in ((1, "restart"), (1, "again"),
                               (1, "go on"), (2, "go on"))]
    cases += [(failed_install, {"error_at": (n, row)}, then)
              for n in range(1, installs + 1)
              for row, then in ((1, "restart"), (1, "go on"), (2, "go on"))
              if row == 1 or c.rng.random() < 0.25]
    cases += [(failed_take, {"room": 0}, "go on"),
              (failed_install, {"room": 0}, "go on")]
    tried = 0
    for case, fault, then in cases:
        if c.now_ms() < LAST_MS:
            await case(lead, fault, then)
            tried += 1
    return f"{tried} faults"


# In the simulated world only: a machine's disk does not fail on demand.
@test("No sync of a large snapshot fails unnoticed", part="B", points=1,
      peers=[2, 3], config={**CALM, "snapshot_chunk_bytes": 100_000},
      worlds=("sim",), rule=DISK, needs="install_in_chunks",
      hint="The last sync of a file does not make up for an earlier one that "
           "has failed.")
async def large_on_bad_disk(c):
    """A state of more than a megabyte is taken, and then installed. The n-th
    sync fails, for every n but the last two, which a small state has as well.
    Then the power fails."""
    lead = await begin(c)
    lead.has_no_ops = True
    state = filled_state(1, LARGE)
    installs = await count_of(lead, "syncs", lead.finish(
        lead.transfer(lead.top + 1, state, LARGE_CHUNKS)))
    await lead.go_on()
    takes = await count_of(lead, "syncs", lead.snapshot())
    for n in range(1, takes - 1):
        await lead.go_on()
        await with_fault(lead, {"fail_at": n}, lead.snapshot())
        await lead.restart()
    for n in range(1, installs - 1):
        it = lead.transfer(lead.top + 1, state, LARGE_CHUNKS)
        await with_fault(lead, {"fail_at": n}, until_it_stalls(lead, it))
        await lead.restart()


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
        await lead.check_log(INSTALL + ", rule 6: what follows the snapshot's "
                             "last entry stays")
    return bool(beside)


# In the simulated world only: it needs a disk whose every step is slow.
@test("Whatever comes while a snapshot is installed, each answer is true",
      part="B", points=1, peers=[2, 3], config={**CALM, "apply_ms": 3},
      worlds=("sim",), rule=AT_ONCE, needs="install_in_chunks",
      hint="After each await_ the term, the log and the machine may be "
           "others. What was found before it has to be asked again, and what "
           "an answer shows has to be durable, whenever it came.")
async def any_step_overlaps(c):
    """During each operation of the disk in turn come candidates, entries that
    reach beyond the snapshot or end before it, their commit, a copy of the
    chunk, the next leader's snapshot, or SNAPSHOT. The node goes on, or loses
    its power when it has answered the transfer's last chunk."""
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
    return f"{tried} moments"


async def repeat_chunk(lead: Leader, it: Transfer, why: str) -> None:
    """For three election timeouts a chunk comes every heartbeat interval, of
    which the leader waits for none. Node 1 must not stand for election."""
    c, seen = lead.c, len(lead.c.frames)
    c.note(f"node 2 sends the same chunk every {PATIENT['heartbeat_ms']} ms, "
           f"while {why}")
    part = it.state[it.offset:it.offset + it.chunk_bytes]
    for _ in range(3 * PATIENT["election_max_ms"] // PATIENT["heartbeat_ms"]):
        await lead.two.send(
            Method.INSTALL_SNAPSHOT, budget_ms=PATIENT["rpc_timeout_ms"],
            term=it.term, leader=2, last_included_index=it.last,
            last_included_term=ENTRY_TERM, offset=it.offset, data=part,
            done=it.offset + len(part) == len(it.state))
        await c.sleep(PATIENT["heartbeat_ms"])
    await c.disk.set(1, sync_us=0, op_us=0)
    for _ in range(20):   # what waited for the disk ends
        await lead.two.send_append(it.term)
        await c.sleep(PATIENT["heartbeat_ms"])
    term = max((frame.msg["term"] for frame in c.frames[seen:]
                if frame.frm == 1 and "term" in (frame.msg or {})), default=0)
    c.check(term <= it.term, node=1, expected=f"node 1 hears its leader while "
            f"{why}", observed=f"it has stood for election, in term {term}")


# In the simulated world only: it needs a slow disk, and a punctual sender.
@test("A chunk is a sign of the leader, however long it has to wait", part="B",
      points=1, peers=[2, 3], config=PATIENT, worlds=("sim",), about="silence",
      rule="labs/4-persistence/README.md, Where others fell: a chunk is a sign"
           "of a leader, and the disk may be slow", needs="install_in_chunks",
      hint="Call election_heard_leader when a chunk comes, before any await_.")
async def heard_while_busy(c):
    """Nothing but chunks comes, while the disk takes longer than an election
    timeout: for a new term, for the node's own snapshot, for a chunk, for the
    installation. Then chunks of a deposed leader come, which are no sign."""
    lead = Leader(c)
    lead.term = 50      # node 1 may have campaigned
    await lead.sit()
    for why, chunks in (("a new term is synced", 2),
                        ("it takes a snapshot", 2),
                        ("a chunk is written", 2), ("it installs", 1)):
        await lead.go_on()
        lead.term += why == "a new term is synced"
        await c.disk.set(1, sync_us=700_000, op_us=700_000)
        taking = [asyncio.ensure_future(lead.snapshot())
                  for _ in range(why == "it takes a snapshot")]
        await c.sleep(1)
        await repeat_chunk(
            lead, lead.transfer(lead.top + 2, next_state(lead), chunks), why)
        await asyncio.gather(*taking)
    await lead.two.append(lead.term + 1)
    c.note(f"node 3 sends chunks of term {lead.term}, which is over")
    seen = len(c.frames)
    for _ in range(5 * PATIENT["election_max_ms"] // PATIENT["heartbeat_ms"]):
        await lead.three.send(
            Method.INSTALL_SNAPSHOT, term=lead.term, leader=3, data=b"a part",
            last_included_index=lead.top + 9, last_included_term=ENTRY_TERM)
        await c.sleep(PATIENT["heartbeat_ms"])
        if any(one.method == Method.REQUEST_VOTE for one in c.frames[seen:]):
            return
    c.check(False, node=1, expected="node 1 stands for election",
            observed="it has not, after five election timeouts",
            rule="labs/2-election/election.h, election_heard_leader",
            hint="A chunk of a term that is over is no sign of a leader.")
