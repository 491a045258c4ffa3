"""Leases, part B: one leader, and the test in its voters' place.

When a seat holds its answers back, no round can end: a read that is answered
then was answered under a lease. All in the simulated world, where the test's
clock is the nodes' (words.py).
"""

from __future__ import annotations

import asyncio
from typing import Any

from conclave import Follower, follow, leads, test

from conclave_lab_5_kv.words import says, word_of

from .words import (LEASE, LEASE_MS, LED, LONG_MS, NEAR_MS, NO_ROUND,
                    PROMISE, PROMISE_MS, READS, check_held,
                    check_no_round, check_over, lease_ms, led, silence,
                    until_ms)

HOUR_MS = 3_600_000
NO_METHOD, REFUSED, FAILED = -4, -5, -6    # handout/runtime/outcome.h
MAJORITY = "majority(n) is n/2 + 1, this node included."
LEAST_MS = 0.8 * LEASE_MS   # who is more careful than it must be is right, too


@test("Reads under a lease cost no round", part="B", points=2, peers=[2, 3],
      config=LED, worlds=("sim",), rule=NO_ROUND)
async def no_round(c):
    """Both voters answer. A read is no reason to send anything."""
    seats = await led(c, 2, 3)
    await check_no_round(c, seats, "the lease holds")
    await c.sleep(LONG_MS)
    await check_no_round(c, seats, "heartbeats renew the lease")


async def answers_in_vain(c: Any, two: Follower, three: Follower) -> Any:
    """Node 3 answers a heartbeat with each error that a server has, node 2
    with bytes that do not decode: a read that waits."""
    for outcome in NO_METHOD, REFUSED, FAILED:
        two.held.clear()
        three.held.clear()
        await c.until(lambda: two.held and three.held, what="a heartbeat")
        await three.asked_on.reply(three.held.pop(), outcome=outcome, text="no")
        frame = two.held.pop()
        await two.asked_on.send("REPLY", frame.method, frame.call_id, bytes(5))
        await c.sleep(NEAR_MS)
        read = await check_over(
            c, f"the heartbeats since were sent in vain: an error ({outcome}) "
            "tells no term, nor do bytes that do not decode")
    return read


@test("A lease ends before the promises do", part="B", points=3, peers=[2, 3],
      config=LED, worlds=("sim",), needs="no_round", rule=LEASE)
async def lease_ends(c):
    """The voters fall silent. The lease goes on for 1636 ms at most from when
    the latest AppendEntries was sent that one of them has answered, and for
    most of that time, though later calls fail; the wall clock, meanwhile, jumps
    ahead and back."""
    two, three = await led(c, 2, 3)
    began_ms = silence(c, two, three)
    await c.jump_wall(1, HOUR_MS)
    await until_ms(c, began_ms + LEAST_MS - NEAR_MS)
    for seat in two, three:
        while seat.held:
            await seat.fail(seat.held.pop())
    await until_ms(c, began_ms + LEAST_MS)
    await check_held(c, "a voter has answered what was sent "
                        f"{LEAST_MS:.0f} ms ago, whatever has failed since")
    await c.jump_wall(1, -3 * HOUR_MS)
    await until_ms(c, began_ms + LEASE_MS + NEAR_MS)
    first = await check_over(
        c, f"of what was sent in the last {LEASE_MS} ms, nobody has answered "
        f"anything; a voter's {PROMISE_MS} ms may be over by now, if its clock "
        "is fast and this one slow",
        hint="election_min_ms, less what a slow clock and a fast one can make of it "
             "(clock_drift_percent in config.h). If lease_us is right: is the clock "
             "read when somebody asks, and not before?")
    second = await check_over(c, "a read that waits changes nothing")
    await c.sleep(LONG_MS)
    third = await answers_in_vain(c, two, three)
    await two.release()
    for one in (first, second, third):
        reply = await one.reply()
        c.check(reply == b"1", expected="x is '1', confirmed by a round",
                observed=repr(reply), rule=READS)
    three.holding = False
    await check_no_round(c, (two, three), "the voters answer again")


async def ends_after(c: Any, seat: Follower, sent_ms: float) -> Any:
    """The lease ends that began then, and the seat answers again. The task of
    the read that had to wait."""
    await until_ms(c, sent_ms + LEASE_MS + NEAR_MS)
    read = await check_over(c, "the latest request that was answered was sent "
                               f"{LEASE_MS + NEAR_MS} ms ago")
    await seat.release()
    await c.sleep(LONG_MS)
    return read.task


@test("A lease counts from the sending of what was answered", part="B",
      points=3, peers=[2, 3], config=LED, worlds=("sim",), needs="no_round",
      rule=LEASE,
      hint="The voter's promise began when the message arrived, which may be "
           "just after it was sent: read the clock before the call. Several are "
           "under way to a peer at once: which of them was answered?")
async def from_sending(c):
    """The voter answers the first request of the term late. Then two writes,
    600 ms apart. It answers the first when the second is on its way already,
    and that one never. Then it answers the second before the first. At last it
    has missed the first, and says late that the second does not fit."""
    two, three = await follow(c, 2, 3)
    two.holding = three.holding = True
    await leads(c, two, three, limit_s=20)
    latest_ms = c.now_ms()
    await c.sleep(600)
    await two.answer(two.held.pop(0))
    tasks = [await ends_after(c, two, latest_ms)]
    await says(c, 1, b"OK", "SET", "x", "1", rule=READS)
    for order in ([0], [1, 0], [1]):
        two.holding = True
        sent = []
        for key in "ab":
            count = len(two.appends)
            tasks.append(asyncio.ensure_future(c.cmd(1, "SET", key, "1")))
            await c.until(lambda: len(two.appends) > count, what="a write is sent to "
                          "node 2, the one before being under way (append_window)",
                          limit_s=10, rule=LEASE)
            sent.append((two.appends[count], c.now_ms()))
            await c.sleep(600 if key == "a" else NEAR_MS)
        fits = 0 in order
        if fits:
            for frame, _ in sent:   # it has stored both before it answers any
                two.log[frame.msg["prev_log_index"]:] = frame.msg["entries"]
        else:
            await c.sleep(200)
        for one in order:
            two.held.remove(sent[one][0])
            await two.answer(sent[one][0])
        latest_ms = max(sent[one][1] for one in order)
        if fits:   # a leader may count on successes alone
            await until_ms(c, latest_ms + LEAST_MS)
            await check_held(c, f"what was sent {LEAST_MS:.0f} ms ago was "
                                "answered, whatever was answered since")
        tasks.append(await ends_after(c, two, latest_ms))
    for one in tasks:
        one.cancel()


@test("Two nodes, whose clocks may be off by half", part="B", points=3,
      nodes=2, peers=[2], worlds=("sim",), needs="no_round", rule=LEASE,
      config=dict(LED, heartbeat_ms=200, rpc_timeout_ms=190,
                  clock_drift_percent=50))
async def of_two(c):
    """Two nodes: with the other one's answers there is a lease, without them
    there is none; and it ends after a third of election_min_ms already, whether or
    not a timer rings then."""
    two, = await led(c, 2)
    await check_no_round(c, (two,), "both nodes are a majority of two")
    silence(c, two)
    await c.sleep(LONG_MS)
    waiting = await check_over(c, "node 2 has been silent for longer than any promise "
                               "lasts, and one of two nodes is no majority",
                               hint=MAJORITY)
    await two.release()
    await waiting.reply()
    began_ms = silence(c, two)
    c.node(1).late_alarms(HOUR_MS)
    await until_ms(c, began_ms + 0.8 * lease_ms(c))
    await check_held(c, "the other node has answered")
    await until_ms(c, began_ms + lease_ms(c) + NEAR_MS)
    waiting = await check_over(
        c, "one clock may run at half the speed of true time, the other one at "
        f"one and a half: {lease_ms(c):.0f} ms are all that is certain",
        hint="How far clocks may be off is what the configuration says: "
             "clock_drift_percent. And no timer ends a lease, since one may ring "
             "late: the clock is read in the call.")
    waiting.drop()


async def with_and_without(c, *voters: int) -> None:
    """Of these voters and node 1 just a majority answers, then each time one fewer.
    The others never do."""
    size, needed = len(voters) + 1, (len(voters) + 1) // 2
    seats = await led(c, *voters, silent=size - 1 - needed)
    await check_no_round(c, seats, f"the voters {voters[:needed]} answer, and "
                                   f"with the leader they are a majority of {size}")
    for seat in seats[:needed]:
        seat.holding = True
        await c.sleep(LONG_MS)
        waiting = await check_over(
            c, f"{needed - 1} voters answer; with the leader they are {needed} of "
            f"{size}, and no majority", hint=MAJORITY)
        await seat.release()
        await waiting.reply()


@test("Half of four nodes is no majority", part="B", points=1, ids=[0, 1, 7, 15],
      peers=[0, 7, 15], config=LED, worlds=("sim",), needs="no_round",
      rule=LEASE)
async def of_four(c):
    """Two voters answer, then one. Their ids are the lowest and the highest that
    nodes may have."""
    await with_and_without(c, 0, 15, 7)


@test("Three of five nodes are a majority, two are not", part="B", points=1,
      nodes=5, peers=[2, 3, 4, 5], config=LED, worlds=("sim",),
      needs="no_round", rule=LEASE)
async def of_five(c):
    """Two voters answer, then one."""
    await with_and_without(c, 2, 3, 4, 5)


@test("A leader gives way when its lease is over, and not before", part="B",
      points=1, nodes=5, peers=[2, 3, 4, 5], config=LED, worlds=("sim",),
      needs="no_round", rule=PROMISE,
      hint="A leader hears no leader. What it has promised itself is the "
           "lease.")
async def gives_way(c):
    """A candidate asks the leader for its vote, in a higher term: while the
    lease holds, and after all voters but one have been silent for long."""
    two, three, *more = await led(c, 2, 3, 4, 5)
    term = max(one.msg["term"] for one in two.appends)
    end = len(three.log)
    for above, *log in (5, end, term), (1, end + 9, term), (3, 1, term + 1), \
            (2, 0, 0):
        msg = await three.ask_vote(term + above, *log)
        c.check(not msg["granted"] and msg["term"] == term, node=1,
                expected=f"the leader of term {term} refuses and stays in it, "
                "whatever the candidate's log is: a majority follows it",
                observed=f"it {'grants' if msg['granted'] else 'refuses'}, in "
                f"term {msg['term']}")
    await check_no_round(c, (two, three), "node 1 still leads")
    began_ms = silence(c, three, *more)
    await until_ms(c, began_ms + PROMISE_MS + NEAR_MS)
    msg = await three.ask_vote(term + 6, len(three.log) + 9, term)
    c.check(msg["granted"] and msg["term"] == term + 6,
            expected="the vote is granted: for longer than a promise lasts, one of "
                     "four voters has answered this leader, and that is no majority",
            observed=f"it {'grants' if msg['granted'] else 'refuses'}, in term "
                     f"{msg['term']}", node=1)
    reply = await c.cmd(1, "GET", "x")
    c.check(word_of(reply) in ("MOVED", "CLUSTERDOWN"),
            expected="MOVED or CLUSTERDOWN: node 1 leads no more",
            observed=repr(reply), rule=READS, node=1)


@test("A new leader's lease rests on answers to itself", part="B", points=3,
      peers=[2, 3], config=LED, worlds=("sim",), needs="no_round", rule=LEASE)
async def new_lease(c):
    """The leader is deposed by an answer of a higher term, votes for another at
    once, and is elected again. Its voters grant it their votes and store its entry;
    then they are silent, and its lease ends as if it had never led before."""
    two, three = await led(c, 2, 3)
    term = max(one.msg["term"] for one in two.appends)
    two.term = three.term = term + 3
    count = len(two.appends)
    await c.until(lambda: len(two.appends) > count, rule=READS,
                  what="node 1 hears of a later term: a heartbeat is answered")
    await c.sleep(NEAR_MS)
    msg = await three.ask_vote(term + 4, len(three.log) + 9, term)
    c.check(msg["granted"], expected="the vote is granted: node 1 leads no more, so it "
            "has no lease, whatever its voters have promised",
            observed=f"it refuses, in term {msg['term']}", node=1, rule=PROMISE)
    await c.until(lambda: any(one.msg["term"] > term + 3
                              for one in two.appends), limit_s=60,
                  what="node 1 leads again, in a later term", rule=READS)
    await says(c, 1, b"OK", "SET", "x", "2", rule=READS)
    began_ms = silence(c, two, three)
    c.node(1).late_alarms(15_000)   # and no later: the round below may need that timer
    await check_held(c, "both have stored what was just written", b"2")
    await until_ms(c, began_ms + LEASE_MS + NEAR_MS)
    waiting = await check_over(c, "nobody has answered anything since")
    c.node(1).late_alarms(0)
    await two.release()
    reply = await waiting.reply()
    c.check(reply == b"2", expected="x is '2'", observed=repr(reply),
            rule=READS)
