"""Leases, part A: one voter, and the test in everybody else's place."""

from __future__ import annotations

import asyncio
import itertools
from typing import Any

from conclave import Method, sit, test

from .words import (CALM, ENDS, LED, LONG_MS, NEAR_MS, PROMISE, PROMISE_MS,
                    TOLD, WATCH, granted, refused, until_ms)

HOUR_MS = 3_600_000


@test("A voter that hears a leader refuses", part="A", points=1, peers=[2, 3],
      config=CALM, rule=PROMISE,
      hint="An interceptor answers RequestVote by itself while the promise "
           "stands: the handler behind it never sees the request.")
async def refuses(c):
    """Node 2 leads; node 3 asks for votes in ever higher terms. The promise
    lasts for a minute here, longer than any machine keeps a test waiting."""
    two, three = await sit(c, 2, 3)
    await two.give(3, 0, 0, [(3, b"")])
    for term in (4, 9, 1000):
        await refused(c, three, term, "node 2 was heard a moment ago")
    await refused(c, two, 8, "whoever asks")


@test("A voter that refuses stays in its term", part="A", points=1,
      peers=[2, 3], config=CALM, needs="refuses", rule=PROMISE)
async def stays_in_its_term(c):
    """The same. The refusals tell the leader's term, and it still leads. Then node 3 does,
    without this vote."""
    two, three = await sit(c, 2, 3)
    await two.give(3, 0, 0, [(3, b"")])
    for term in (4, 9, 1000):
        told = await refused(c, three, term, "node 2 was heard a moment ago")
        msg = await two.append(3, 1, 3)
        c.check(msg["success"] and msg["term"] == 3,
                expected="node 1 stays in term 3, and follows the leader of it",
                observed=f"it has refused a candidate of term {term}, and answers "
                         f"its leader in term {msg['term']}", node=1,
                hint="A candidate's term must not be adopted while a leader is "
                     "heard: the leader would be deposed by it.")
        c.check(told == 3, expected="node 1, which is in term 3, says so as it refuses",
                observed=f"its refusal carries term {told}", node=1)
    msg = await three.outcome_of(await three.send_append(1001, 1, 3))
    c.check(msg["outcome"] == 0 and msg["success"], node=1, observed="it refuses it",
            expected="node 1 takes a heartbeat of node 3, which leads term 1001: others "
                     "have elected it", rule="Raft paper, Figure 2, AppendEntries",
            hint="It has promised to vote for nobody else. Who leads all the same is "
                 "followed.")


# The rest is about when promises begin and end: in the simulated world, where
# the test's clock is the nodes' (words.py).

@test("A promise ends when the leader has been silent for long enough",
      part="A", points=2, peers=[2, 3], config=WATCH, worlds=("sim",),
      needs="refuses", rule=ENDS)
async def ends(c):
    """The leader is heard twice, then no more. The second time counts, whatever becomes
    of a request in another's name that comes with it."""
    two, three = await sit(c, 2, 3)
    await two.append(3)
    await c.sleep(1500)
    heard_ms = c.now_ms()
    await two.append(3)
    await two.outcome_of(await two.send(
        Method.APPEND_ENTRIES, term=3, leader=3, prev_log_index=0, prev_log_term=0,
        entries=[], leader_commit=0))
    for after_ms in (0, 1000, PROMISE_MS - NEAR_MS):
        await until_ms(c, heard_ms + after_ms)
        await refused(c, three, 9, f"the leader was heard {after_ms} ms ago",
                      ENDS)
    await until_ms(c, heard_ms + PROMISE_MS + NEAR_MS)
    await granted(c, three, 9, "the leader has been silent for longer than "
                               "election_min_ms",
                  hint="Nobody else can be elected as long as voters refuse: "
                       "a dead leader must be replaced.")
    await granted(c, two, 10, "a candidate that has a vote is no leader yet")
    await three.append(10)
    await refused(c, two, 11, "node 3 has won the term in which node 2 had this vote")


@test("A node that starts keeps whatever it may have promised", part="A",
      points=3, peers=[2, 3], config=WATCH, worlds=("sim",), needs="refuses",
      rule=PROMISE,
      hint="What was promised is not on disk, and the clock has begun anew. "
           "How long can it last at most?")
async def starts_promised(c):
    """The voter is killed just after it has heard the leader, and started
    again; then after a leader for which it has voted; and once more, and then
    nobody asks it anything for long."""
    two, three = await sit(c, 2, 3)
    for term in (3, 4, 5):
        await (two if term == 3 else three).append(term)
        await c.kill(1)
        began_ms = c.now_ms()
        await c.start(1)
        two, three = await sit(c, 2, 3)
        for after_ms in (0, PROMISE_MS - NEAR_MS) if term < 5 else ():
            await until_ms(c, began_ms + after_ms)
            await refused_in(c, three, term, 1, "the node has run for less "
                             "than election_min_ms")
        await c.sleep(LONG_MS)
        await granted(c, three, term + 1, "the node started long ago, and has "
                      "heard nobody since")


async def refused_in(c: Any, seat: Any, term: int, above: int, why: str
                     ) -> None:
    """A candidate so many terms above the node's is refused, and told so."""
    told = await refused(c, seat, term + above, why)
    c.check(told == term, expected=f"a refusal in term {term}, the leader's",
            observed=f"in term {told}", node=1)


SNAPSHOT = "a part of a snapshot"
LAST = "the last part of a snapshot"
KNOWN = "a part of a snapshot of what it has committed"
APPENDS = ("a heartbeat", "an entry", "what does not fit its log")
# From one voice to the next: the promise is over, or stands. No longer: the
# voter might campaign.
GAPS_MS = (PROMISE_MS + NEAR_MS, 3 * NEAR_MS)


async def speaks(seat: Any, what: str, term: int, offset: int = 0) -> int:
    """A seat sends this as the leader of a term: the call."""
    seat.c.note(f"node {seat.id} sends {what}, in term {term}")
    if what in APPENDS:
        return await seat.send_append(
            term, *((9, 5) if what == APPENDS[2] else (0, 0)),
            [(term, b"x")] if what == APPENDS[1] else [])
    return await seat.send(
        Method.INSTALL_SNAPSHOT, term=term, leader=seat.id, data=b"a part",
        last_included_index=1 if what == KNOWN else 30, last_included_term=6,
        offset=900 if what == LAST else offset, done=what == LAST)


async def hears(c, two, three, what, term, ahead=0):
    """A voter hears this from who leads its term, or the next one (ahead):
    after a long silence, and while a promise stands. Whom does it help?"""
    await c.disk.set(1, sync_us=20_000)
    for term, gap_ms in zip((term, term + 10), GAPS_MS):
        await two.append(term)
        await c.sleep(gap_ms)
        term += ahead
        sent_ms = c.now_ms()
        call = await speaks(two, what, term, 9 * ahead)
        await c.sleep(5)
        await refused(
            c, three, term + 8, f"{what} has come, answered or not",
            hint="The leader is heard when its request comes, whatever that "
            "says, and before its handler waits for the disk."
            + " One of a new term is from that term's leader." * ahead)
        await two.outcome_of(call)
        answered_ms = c.now_ms()
        for above, after_ms in (0, 0), (1, 0), (5, PROMISE_MS - NEAR_MS):
            await until_ms(c, sent_ms + after_ms)
            await refused_in(c, three, term, above, f"the leader of term "
                             f"{term} has sent {what}, {after_ms} ms ago")
        await until_ms(c, answered_ms + PROMISE_MS + NEAR_MS)
        await granted(c, three, term + 8, "no leader was heard for longer "
                      "than election_min_ms")


async def one_of_two_fails(c, two, three, term):
    """While the disk is slow, one request of the leader comes to nothing, and a
    later one is answered."""
    await c.disk.set(1, sync_us=300_000)
    for term, what in zip((term, term + 10), (APPENDS[1], SNAPSHOT)):
        await two.send_append(term - 1)     # its term takes up the disk
        await c.sleep(5)
        first = await speaks(two, what, term)
        await c.sleep(NEAR_MS)
        sent_ms = c.now_ms()
        second = await two.send_append(term)
        await c.sleep(5)
        await two.ask_on.send("CANCEL", call_id=first)
        await two.answer_to(second)
        await until_ms(c, sent_ms + PROMISE_MS - NEAR_MS)
        await refused(c, three, term + 8, "the leader has been answered, "
                      "whatever became of its request before")


@test("A new leader's first words count", part="A", points=2, peers=[2, 3],
      config=WATCH, worlds=("sim",), needs="refuses", rule=PROMISE)
async def first_words(c):
    """Whatever an AppendEntries brings, in the voter's term or in one that it has not
    heard of yet: each is a leader's voice."""
    seats = await sit(c, 2, 3)
    for number, what in enumerate(2 * APPENDS, 1):
        await hears(c, *seats, what, 20 * number, ahead=number % 2)
    await one_of_two_fails(c, *seats, 200)


@test("A snapshot's chunk is the leader's voice, too", part="A", points=1,
      peers=[2, 3], config=WATCH, worlds=("sim",), needs="refuses",
      rule=PROMISE)
async def snapshot_counts(c):
    """The leader sends the first part of a snapshot, and is silent; then a new leader
    sends another part, and the last. At last the voter has all that the
    snapshot covers."""
    seats = await sit(c, 2, 3)
    for ahead in (0, 1):
        await hears(c, *seats, SNAPSHOT, 20 * ahead + 7, ahead=ahead)
    await hears(c, *seats, LAST, 47)
    await seats[0].give(67, 0, 0, [(6, b"")], commit=1)
    await hears(c, *seats, KNOWN, 67)


@test("Candidates and leaders hear who leads after them", part="A", points=3,
      peers=[2, 3], config=LED, worlds=("sim",), needs="refuses", rule=PROMISE,
      hint="A promise is to the one who was heard, whatever this node was when that "
           "spoke, and whatever terms have begun since.")
async def in_any_role(c):
    """Another has won the term in which node 1 stands for election; and then, node 1
    having won one, the next. Node 3 answers the old candidate late, in a later term,
    and asks for a vote in the one after that. Then both again, and node 1 restarts."""
    two, three = await sit(c, 2, 3)
    term = 0
    for restarts, wins in itertools.product((False, True), repeat=2):
        asked = [await _stands(seat, term) for seat in (two, three)]
        term = asked[0].msg["term"]
        if wins:
            await two.asked_on.reply(asked[0], term=term, granted=True)
            await two.asked(Method.APPEND_ENTRIES)
            term += 1
        what = APPENDS[0] if restarts == wins else SNAPSHOT
        await two.answer_to(await speaks(two, what, term))
        await refused(c, three, term + 1, f"the leader of term {term} has spoken")
        if restarts:
            await c.restart(1)
            two, three = await sit(c, 2, 3)
        else:
            await three.asked_on.reply(asked[1], term=term + 3, granted=False)
        await c.sleep(NEAR_MS)
        term += 4
        await refused(c, three, term, "the leader was heard a moment ago")


async def _stands(seat, above):
    """The node's RequestVote of a term above that."""
    while True:
        asked = await seat.asked(Method.REQUEST_VOTE)
        if asked.msg["term"] > above:
            return asked


@test("Whoever led once does not count", part="A", points=1, peers=[2, 3],
      config=WATCH, worlds=("sim",), needs="refuses", rule=ENDS,
      hint="A deposed leader that cannot hear may go on sending for ever; and "
           "then nobody could be elected.")
async def old_leader(c):
    """The leader of an old term, who has not heard of the new one, sends all that a
    leader may send: it begins no promise, and makes none longer or shorter."""
    two, three = await sit(c, 2, 3)
    cases = itertools.product((*APPENDS, SNAPSHOT), GAPS_MS)
    for term, (what, gap_ms) in zip(itertools.count(20, 20), cases):
        sent_ms = c.now_ms()
        await two.append(term)
        heard_ms = c.now_ms()
        await c.sleep(gap_ms)
        await three.answer_to(await speaks(three, what, term - 1))
        if gap_ms < PROMISE_MS:
            await until_ms(c, sent_ms + PROMISE_MS - NEAR_MS)
            await refused(c, three, term + 9, f"the leader of term {term} was "
                          "heard, whatever an earlier one has sent since")
        await until_ms(c, heard_ms + PROMISE_MS + NEAR_MS)
        await granted(c, three, term + 9, "no leader was heard for longer "
                      f"than election_min_ms, but {what} of term {term - 1}")


async def _later_terms(c, seat):
    """Each comes while the one before is being written."""
    for term in (10, 11, 12):
        await c.sleep(150 if term == 10 else 300)
        await seat.send_append(term)


@test("A refusal tells no term that could be forgotten", part="A", points=2,
      peers=[2, 3], config={**WATCH, "segment_bytes": 4096, "min_room_mb": 1},
      worlds=("sim",), needs="refuses", rule=TOLD, about="term-kept")
async def durable_term(c):
    """A leader brings a new term, and while that is being written, which takes
    300 ms, two candidates are refused. Three times a later term comes while the one
    before is being written. The power fails as soon as the second candidate has its
    answer. Then a term comes with more than the disk has room for."""
    two, three = await sit(c, 2, 3)
    await c.sleep(LONG_MS)
    await c.disk.set(1, sync_us=300_000)
    await two.send_append(9)
    for seat in (two, three):
        await c.sleep(10)
        asked = await seat.send(Method.REQUEST_VOTE, term=12 + seat.id, candidate=seat.id,
                                last_log_index=0, last_log_term=0)
    later = asyncio.ensure_future(_later_terms(c, three))
    told = await three.answer_to(asked)
    later.cancel()
    c.check(not told["granted"], expected="the vote is refused: the leader of "
            "term 9 has just been heard", observed="it is granted", node=1,
            rule=PROMISE)
    await c.power_cut(1)
    await c.disk.set(1, sync_us=0)
    await c.start(1)
    two, three = await sit(c, 2, 3)
    msg = await three.append(1)
    c.check(msg["term"] >= told["term"] >= 9,
            expected=f"node 1 told term {told['term']}, and remembers it",
            observed=f"after a power cut it is in term {msg['term']}", node=1,
            hint="A term is on disk before any answer carries it: await_store_sync. "
                 "And what if it has changed by the time that is over?")
    await c.disk.set(1, room=0)
    c.may_give_up(1)
    await two.send_append(20, 0, 0, [(20, bytes(9000))])
    await c.sleep(NEAR_MS)
    await three.send(Method.REQUEST_VOTE, term=30, candidate=3, last_log_index=0,
                     last_log_term=0)
    await c.sleep(NEAR_MS)
    await c.power_cut(1)
    await c.disk.set(1, full=1 << 30)
    await c.start(1)


@test("Promises are kept by a clock that only runs", part="A", points=2,
      peers=[2, 3], config=WATCH, clocks={1: 0.9}, worlds=("sim",),
      needs="refuses", rule=ENDS,
      hint="node_now_us only runs; the wall clock may jump, either way.")
async def own_clock(c):
    """The voter's clock is 10 % slow, so that its 2000 ms are 2222; and its
    wall clock jumps by hours, to and fro."""
    two, three = await sit(c, 2, 3)
    await c.sleep(LONG_MS)
    heard_ms = c.now_ms()
    await two.append(3)
    await c.jump_wall(1, HOUR_MS)
    await refused(c, three, 4, "the leader has just been heard, whatever "
                                  "the wall clock says")
    await until_ms(c, heard_ms + PROMISE_MS / 0.9 - NEAR_MS)
    await refused(c, three, 4, "by the node's own, slow clock the promise "
                                  "stands")
    await c.jump_wall(1, -3 * HOUR_MS)
    await until_ms(c, heard_ms + PROMISE_MS / 0.9 + NEAR_MS)
    await granted(c, three, 4, "the promise is over, whatever the wall clock "
                               "says")
