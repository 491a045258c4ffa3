"""Lab 3: step checks for the steps that serve proposals.

Each check needs only the code up to its step in tasks.ini.
"""

from __future__ import annotations

import asyncio
import functools
from typing import Any

from conclave import Cluster, Follower, check_prompt, follow, leads, test

from .commit import disk_has
from .machine import (_overtake_proposals, _until_proposals_return, ask,
                      check_answer)
from .traffic import BUDGET, propose_all
from .words import (DURABLE, KEEN, LEADERS, PROPOSE, SLOW, check_applied_are,
                    entries, next_appends, stored, take_over, until_applied,
                    until_led)

_check = functools.partial(test, part="B", points=0, graded=False,
                           peers=[2, 3], config=KEEN, needs="commits",
                           rule=PROPOSE)
# In the order of enum proposed.
_RESULTS = ("OK", "NOT_LEADER", "LOST", "BUSY", "CANCELLED", "TOO_LARGE")


async def _idle_leader(c: Cluster) -> list[Follower]:
    """Elects node 1, and returns just after one of its heartbeats."""
    seats = await follow(c, 2, 3)
    await until_led(c, *seats)
    await until_applied(c, 1, 1)
    await next_appends(c, seats[0], 1)
    return seats


def _check_outcome(c: Cluster, made: Any, wanted: str, hint: str) -> None:
    c.check(made.outcome == wanted, hint=hint,
            expected=f"PROPOSE {made.shown} returns {wanted}",
            observed=f"node 1 replied {made.text or made.outcome}")


@_check("A cancelled proposal does not affect the others")
async def proposer_gives_up(c: Cluster) -> None:
    """Two proposals wait for silent followers, and the second one times out.
    Then the followers reply, and more commands are proposed."""
    two, three = await _idle_leader(c)
    two.holding = three.holding = True
    first = asyncio.ensure_future(c.log.propose(1, b"a"))
    await c.sleep(5)
    fired_ms = c.now_ms() + 20
    _check_outcome(c, await c.log.propose(1, b"b", within_ms=20), "LOST",
                   "Return PROPOSED_CANCELLED if the wait does not return OK.")
    check_prompt(c, fired_ms, "await_propose")
    two.holding = three.holding = False
    hint = ("A cancelled proposal removes its own link from the list, and "
            "changes nothing else.")
    with c.hint(hint):
        for made in await c.log.propose(1, b"c"), await first:
            _check_outcome(c, made, "OK", hint)
        check_applied_are(c, 1, entries(two.term, "", "a", "b", "c"))
        for made in await propose_all(c, [b"d", b"e", b"f"]):
            _check_outcome(c, made, "OK", hint)
    c.log.check_applied()


def _check_cancelled(c: Cluster, function: str, result: int) -> None:
    name = f"PROPOSED_{_RESULTS[result]}" if result < len(_RESULTS) else result
    c.check(name == "PROPOSED_CANCELLED", observed=f"it returned {name}",
            expected=f"{function} returns PROPOSED_CANCELLED when its token "
                     "fires")


@_check("A command has its place in the log before its proposer waits")
async def appended_before_wait(c: Cluster) -> None:
    """The followers are silent, and the leader is syncing an earlier command.
    The test looks at the log when await_propose first waits, and later
    cancels the call."""
    two, three = await _idle_leader(c)
    two.holding = three.holding = True
    await c.disk.set(1, sync_us=200_000)
    await c.log.propose(1, b"a", within_ms=20)
    c.note('node 1: await_propose("b"), under a token that fires soon')
    with c.story.quiet():
        wanted = await c.cmd(1, "LASTINDEX") + 1
        result, last, index, term = await c.cmd(1, "GIVEUP", b"b")
    c.check(last == wanted, observed=f"the log ended with entry {last}",
            expected=f"entry {wanted} is appended before await_propose waits",
            hint="The order of the calls must be the order in the log.")
    c.check((index, term) == (wanted, two.term),
            expected=f"*proposal has index {wanted} and term {two.term} "
                     "before await_propose waits",
            observed=f"it had index {index} and term {term}")
    _check_cancelled(c, "await_propose", result)


@_check("A cancelled confirmation says that it was cancelled",
        rule="labs/3-replication/replication.h, await_leadership")
async def confirmer_gives_up(c: Cluster) -> None:
    """The followers are silent, and the caller's token fires."""
    two, three = await _idle_leader(c)
    two.holding = three.holding = True
    c.note("node 1: await_leadership(), under a token that fires soon")
    with c.story.quiet():
        result, *_ = await c.cmd(1, "GIVEUP")
    _check_cancelled(c, "await_leadership", result)


@_check("A candidate refuses proposals")
async def candidate_refuses(c: Cluster) -> None:
    """No peer grants node 1 its vote."""
    two, three = await follow(c, 2, 3)
    two.votes = three.votes = False
    await c.until(lambda: two.vote_requests, what="node 1 starts an election")
    _check_outcome(c, await c.log.propose(1, b"a", within_ms=20),
                   "CLUSTERDOWN",
                   "Return PROPOSED_NOT_LEADER unless the role is LEADER.")


@_check("A proposal returns only when it is applied",
        config=dict(KEEN, apply_ms=400))
async def returns_when_applied(c: Cluster) -> None:
    """Applying an entry takes 400 ms."""
    await _idle_leader(c)
    made = await c.log.propose(1, b"a")
    applied = (await c.status(1))["applied"]
    c.check(applied >= made.index, observed=f"raft.last_applied is {applied}",
            expected=f"entry {made.index} is applied when PROPOSE returns",
            hint="A committed entry is not yet applied.")


@_check("Proposals end at once with every leadership", config=SLOW,
        rule="labs/3-replication/README.md, Task 8b")
async def lost_at_once(c: Cluster) -> None:
    """Node 1 is deposed while a proposal waits, in two leaderships."""
    two, three = await follow(c, 2, 3)
    two.holding = three.holding = True
    for command in b"a", b"b":
        await leads(c, two, three, above_term=two.term)
        proposal = asyncio.ensure_future(c.log.propose(1, command))
        await c.sleep(20)
        await take_over(c, two)
        hint = "In each leadership, wait on raft.changed for its end."
        await c.until(proposal.done, limit_s=0.1, hint=hint,
                      what="the proposal returns when node 1 steps down")
        _check_outcome(c, await proposal, "LOST", hint)


@_check("A deposed leader ends every uncommitted proposal",
        config=dict(KEEN, apply_ms=2000))
async def lost_after_committed(c: Cluster) -> None:
    """The state machine is slow. When the leader is deposed, one committed and
    two uncommitted proposals are waiting."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    committed = propose_all(c, [b"a"])
    await stored(c, two, b"a")
    await next_appends(c, two, 2)
    two.holding = three.holding = True
    two.votes = three.votes = False
    lost = propose_all(c, [b"b", b"c"])
    waiter = asyncio.ensure_future(c.cmd(1, "WAITAPPLIED", 4))
    await c.sleep(20)
    await take_over(c, two)
    hint = "End every proposal beyond the commit index with PROPOSED_LOST."
    await c.until(lost.done, limit_s=0.5, hint=hint,
                  what="the proposals of 'b' and 'c' return")
    for made in await lost:
        _check_outcome(c, made, "LOST", hint)
    await c.until(waiter.done, limit_s=0.5,
                  what="a coroutine that waits on raft.progress learns that "
                       "the leadership has ended",
                  rule="handout/raft/raft.h, raft.progress",
                  hint="Call applier_wake in applier_lose_uncommitted.")
    await committed


@_check("A command that arrives during a sync survives a crash",
        rule=DURABLE, explains="own-disk")
async def appended_during_sync(c: Cluster) -> None:
    """Node 3 is silent. A second command arrives while the leader syncs the
    first. The leader crashes as soon as it has committed the second."""
    two, three = await _idle_leader(c)
    three.holding = True
    await c.disk.set(1, sync_us=200_000)
    first = propose_all(c, [b"a"])
    await c.sleep(50)
    made = await c.log.propose(1, b"b", within_ms=3000)
    _check_outcome(c, made, "OK", "After a sync, check whether the log has "
                   "grown before you wait for lead.appended.")
    await first
    await c.disk.set(1, sync_us=0)
    await disk_has(c, two, made)


async def _commits_at_once(c: Cluster, proposals: Any, hint: str) -> None:
    await c.until(proposals.done, limit_s=0.5, hint=hint,
                  what="the proposal returns before the next heartbeat")
    for made in await proposals:
        _check_outcome(c, made, "OK", hint)


@_check("A command does not wait for a heartbeat", config=SLOW,
        rule=LEADERS + " 3")
async def sent_at_once(c: Cluster) -> None:
    """Heartbeats are a second apart. Commands arrive just after a heartbeat,
    before and after node 2 has failed some calls."""
    two, three = await _idle_leader(c)
    await c.sleep(50)
    await _commits_at_once(c, propose_all(c, [b"a"]), "Call peer_wake_all "
                           "after store_append, and check has_work.")
    two.failing = True
    await next_appends(c, two, 2)
    two.failing, three.holding = False, True
    await next_appends(c, two)
    await c.sleep(50)
    await _commits_at_once(c, propose_all(c, [b"b"]),
                           "A failed call no longer counts as in flight.")


@_check("A reply lets the leader send the next entries", config=SLOW,
        rule=LEADERS + " 3")
async def sent_after_reply(c: Cluster) -> None:
    """A second command arrives while the first is in flight."""
    two, three = await _idle_leader(c)
    two.holding = three.holding = True
    proposals = []
    for command in b"a", b"b":
        await c.sleep(50)
        proposals.append(asyncio.ensure_future(c.log.propose(1, command)))
    await c.sleep(50)
    await two.release()
    await _commits_at_once(c, asyncio.gather(*proposals), "After a reply, "
                           "broadcast may_send if has_work is true.")


@_check("A cancelled proposal does not count toward proposals_max",
        config=dict(KEEN, proposals_max=1))
async def cancelled_not_counted(c: Cluster) -> None:
    """proposals_max is 1. One proposal times out, and one is lost."""
    two, three = await _idle_leader(c)
    two.holding = three.holding = True
    hint = "Decrement the count however the wait ends."
    await c.log.propose(1, b"a", within_ms=20)
    lost = asyncio.ensure_future(c.log.propose(1, b"b"))
    await c.sleep(20)
    await take_over(c, two)
    _check_outcome(c, await lost, "LOST", hint)
    two.holding = three.holding = False
    await next_appends(c, two)
    _check_outcome(c, await c.log.propose(1, b"c"), "OK", hint)


@_check("A peer that rejects everything is not flooded", rule=BUDGET,
        liberty="*")
async def rejections_pause(c: Cluster) -> None:
    """Node 3 has lost its log, and the leader has a new entry for it."""
    _, three = await _idle_leader(c)
    three.log.clear()
    await c.log.propose(1, b"a")
    await c.sleep(2 * c.config["heartbeat_ms"])
    c.check(three.refused <= 12, observed=f"it rejected {three.refused}",
            expected="node 3 gets about one request per heartbeat interval",
            hint="After a rejection that leaves next unchanged, wait for the "
                 "next heartbeat.")


@_check("A proposer can leave while its entry is applied",
        config=dict(SLOW, apply_ms=400), needs="answers_returned")
async def proposer_leaves_early(c: Cluster) -> None:
    """A client gives up while its command is applied, and at once proposes
    another command."""
    await _idle_leader(c)
    await ask(c, b"a", 300)
    reply = await ask(c, b"b")
    c.check(isinstance(reply, list), expected="'b' is committed",
            observed=str(reply))
    check_answer(c, reply)


@_check("A snapshot ends the proposals that it covers",
        config=dict(SLOW, apply_ms=400))
async def snapshot_ends_proposals(c: Cluster) -> None:
    """A new leader's snapshot covers waiting proposals. No entry follows."""
    leader, proposals = await _overtake_proposals(c)
    await _until_proposals_return(c, leader, proposals)
