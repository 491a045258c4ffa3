"""Leases: step checks.

Each check needs only the code up to its step in tasks.ini. The voter's checks
ask for a vote only when the voter's term is durable. The leader's checks allow
no clock drift, so the lease is as long as the promise.
"""

from __future__ import annotations

import functools

from conclave import Cluster, Method, follow, leads, sit, test

from conclave_lab_5_kv.words import leader as find_leader
from conclave_lab_5_kv.words import others

from . import leader, voter
from .words import (ENDS, LEASE, LED, LONG_MS, NEAR_MS, PROMISE, PROMISE_MS,
                    READ_MS, WATCH, WIDE, Read, check_held, check_over,
                    granted, lease_ms, led, refused, silence, until_ms)

_voter = functools.partial(test, part="A", points=0, graded=False,
                           peers=[2, 3], config=WATCH, worlds=("sim",),
                           needs="refuses", rule=PROMISE)
_leader = functools.partial(_voter, part="B", needs="no_round", rule=LEASE,
                            config=dict(LED, clock_drift_percent=0))


@_voter("A promise lasts election_min_ms, and a vote starts none", rule=ENDS)
async def promise_expires(c: Cluster) -> None:
    """The leader sends one heartbeat. The voter's wall clock jumps forward,
    and later backward. Then leaders are silent for about an hour."""
    two, three = await sit(c, 2, 3)
    heard_ms = c.now_ms()
    await two.append(3)
    answered_ms = c.now_ms()
    await c.jump_wall(1, voter.HOUR_MS)
    for term, after_ms in (3, 100), (9, PROMISE_MS - NEAR_MS):
        await until_ms(c, heard_ms + after_ms)
        await refused(c, three, term, f"node 1 heard from the leader "
                      f"{after_ms} ms ago, whatever the wall clock shows",
                      is_harmless=term == 3)
    await c.jump_wall(1, -3 * voter.HOUR_MS)
    await until_ms(c, answered_ms + PROMISE_MS + NEAR_MS)
    await granted(c, three, 9, "the leader has been silent for longer than "
                  "election_min_ms")
    await granted(c, two, 10, "granting a vote does not start a promise")
    await voter._check_stays_expired(c, two, three)


@_voter("Every kind of request from the leader starts or renews the promise")
async def any_request_promises(c: Cluster) -> None:
    """The leader sends each kind of request, one second after a heartbeat.
    Then a new leader sends a heartbeat. Finally, a candidate asks while the
    voter is still syncing an entry, and one of two requests is cancelled."""
    two, three = await sit(c, 2, 3)
    await two.give(7, 0, 0, [(6, b"")], commit=1)
    for what, term in (*((one, 7) for one in (
            voter.APPENDS[2], voter.SNAPSHOT, voter.LAST, voter.KNOWN)),
            (voter.APPENDS[0], 8)):
        await two.append(7)
        await c.sleep(1000)
        sent_ms = c.now_ms()
        await two.outcome_of(await voter.speaks(two, what, term))
        await until_ms(c, sent_ms + PROMISE_MS - 2 * NEAR_MS)
        await refused(c, three, 20, f"the leader of term {term} sent {what} "
                      f"{PROMISE_MS - 2 * NEAR_MS} ms ago",
                      is_harmless=what not in voter.APPENDS)
    await c.sleep(LONG_MS)
    await granted(c, three, 30, "the leader has been silent for longer than "
                  "election_min_ms")
    await c.disk.set(1, sync_us=20_000)
    await three.send_append(30, 1, 6, [(30, b"x")])
    await c.sleep(5)
    await refused(c, two, 40, "the leader's entry has arrived, even if node 1 "
                  "has not replied yet", hint="Start the promise before you "
                  "pass the request on, because its handler can wait.")
    await voter.one_of_two_fails(c, two, three, 200)


@_voter("A candidate's promise outlasts its role and its term", config=LED)
async def promise_outlasts_role(c: Cluster) -> None:
    """Node 1 is a candidate, and node 2 wins that term. Node 3 replies late to
    node 1's RequestVote with a higher term, and then requests a vote."""
    two, three = await sit(c, 2, 3)
    asked = await three.asked(Method.REQUEST_VOTE)
    term = asked.msg["term"]
    await two.append(term)
    why = f"node 1 has just heard from the leader of term {term}"
    await refused(c, three, term + 1, why)
    await three.asked_on.reply(asked, term=term + 3, granted=False)
    await c.sleep(NEAR_MS)
    await two.append(term)  # Its rejection makes the new term durable.
    await refused(c, three, term + 4, why)


@_voter("The promise after a start lasts election_min_ms", rule=ENDS)
async def start_promise_ends(c: Cluster) -> None:
    """The voter restarts with a wall clock that is an hour ahead."""
    two, _ = await sit(c, 2, 3)
    await two.append(3)
    await c.restart(1, wall_offset_ms=voter.HOUR_MS)
    _, three = await sit(c, 2, 3)
    await refused(c, three, 9, "node 1 has just started, whatever the wall "
                  "clock shows")
    await c.sleep(PROMISE_MS + NEAR_MS)
    await granted(c, three, 9, "node 1 started more than election_min_ms ago, "
                  "so no promise can be left")


@_voter("A promise is not written to disk",
        rule="labs/6-lease/README.md, Task 3")
async def promise_not_stored(c: Cluster) -> None:
    """A leader renews the voter's promise with heartbeats in one term."""
    two, _ = await sit(c, 2, 3)
    await two.append(3)
    before = await c.disk.counts(1)
    heartbeats = 20
    with c.story.quiet():
        for _ in range(heartbeats):
            await c.sleep(PROMISE_MS // 2)
            await two.append(3)
    c.note(f"node 2 sends {heartbeats} more heartbeats")
    writes = (await c.disk.counts(1)).writes - before.writes
    c.check(writes < heartbeats // 4, node=1,
            expected="renewing a promise writes nothing to disk",
            observed=f"{writes} writes during {heartbeats} heartbeats",
            hint="Any earlier promise was made before this start. When does "
                 "it end, at the latest?")


@_leader("Without drift, a lease ends with the promises")
async def ends_without_drift(c: Cluster) -> None:
    """The voters stop replying, later calls fail, and the wall clock jumps."""
    await leader.lease_ends(c)


@_leader("A slow reply does not make the lease outlast the promise",
         config=dict(WIDE, clock_drift_percent=0))
async def counted_from_sending(c: Cluster) -> None:
    """The voter replies late to some requests, and out of order to others."""
    await leader.from_sending(c)


@_leader("A lease needs the promises of a majority of all voters",
         ids=[0, 1, 7, 15], peers=[0, 7, 15])
async def majority_promises(c: Cluster) -> None:
    """Two of the three other nodes reply, and later only one."""
    await leader.with_and_without(c, 0, 15, 7)


@_leader("A lease ends on time, even if the leader's timers are late")
async def timers_are_late(c: Cluster) -> None:
    """The voters stop replying, and the leader's timers do not fire."""
    began_ms = silence(c, *await led(c, 2, 3))
    c.node(1).late_alarms(voter.HOUR_MS)
    await until_ms(c, began_ms + PROMISE_MS + NEAR_MS)
    read = await check_over(
        c, f"no request sent in the last {PROMISE_MS} ms got a reply",
        "Do not end the lease with a timer. Read the clock in lease_holds.")
    read.drop()


@_leader("Voters that are down still count toward the size of a majority",
         peers=[], nodes=3)
async def voters_are_down(c: Cluster) -> None:
    """Both followers crash, and their promises expire."""
    node = await find_leader(c, limit_s=60)
    await c.kv.client().set("x", "1")
    for follower in others(c, node):
        await c.kill(follower)
    await c.sleep(LONG_MS)
    read = Read(c, node)
    c.check(not await read.within(READ_MS) or await read.reply() != b"1",
            expected="one node of three has no lease", node=node,
            observed=f"node {node} answered a read",
            hint="Count the majority among all of members_voters().",
            violates="leased")
    read.drop()


@_leader("A lease's margin is at most a tenth",
         config=dict(LED, election_min_ms=50_000, election_max_ms=51_000),
         rule="labs/6-lease/README.md, Task 5")
async def small_margin(c: Cluster) -> None:
    """A promise lasts 50 s, and clocks drift by 10%. The voters stop
    replying."""
    await c.sleep(45_000)
    began_ms = silence(c, *await led(c, 2, 3))
    least_ms = lease_ms(c) - c.config["election_min_ms"] / 10 - READ_MS
    await until_ms(c, began_ms + least_ms)
    await check_held(c, f"only {least_ms:.0f} of its {lease_ms(c):.0f} ms "
                     "have passed",
                     hint="Subtract at most a tenth from the longest safe "
                          "lease, and compute in 64 bits.")


@_leader("A leader that has no promises yet votes", rule=PROMISE)
async def votes_are_no_promises(c: Cluster) -> None:
    """The voters elect node 1, but reply to none of its AppendEntries."""
    two, three = await follow(c, 2, 3)
    two.holding = three.holding = True
    term = await leads(c, two, three, limit_s=20)
    await c.sleep(NEAR_MS)
    await granted(c, three, term + 2, "node 1 has no lease",
                  hint="A vote is no promise. Count only replies to "
                       "AppendEntries.")
