"""Lab 3, part B: what a leader spends: messages, bytes, round trips.

These run in the simulated world alone: on a busy machine calls time out and
are made again, rightly, and no count holds.
"""

from __future__ import annotations

import asyncio
from typing import Any, List

from conclave import (WIDTH_HINT, Cluster, Follower, Speed, backlogs,
                      check_ends_under_load, follow, long_durations_ms,
                      suspend)

from .causes import test
from .words import (LEADERS, READS, SLOW, guesses, others, sent_entries,
                    stored, until_led)

BUDGET = "labs/3-replication/README.md, The message budget"
_ENTRY_HEAD_BYTES = 12


def propose_all(c: Any, names: List[bytes]) -> "asyncio.Future[Any]":
    """Proposes all of them at once."""
    return asyncio.gather(*(asyncio.ensure_future(c.log.propose(1, name))
                            for name in names))


async def quiet(c: Any, *seats: Follower) -> None:
    """Waits until these have stored all that there is, and know it."""
    await c.until(lambda: all(
        seat.log and seat.told_commit() >= len(seat.log)
        and len(seat.log) == len(seats[0].log) for seat in seats),
        what="every peer has all entries and knows that they are committed")


@test("A leader pipelines AppendEntries requests",
      part="B", points=1, peers=[2, 3], config=SLOW,
      needs="commits", worlds=("sim",), rule=BUDGET)
async def pipelines(c):
    """No peer replies. One command is proposed and sent. A second command must
    then be sent while the first is still unanswered."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await c.log.propose(1, b"first")
    two.holding = three.holding = True
    first = propose_all(c, [b"a"])
    await c.until(lambda: any(b"a" == data for one in two.held
                              for _, data in one.msg["entries"]),
                  what="node 1 sends 'a' to node 2", limit_s=0.5,
                  hint="Send a new entry at once, not with the next heartbeat. "
                       "Wake the peers' coroutines when the leader appends an "
                       "entry.")
    second = propose_all(c, [b"b"])
    await c.until(lambda: any(b"b" == data for one in two.held
                              for _, data in one.msg["entries"]), limit_s=0.5,
                  what="node 1 sends 'b' to node 2 before node 2 has "
                       "acknowledged 'a'",
                  hint="Do not wait for a reply before you send the next "
                       "entries. Up to append_window calls may be in flight "
                       "per peer.")
    last = two.held[-1].msg
    with c.aside():
        c.check([data for _, data in last["entries"]] == [b"b"],
                expected="the request carries only 'b', because 'a' is "
                         "already in flight",
                observed=f"the request carries {len(last['entries'])} entries "
                         f"after index {last['prev_log_index']}",
                hint="Advance nextIndex when you send entries, not when they "
                     "are acknowledged.")
    await two.release()
    await three.release()
    made = await first + await second
    c.check(all(one.ok for one in made), expected="both commands are committed",
            observed=", ".join(one.text or one.outcome for one in made))


@test("A slow follower, or a past outage, does not delay commits",
      part="B", points=1,
      nodes=3, config=SLOW, needs="commits", worlds=("sim",),
      rule="Raft paper, section 5.3 (an entry is committed when a majority has "
           "it)")
async def one_is_slow(c):
    """Five commands are proposed one after another while one follower's sync
    takes 400 ms. Five more are proposed while that follower's messages take
    300 ms each way. Then each follower's replies are lost, each is down, and
    the leader is repeatedly deposed and elected again. After each kind of
    outage, commands must be about as fast as before."""
    lead, _ = await c.wait_for_leader()
    slow = next(node for node in c.ids if node != lead)
    usual_ms = await slowest_of_five(c, lead, "all nodes are fast")

    async def check_as_usual(why: str) -> None:
        slowest_ms = await slowest_of_five(c, lead, why)
        c.check(slowest_ms < usual_ms + 95, node=lead,
                expected=f"commands are not much slower while {why}; with fast "
                         f"nodes they take up to {usual_ms:.0f} ms",
                observed=f"one command took {slowest_ms:.0f} ms",
                hint="Wait only for a majority before you commit. Do not wait "
                     "for one peer before you send to another.")

    await c.disk.set(slow, sync_us=400_000)
    await check_as_usual(f"node {slow}'s disk is slow")
    await c.disk.set(slow, sync_us=100)
    await c.log.all_applied()
    await c.link(slow, "*", delay_ms=300)
    await c.link("*", slow, delay_ms=300)
    await check_as_usual(f"node {slow}'s links are slow")
    await c.heal()
    await _check_speed_after_outages(c, lead)


async def _check_speed_after_outages(c: Cluster, leader: int) -> None:
    """Each outage ends more calls without a reply than fit into the window."""
    calls = c.config["append_window"] + 1
    speed = Speed(c, "a command",
                  lambda turn: c.log.propose(leader, b"timed %d" % turn))
    hint = ("Whatever becomes of a call, it must not count as in flight "
            "forever. A peer that replies again must get new entries at once.")

    async def propose_and_wait(wait_ms: int) -> None:
        await c.log.propose(leader, b"at %d ms" % c.now_ms(), within_ms=20)
        await c.sleep(wait_ms)

    async def recovered_leader() -> int:
        await c.sleep(4 * c.config["heartbeat_ms"])
        made = await c.log.commit(b"recovered at %d ms" % c.now_ms())
        await c.log.all_applied()
        return made.node

    await speed.measure()
    for is_down in False, True:
        for node in others(c, leader):
            await (c.kill(node) if is_down else c.cut_one_way(node, leader))
            for _ in range(calls):
                await propose_and_wait(c.config["heartbeat_ms"])
            await (c.start(node) if is_down else c.heal())
            leader = await recovered_leader()
        await speed.check(BUDGET, hint)
    for _ in range(calls):
        await c.partition(*([node] for node in c.ids))
        await propose_and_wait(c.config["election_max_ms"] + 100)
        await c.heal()
        await c.cut(*others(c, leader))  # Only the longest log can win.
        await c.sleep(c.config["heartbeat_ms"] + c.config["election_max_ms"])
        leader, _ = await c.wait_for_leader()
    leader = await recovered_leader()
    await speed.check(BUDGET, hint)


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


@test("A late rejection does not undo an acknowledgement", part="B", points=1,
      peers=[2, 3], config=SLOW, needs="pipelines", worlds=("sim",),
      rule="Raft paper, Figure 2, State: matchIndex[] increases monotonically")
async def late_rejection(c):
    """The second of two requests arrives first, and its rejection is delayed.
    The follower then stores the first request, a duplicate of the second, and a
    third. The rejection reaches the leader last."""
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
                      what=f"node 1 sends '{name.decode()}' to node 2")
    early = next(one for one in two.held if one.msg["entries"])
    late, two.held = two.held[-1], []
    conflict_index = len(two.log) + 1
    await two.answer(early)
    two.log.append((term, b"b"))
    two.holding = False
    asked.append(propose_all(c, [b"third"]))
    await stored(c, two, b"third")
    await two.asked_on.reply(late, term=term, success=False,
                             conflict_index=conflict_index, conflict_term=0)
    c.note(f"node 2 acknowledges all entries up to {len(two.log)}; then an "
           f"older rejection with conflict_index {conflict_index} arrives")
    start, last = len(two.appends), len(two.log)
    await propose_all(c, [b"c"])
    await quiet(c, two, three)
    low = min(msg["prev_log_index"] for msg in guesses(two, start))
    c.check(low >= last, expected="later requests have a prev_log_index of at "
                                  f"least {last}, because node 2 has "
                                  "acknowledged that entry",
            observed=f"an AppendEntries with prev_log_index {low}",
            hint="Never set nextIndex below matchIndex + 1, whatever a "
                 "rejection says.")


async def _fill_wide_window(c: Cluster, two: Follower, count: int) -> None:
    """Commands and a CONFIRM follow a request that is in flight. A reply to
    that request says nothing about them, however many others have left."""
    c.note(f"{count} commands arrive one by one after a first; node 2 replies "
           "only to the request with the first")
    two.holding = True
    start = len(two.appends)
    first = propose_all(c, [b"ahead of %d.%d" % (start, count)])
    oldest, *_ = await c.until(
        lambda: [frame for frame in two.held if frame.msg["entries"]],
        what="node 1 sends the first command to node 2")
    later = [asyncio.ensure_future(c.log.confirm(1))]
    with c.story.quiet():
        for number in range(count):
            await c.sleep(2)
            later.append(asyncio.ensure_future(
                c.log.propose(1, b"wide %d.%d" % (start, number))))
        two.held.remove(oldest)
        await two.answer(oldest)
        await c.sleep(50)
        confirmed, *proposed = later
        c.check(not confirmed.done() or confirmed.result() != "OK", rule=READS,
                expected="CONFIRM keeps waiting, because no peer has answered a "
                         "request that was sent after it",
                observed="it returned OK", violates="confirmed")
        await two.release()
        made = await first + await asyncio.gather(*proposed)
        await confirmed
    c.check(all(proposal.ok for proposal in made),
            expected=f"all {len(made)} commands are committed",
            observed=f"{sum(not proposal.ok for proposal in made)} returned an error")
    places = [index for index, _ in sent_entries(two, start)]
    c.check(len(places) == len(set(places)),
            expected="every entry is sent once, because no message was lost",
            observed=f"{len(places)} entries were sent, of which "
                     f"{len(set(places))} were distinct")


@test("At most append_window requests are in flight per peer", part="B",
      points=1, peers=[2, 3], config=dict(SLOW, append_window=4),
      clusters=[{"config": {"append_window": 512}}, {}],
      needs="commits", worlds=("sim",), rule=BUDGET)
async def batches(c):
    """Three commands are committed, and 1200 are proposed while no peer replies.
    At most append_window requests may be in flight. Then the peers reply, and
    more entries are waiting than fit into one request. Finally, a few large
    commands arrive one by one while no peer replies. In a second cluster, the
    window is 512, and up to 300 commands arrive one by one."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await propose_all(c, [b"first %d" % one for one in range(3)])
    await quiet(c, two, three)
    if c.config["append_window"] > 4:
        three.holding = True
        for count in backlogs(c.rng, count=2):
            await _fill_wide_window(c, two, count)
        return c.log.check_applied()
    two.holding = three.holding = True
    start = len(two.appends)
    asked = propose_all(c, [b"command %d" % one for one in range(1200)])
    await c.until(lambda: two.held, what="node 1 sends an AppendEntries to "
                                         "node 2")
    await c.sleep(300)
    await _check_window_and_release(c, two, three)
    made = await asked
    c.check(all(one.ok for one in made), expected="all 1200 commands are "
                                                  "committed",
            observed=f"{sum((not one.ok for one in made))} commands returned "
                     "an error")
    places = [index for index, _ in sent_entries(two, start)]
    with c.aside():
        c.check(len(places) == len(set(places)),
                expected="every entry is sent once, because no message was "
                         "lost",
                observed=f"{len(places)} entries were sent, of which "
                         f"{len(set(places))} were distinct")
    most = max(len(msg["entries"]) for msg in two.sent_since(start))
    c.check(most <= 1024, rule="docs/protocol.md, Raft's messages",
            expected="at most 1024 entries per AppendEntries",
            observed=f"one request has {most} entries")
    two.holding = three.holding = True
    large = []
    for number in range(6):
        large.append(propose_all(c, [b"%d" % number + bytes(20_000)]))
        await c.sleep(50)
    await _check_window_and_release(c, two, three)
    await asyncio.gather(*large)
    c.log.check_applied()


async def _check_window_and_release(c: Any, two: Follower, three: Follower
                                    ) -> None:
    held = len(two.held)
    c.check(held <= 4, expected="at most append_window (4) requests are in "
                                "flight to node 2",
            observed=f"{held} AppendEntries are unanswered",
            hint="When append_window requests are in flight, wait for a reply. "
                 "Then send the entries that have accumulated as one batch.")
    await two.release()
    await three.release()


@test("A request carries at most append_max_bytes of entries",
      part="B", points=1,
      peers=[2, 3], config=dict(SLOW, append_max_bytes=4096),
      needs="commits", worlds=("sim",), rule=BUDGET)
async def requests_are_bounded(c):
    """Twenty commands of 1500 bytes and one of 9000 bytes are proposed at once.
    The leader must first send its peers many 1500-byte entries from an earlier
    term, without waiting for heartbeats. Then a peer misses hundreds of tiny
    commands, and catches up."""
    two, three = await follow(c, 2, 3)
    count = 24
    await two.give(1, entries=[(1, b"old %d " % one + bytes(1500))
                               for one in range(count)])
    await until_led(c, two, three)
    with c.aside():
        await _check_catch_up(c, three, count)
    repairs = len(two.appends + three.appends)
    names = [b"command %d " % one + bytes(1500) for one in range(20)]
    names.insert(10, b"large " + bytes(9000))
    asked = propose_all(c, names)
    most = 10 * len(names) + repairs
    while not asked.done() and len(two.appends + three.appends) <= most:
        await asyncio.sleep(0.001)
    two.holding = three.holding = not asked.done()  # no answers to a flood
    busiest = max(two, three, key=lambda seat: len(seat.appends))
    last = busiest.appends[-1].msg
    c.check(asked.done(), expected="all commands are committed",
            observed=f"the commands are not committed after {most} requests; "
                     f"the last request to node {busiest.id} has "
                     f"{len(last['entries'])} entries after index "
                     f"{last['prev_log_index']}",
            hint="An entry larger than append_max_bytes must be sent in a "
                 "request with no other entries."
                 if not last["entries"] else None)
    made = await asked
    c.check(all(one.ok for one in made), expected="all commands are committed",
            observed=f"{sum((not one.ok for one in made))} commands are not "
                     "committed")
    await _catch_up_on_tiny_commands(c, two, three)
    for seat in (two, three):
        for msg in seat.sent_since():
            sizes = [_ENTRY_HEAD_BYTES + len(data) for _, data in msg["entries"]]
            c.check(sum(sizes) <= 4096 or len(sizes) == 1,
                    expected="a request carries at most 4096 bytes of entries, "
                             "or a single entry",
                    observed=f"the request carries {len(sizes)} entries with "
                             f"{sum(sizes)} bytes in total")


async def _check_catch_up(c: Cluster, seat: Follower, count: int) -> None:
    """An idle leader sends `count` entries to a peer whose log is empty."""
    interval_s = c.config["heartbeat_ms"] / 1000
    await c.until(lambda: seat.log, what=f"node {seat.id} receives entry 1",
                  limit_s=2 * count * interval_s)
    await c.until(lambda: len(seat.log) >= count, limit_s=2 * interval_s,
                  what=f"node {seat.id} receives all {count} entries within two "
                       "heartbeat intervals of the first",
                  observed=lambda: f"it has {len(seat.log)}",
                  rule="labs/3-replication/README.md, Task 10b",
                  hint="After a success, continue at once with the entries that "
                       "did not fit into the request.")


async def _catch_up_on_tiny_commands(c: Any, two: Follower, three: Follower
                                     ) -> None:
    """Node 3 lacks more tiny entries than fit into one request."""
    count = c.config["append_max_bytes"] // _ENTRY_HEAD_BYTES
    three.holding = True
    await propose_all(c, [b"%d" % one for one in range(count)])
    three.holding = False
    await quiet(c, two, three)


@test("Each entry is sent to a peer once if no message is lost", part="B",
      points=1, peers=[2, 3], config=dict(SLOW, append_max_bytes=8192),
      needs="commits", worlds=("sim",), rule=BUDGET)
async def nothing_sent_twice(c):
    """Forty commands of 1000 bytes are proposed, some sequentially and some
    concurrently. Then the cluster is idle for ten heartbeat intervals.
    Finally, the leader is paused for about an hour."""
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
                expected=f"{len(seat.log)} entries are sent to node {seat.id}, "
                         "each once",
                observed=f"{len(places)} entries were sent, some more than "
                         "once",
                hint="Advance nextIndex when you send entries. Heartbeats to "
                     "an up-to-date peer carry no entries.")
    idle = len(two.appends) - start
    c.check(9 <= idle <= 12, expected="about ten heartbeats in ten idle "
                                      "heartbeat intervals",
            observed=f"{idle} AppendEntries to node 2",
            rule=LEADERS + " 1")
    for duration_ms in long_durations_ms(c):
        await c.pause(1)
        await c.sleep(c.config["election_min_ms"])
        await suspend(c, 1, duration_ms)
        start = len(two.appends)
        await c.resume(1)
        await c.until(lambda: len(two.appends) > start, rule=LEADERS + " 1",
                      what="node 1 sends heartbeats again", hint=WIDTH_HINT)


@test("Each sequential command costs at most two requests per peer",
      part="B", points=1,
      peers=[2, 3], config=SLOW, needs="commits", worlds=("sim",),
      rule=BUDGET)
async def requests_are_counted(c):
    """Thirty commands are proposed, each after the previous one returns. For
    each command, the leader may send one request with the entry and one more to
    announce the commit."""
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
            expected="one or two AppendEntries per command and peer: 30 to "
                     f"{60 + beats + 2:.0f} in total",
            observed=f"{count} AppendEntries were sent to node 2",
            hint="Send each new entry to every peer at once, not with the next "
                 "heartbeat."
                 if count < 30 else
                 "The new commit index can wait for the next request, which "
                 "carries leader_commit anyway.")


async def _confirm_together(c: Cluster, two: Follower, three: Follower,
                            count: int) -> None:
    two.holding = three.holding = True
    start = len(two.appends)
    asked = [asyncio.ensure_future(c.log.confirm(1)) for _ in range(count)]
    await c.sleep(300)
    early = sum(task.done() and task.result() == "OK" for task in asked)
    c.check(not early, expected="no CONFIRM returns OK while no peer replies",
            observed=f"{early} of {count} did", violates="confirmed")
    await two.release()
    await three.release()
    failed = sum(reply != "OK" for reply in await asyncio.gather(*asked))
    c.check(not failed, expected=f"all {count} CONFIRM requests return OK",
            observed=f"{failed} CONFIRM requests did not return OK")
    sent = len(two.appends) - start
    c.check(sent <= 10, expected="at most 10 AppendEntries per peer for all "
                                 f"{count} requests",
            observed=f"{sent} AppendEntries were sent to node 2",
            hint="Let all callers that arrive before the next request is sent "
                 "share that request.")


@test("Concurrent await_leadership calls stay within the budget",
      part="B", points=1,
      peers=[2, 3], config=dict(SLOW, append_window=4),
      needs="commits", worlds=("sim",), rule=READS)
async def rounds_are_shared(c):
    """Up to 300 clients send CONFIRM at once while no peer replies. Then one
    client sends CONFIRM repeatedly. A peer that is not needed for the majority
    must still get its heartbeats. Finally, a CONFIRM must return while others
    keep arriving."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await quiet(c, two, three)
    for count in backlogs(c.rng, count=3):
        await _confirm_together(c, two, three, count)
    before = {seat: len(seat.appends) for seat in (two, three)}
    for _ in range(7):
        await c.sleep(c.config["heartbeat_ms"] / 2)
        await c.log.confirm(1)
    for seat, start in before.items():
        c.check(len(seat.appends) - start >= 3, rule=LEADERS + " 1",
                expected=f"node {seat.id} receives at least three "
                         "AppendEntries in three and a half heartbeat "
                         "intervals",
                observed=f"{len(seat.appends) - start} AppendEntries were "
                         "sent",
                hint="Keep a separate heartbeat deadline for each peer.")
    await c.link(1, "*", delay_ms=100)
    await check_ends_under_load(
        c, lambda: c.log.confirm(1), lambda _: c.log.confirm(1), 30,
        what="a CONFIRM returns", load="another CONFIRM arrives",
        hint="A caller needs replies to requests that were sent after its "
             "own call. Later callers must not prolong its wait.")
