"""Lab 3, part B: what a leader spends: messages, bytes, round trips.

These run in the simulated world alone: on a busy machine calls time out and
are made again, rightly, and no count holds.
"""

from __future__ import annotations

import asyncio
from typing import Any, List

from conclave import Follower, follow, test

from .words import (LEADERS, READS, SLOW, guesses, sent_entries,
                    until_led)

BUDGET = ("the leader's budget (handout/runtime/config.h, append_max_bytes, "
          "append_window)")


def propose_all(c: Any, names: List[bytes]) -> "asyncio.Future[Any]":
    """Proposes all of them at once."""
    return asyncio.gather(*(asyncio.ensure_future(c.log.propose(1, name))
                            for name in names))


async def quiet(c: Any, *seats: Follower) -> None:
    """Waits until these have stored all that there is, and know it."""
    await c.until(lambda: all(
        seat.log and seat.told_commit() >= len(seat.log)
        and len(seat.log) == len(seats[0].log) for seat in seats),
        what="every peer has all entries, and knows that they are committed")


@test("The next AppendEntries does not wait for the last one's answer",
      part="B", points=1, peers=[2, 3], config=SLOW,
      needs="commits", worlds=("sim",), rule=BUDGET,
      hint="nextIndex moves when entries are sent, not when they are "
           "acknowledged; one coroutine a call, append_window of them at most.")
async def pipelines(c):
    """Nobody answers. One command is proposed and sent; then a second one,
    which must leave behind the first while that is unanswered."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await c.log.propose(1, b"first")
    two.holding = three.holding = True
    first = propose_all(c, [b"a"])
    await c.until(lambda: any(b"a" == data for one in two.held
                              for _, data in one.msg["entries"]),
                  what="'a' is sent to node 2", limit_s=0.5)
    second = propose_all(c, [b"b"])
    await c.until(lambda: any(b"b" == data for one in two.held
                              for _, data in one.msg["entries"]), limit_s=0.5,
                  what="'b' is sent to node 2, which has not answered for 'a'")
    last = two.held[-1].msg
    c.check([data for _, data in last["entries"]] == [b"b"],
            expected="'b' alone: 'a' is under way already",
            observed=f"{len(last['entries'])} entries behind "
                     f"{last['prev_log_index']}")
    await two.release()
    await three.release()
    made = await first + await second
    c.check(all(one.ok for one in made), expected="both are committed",
            observed=", ".join(one.text or one.outcome for one in made))


@test("One slow follower of two costs nobody any time", part="B", points=1,
      nodes=3, config=SLOW, needs="commits", worlds=("sim",),
      rule="an entry is committed when a majority has it (Raft paper, section "
           "5.3)",
      hint="Who is waited for? A majority, before an entry is committed; nobody "
           "before the next request leaves.")
async def one_is_slow(c):
    """Five commands, one after the other, while a follower's disk takes 400 ms
    for a sync; then while its messages take 300 ms each way."""
    lead, _ = await c.wait_for_leader()
    slow = next(node for node in c.ids if node != lead)
    usual_ms = await slowest_of_five(c, lead, "all are quick")

    async def check_as_usual(why: str) -> None:
        slowest_ms = await slowest_of_five(c, lead, why)
        c.check(slowest_ms < usual_ms + 95, node=lead,
                expected=f"no command takes much longer while {why}: when all "
                         f"are quick they need up to {usual_ms:.0f} ms",
                observed=f"one took {slowest_ms:.0f} ms")

    await c.disk.set(slow, sync_us=400_000)
    await check_as_usual(f"node {slow}'s disk is slow")
    await c.disk.set(slow, sync_us=100)
    await c.log.all_applied()
    await c.link(slow, "*", delay_ms=300)
    await c.link("*", slow, delay_ms=300)
    await check_as_usual(f"node {slow} is far away")


async def slowest_of_five(c: Any, lead: int, why: str) -> float:
    """Five commands, one after the other: how long one took at most."""
    slowest_ms = 0.0
    for number in range(5):
        began_ms = c.now_ms()
        made = await c.log.propose(lead, b"%d while %s"
                                   % (number, why.encode()))
        slowest_ms = max(slowest_ms, c.now_ms() - began_ms)
        c.check(made.ok, expected=f"the command is committed while {why}",
                observed=made.text or made.outcome, node=lead)
    return slowest_ms


@test("A rejection that comes late takes back nothing", part="B", points=1,
      peers=[2, 3], config=SLOW, needs="pipelines", worlds=("sim",),
      rule="Raft paper, Figure 2, State: matchIndex[] increases monotonically",
      hint="nextIndex never goes back behind matchIndex + 1, whatever a "
           "rejection says.")
async def late_rejection(c):
    """Two requests are under way. The network turns their order round: the
    second is refused, which node 2 tells late; both come again, and succeed.
    The success is heard first, then the rejection."""
    two, three = await follow(c, 2, 3)
    term = await until_led(c, two, three)
    await c.log.propose(1, b"first")
    await quiet(c, two, three)
    two.holding = True
    asked = []
    for name in (b"a", b"b"):
        count = len(two.held)
        asked.append(propose_all(c, [name]))
        await c.until(lambda: any(msg.msg["entries"]
                                  for msg in two.held[count:]), limit_s=0.5,
                      what=f"'{name.decode()}' is sent to node 2")
    early = next(one for one in two.held if one.msg["entries"])
    late, two.held = two.held[-1], []
    two.log += [(term, b"a"), (term, b"b")]
    await two.asked_on.reply(late, term=term, success=True,
                             match_index=len(two.log))
    await two.asked_on.reply(early, term=term, success=False,
                             conflict_index=1, conflict_term=0)
    c.note(f"node 2 says that it holds all up to {len(two.log)}; then a "
           "rejection of before arrives, which points to entry 1")
    two.holding = False
    start, last = len(two.appends), len(two.log)
    await propose_all(c, [b"c"])
    await quiet(c, two, three)
    low = min(msg["prev_log_index"] for msg in guesses(two, start))
    c.check(low >= last, expected=f"requests behind entry {last}, or later "
            "ones: so far node 2's log is known to match",
            observed=f"an AppendEntries with prev_log_index {low}")


@test("Few AppendEntries are under way, however many commands come", part="B",
      points=1, peers=[2, 3], config=dict(SLOW, append_window=4),
      needs="commits", worlds=("sim",), rule=BUDGET,
      hint="An AppendEntries carries all that came since the last one left; "
           "with append_window of them under way, wait for an answer.")
async def batches(c):
    """1200 commands are proposed while nobody answers: at most append_window
    requests may be under way. Then the answers come, and what waits is more
    than one request may carry."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await quiet(c, two, three)
    two.holding = three.holding = True
    start = len(two.appends)
    asked = propose_all(c, [b"command %d" % one for one in range(1200)])
    await c.until(lambda: two.held, what="an AppendEntries is sent to node 2")
    await c.sleep(300)
    held = len(two.held)
    c.check(held <= 4, expected="at most append_window, which is 4, under way "
            "to node 2", observed=f"{held} AppendEntries without an answer")
    await two.release()
    await three.release()
    made = await asked
    c.check(all(one.ok for one in made), expected="1200 answers",
            observed=f"{sum(not one.ok for one in made)} of them are errors")
    places = [index for index, _ in sent_entries(two, start)]
    c.check(len(places) == len(set(places)),
            expected="every entry is sent once: nothing was lost",
            observed=f"{len(places)} entries were sent, {len(set(places))} "
                     "different ones")
    most = max(len(msg["entries"]) for msg in two.sent_since(start))
    c.check(most <= 1024, rule="docs/protocol.md, Raft's messages",
            expected="at most 1024 entries in an AppendEntries",
            observed=f"one has {most}")
    c.log.check_applied()


@test("A request's entries keep within append_max_bytes", part="B", points=1,
      peers=[2, 3], config=dict(SLOW, append_max_bytes=4096),
      needs="commits", worlds=("sim",), rule=BUDGET,
      hint="Fill a request up to append_max_bytes; one entry that is larger "
           "goes alone.")
async def requests_are_bounded(c):
    """Twenty commands of 1500 bytes and one of 9000, all at once. Before
    them the peers are sent eight such entries of an earlier term."""
    two, three = await follow(c, 2, 3)
    await two.give(1, entries=[(1, b"old %d " % one + bytes(1500))
                               for one in range(8)])
    await until_led(c, two, three)
    names = [b"command %d " % one + bytes(1500) for one in range(20)]
    names.insert(10, b"large " + bytes(9000))
    asked = propose_all(c, names)
    most = 10 * len(names)
    while not asked.done() and len(two.appends + three.appends) <= most:
        await asyncio.sleep(0.001)
    two.holding = three.holding = not asked.done()  # no answers to a flood
    busiest = max(two, three, key=lambda seat: len(seat.appends))
    last = busiest.appends[-1].msg
    c.check(asked.done(), expected="all are committed",
            observed=f"not after {most} requests; the last to node "
                     f"{busiest.id} has {len(last['entries'])} entries, behind "
                     f"entry {last['prev_log_index']}")
    made = await asked
    c.check(all(one.ok for one in made), expected="all are committed",
            observed=f"{sum(not one.ok for one in made)} of them are not")
    for seat in (two, three):
        for msg in seat.sent_since():
            sizes = [len(data) for _, data in msg["entries"]]
            c.check(sum(sizes) <= 4096 or len(sizes) == 1,
                    expected="at most 4096 bytes of entries in a request, or "
                             "one entry",
                    observed=f"{len(sizes)} entries of {sum(sizes)} bytes")


@test("Every entry is sent to a peer once if nothing is lost", part="B",
      points=1, peers=[2, 3], config=dict(SLOW, append_max_bytes=8192),
      needs="commits", worlds=("sim",), rule=BUDGET,
      hint="Whoever has acknowledged an entry need not be sent it again; a "
           "heartbeat to such a peer carries none.")
async def nothing_sent_twice(c):
    """Forty commands of 1000 bytes, some one by one, some together; then the
    cluster is idle for ten heartbeats."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    for number in range(20):
        await c.log.propose(1, b"one %d " % number + bytes(1000))
    await propose_all(c, [b"all %d " % number + bytes(1000)
                          for number in range(20)])
    await quiet(c, two, three)
    start = len(two.appends)
    await c.sleep(10 * c.config["heartbeat_ms"] + 500)
    for seat in (two, three):
        places = [index for index, _ in sent_entries(seat)]
        c.check(len(places) == len(set(places)) == len(seat.log),
                expected=f"{len(seat.log)} entries sent to node {seat.id}",
                observed=f"{len(places)}: some more than once")
    idle = len(two.appends) - start
    c.check(9 <= idle <= 12, expected="one heartbeat an interval while nothing "
            "happens: about ten", observed=f"{idle} AppendEntries to node 2",
            rule=LEADERS + " 1")


@test("Commands one after another take a request each", part="B", points=1,
      peers=[2, 3], config=SLOW, needs="commits", worlds=("sim",),
      rule=BUDGET,
      hint="Who learns that something is committed may wait for the next "
           "request: leader_commit rides on it.")
async def requests_are_counted(c):
    """Thirty commands, each proposed when the one before it is answered. A
    leader may tell at once that an entry is committed, by a request of its
    own; more than that it may not."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await quiet(c, two, three)
    start, began_ms = len(two.appends), c.now_ms()
    for number in range(30):
        made = await c.log.propose(1, b"command %d" % number)
        c.check(made.ok, expected="committed", observed=made.text)
    beats = (c.now_ms() - began_ms) / c.config["heartbeat_ms"]
    count = len(two.appends) - start
    c.check(30 <= count <= 60 + beats + 2,
            expected="one AppendEntries a command and peer, or two: 30 to "
                     f"{60 + beats + 2:.0f}",
            observed=f"{count} were sent to node 2")


@test("All who ask whether the leader leads share a round", part="B", points=1,
      peers=[2, 3], config=dict(SLOW, append_window=4),
      needs="commits", worlds=("sim",), rule=READS,
      hint="Whoever asks before the next round is sent waits for that one.")
async def rounds_are_shared(c):
    """Sixty clients ask CONFIRM at once, while nobody answers. Then one asks
    again and again: a peer that is not needed for that gets its heartbeats."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await quiet(c, two, three)
    two.holding = three.holding = True
    start = len(two.appends)
    asked = [asyncio.ensure_future(c.log.confirm(1)) for _ in range(60)]
    await c.sleep(300)
    await two.release()
    await three.release()
    replies = await asyncio.gather(*asked)
    c.check(all(one == "OK" for one in replies), expected="sixty times OK",
            observed=f"{sum(one != 'OK' for one in replies)} other answers")
    count = len(two.appends) - start
    c.check(count <= 10, expected="a few rounds of AppendEntries for all: 10 "
            "or less", observed=f"{count} were sent to node 2")
    before = {seat: len(seat.appends) for seat in (two, three)}
    for _ in range(7):
        await c.sleep(c.config["heartbeat_ms"] / 2)
        await c.log.confirm(1)
    for seat, start in before.items():
        c.check(len(seat.appends) - start >= 3, rule=LEADERS + " 1",
                expected=f"node {seat.id} is sent three AppendEntries or more "
                         "in three and a half heartbeat intervals",
                observed=f"{len(seat.appends) - start} were sent",
                hint="Each peer has its own time for the next heartbeat.")
