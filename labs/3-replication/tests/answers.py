"""Lab 3, part B: answers that come late, in another order, or not at all.

What is counted here is counted in the simulated world alone: on a busy machine
calls time out and are made again, rightly.
"""

from __future__ import annotations

import asyncio
from typing import Any, List

from conclave import Follower, Frame, follow

from ._retries import _check_confirmed, _check_waits, _outcome, _until_committed
from .causes import test
from .traffic import BUDGET, quiet
from .words import (KEEN, LEADERS, READS, SLOW, SOON_S,
                    guesses, next_appends, sent_entries, stored,
                    until_led)

IMPATIENT = dict(SLOW, rpc_timeout_ms=200)
SLOW_DISK = dict(SLOW, store_sync_ms=200)


async def under_way(c: Any, seat: Follower, names: List[bytes]
                    ) -> "tuple[List[asyncio.Task[Any]], List[Frame]]":
    """Proposes commands so that each leaves in a request of its own, which the
    seat keeps: the proposals, the requests. Two leave without an answer, since
    pipelines has passed. Nothing demands more of a leader."""
    asked = []
    for place, name in enumerate(names):
        asked.append(asyncio.ensure_future(c.log.propose(1, name)))
        if place >= 2:
            await c.sleep(100)
            continue
        await c.until(lambda: any(data == name for one in seat.held
                                  for _, data in one.msg["entries"]),
                      what=f"node 1 sends '{name.decode()}' to node {seat.id} "
                           "without waiting for earlier replies",
                      limit_s=SOON_S)
    return asked, [one for one in seat.held if one.msg["entries"]]


async def refuse(seat: Follower, frame: Frame, index: int) -> None:
    """As a follower whose log was too short when the request came."""
    await seat.asked_on.reply(frame, term=seat.term, success=False,
                              conflict_index=index, conflict_term=0)


@test("Reordered requests resend no acknowledged entry", part="B",
      points=1, peers=[2, 3], config=SLOW, needs="pipelines", worlds=("sim",),
      rule=BUDGET)
async def overtaking_requests(c):
    """Three requests are in flight to a follower (or two, if the leader allows
    only two). The network reorders the requests, so the follower can store
    only the first request's entry. In the first round, the follower's replies
    arrive in request order. In the second round, a rejection arrives first.
    Later requests are answered in reverse order."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    for names in ([b"a", b"b", b"c"], [b"d", b"e", b"f"]):
        await quiet(c, two, three)
        base = len(two.log)
        two.holding = True
        asked, frames = await under_way(c, two, names)
        start = len(two.appends)
        if names[0] == b"a":
            await two.answer(frames[0])
            await refuse(two, frames[1], base + 1)
        else:
            await refuse(two, frames[1], base + 1)
            await c.sleep(20)
            await two.answer(frames[0])
        await c.sleep(20)
        confirmed = len(two.appends)
        for frame in frames[2:]:
            await refuse(two, frame, base + 1)
            await c.sleep(20)
        left = [one for one in two.held if one not in frames]
        two.held.clear()
        for frame in reversed(left):
            await two.answer(frame)
            await c.sleep(20)
        await two.release()
        made = await asyncio.gather(*asked)
        c.check(all(one.ok for one in made), expected="all commands are "
                                                      "committed",
                observed=", ".join(one.text or one.outcome for one in made))
        await c.until(lambda: len(two.log) == base + 3,
                      what="node 2 stores all three entries")
        since = guesses(two, start if names[0] == b"a" else confirmed)
        lowest = min((msg["prev_log_index"] for msg in since), default=base + 1)
        c.check(lowest > base,
                expected=f"prev_log_index is at least {base + 1}, because node "
                         "2 has acknowledged that entry",
                observed=f"an AppendEntries with prev_log_index {lowest}",
                rule=LEADERS + " 3",
                hint="Keep nextIndex above matchIndex, whatever a rejection "
                     "says.")


@test("A leader repairs a log without the follower's help", part="B", points=1,
      peers=[2, 3], config=KEEN, logs={1: [1, 1, 2]},
      needs="sends_heartbeats", rule=LEADERS + " 3")
async def no_hint(c):
    """A follower with an empty log rejects the first requests and leaves
    conflict_index at 0."""
    two, three = await follow(c, 2, 3)
    two.holding = True
    await until_led(c, two, three)
    for frame in two.held:
        await refuse(two, frame, 0)
    two.held.clear()
    two.holding = False
    await c.until(lambda: len(two.log) >= 4 and two.log == three.log,
                  what="node 2 receives the leader's whole log", limit_s=SOON_S,
                  hint="After a rejection, move nextIndex back and retry, but "
                       "keep nextIndex at least matchIndex + 1, whatever the "
                       "reply says."
                       if three.log else None)


@test("Half of an even cluster cannot commit or confirm a leader",
      part="B", points=1, ids=[1, 2, 3, 4], peers=[2, 3, 4], config=KEEN,
      clusters=[{"ids": tuple(range(16)), "peers": (0, 15, *range(2, 15))}, {}],
      needs="commits", rule=LEADERS + " 4",
      about="apply-committed", safety=True)
async def half_commits_nothing(c):
    """One of three peers stores the entries, and later a second peer does too.
    Two of four nodes must neither commit an entry nor confirm the leader,
    before or after the leader's first commit. Neither may eight of 16 nodes, in
    a second cluster."""
    size = len(c.ids)
    half = f"only {size // 2} of {size} nodes"
    hint = (f"A majority of {size} is {size // 2 + 1}, both for committing "
            "entries and for await_leadership.")
    for peer in c.spec.peers:  # The node finds all of them with its first dials.
        await c.peer(peer)
    two, three, *rest = await follow(c, *c.spec.peers)
    for seat in three, *rest[size // 2 - 2:]:
        seat.holding = True
    await until_led(c, two, three, *rest)
    asked = asyncio.ensure_future(c.log.propose(1, b"a"))
    confirmed = asyncio.ensure_future(c.log.confirm(1))
    with c.aside():
        await stored(c, two, b"a")
    await next_appends(c, two)
    _check_waits(c, confirmed, "CONFIRM (a call to await_leadership) keeps waiting, "
                 f"because {half} acknowledge the leader", hint, READS)
    c.check(two.told_commit() == 0 and not c.log.applied(1)
            and _outcome(asked) != "OK",
            expected=f"no entry is committed, because {half} "
                     "have stored any entries",
            observed=f"leader_commit is {two.told_commit()}, and node 1 has "
                     f"applied {len(c.log.applied(1))} entries",
            node=1,
            hint=hint)
    three.held.clear()
    three.holding = False
    await _until_committed(c, await asked, "the command is committed, because a "
                           "majority has stored it")
    if await confirmed != "OK":
        await _check_confirmed(c, await c.log.confirm(1),
                               "CONFIRM returns OK, because a majority replies")

    three.holding = True
    c.note(f"node {three.id} stops replying, now that the leader's no-op is committed")
    confirmed = asyncio.ensure_future(c.log.confirm(1))
    await next_appends(c, two)
    c.check(not confirmed.done() or confirmed.result() != "OK", rule=READS,
            expected="CONFIRM (a call to await_leadership) keeps waiting, "
                     f"because {half} acknowledge the leader",
            observed="CONFIRM returned OK",
            hint=hint)
    await three.release()
    await confirmed


@test("Reordered successful replies never lower matchIndex", part="B",
      points=1, peers=[2, 3], config=SLOW_DISK, needs="pipelines",
      worlds=("sim",),
      rule="Raft paper, Figure 2, State: matchIndex[] increases monotonically")
async def answers_overtake(c):
    """Two requests are answered in reverse order before the leader's own sync
    finishes. When the sync finishes, the entries must be committed, although no
    further reply arrives."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await quiet(c, two, three)
    base = len(two.log)
    two.holding = three.holding = True
    asked, frames = await under_way(c, two, [b"a", b"b"])
    for frame in frames:
        two.log += frame.msg["entries"]
    for frame in reversed(frames):
        await two.asked_on.reply(
            frame, term=two.term, success=True,
            match_index=frame.msg["prev_log_index"]
            + len(frame.msg["entries"]))
    await c.sleep(3 * c.config["store_sync_ms"])
    c.check(all(one.done() for one in asked),
            expected=f"entries up to {base + 2} are committed, because node 2 "
                     "acknowledged them and node 1 has synced them",
            observed=f"{sum((one.done() for one in asked))} of the two "
                     "proposals returned",
            node=1,
            hint="Raise matchIndex to the index that a reply acknowledges, but "
                 "never lower matchIndex.")
    await two.release()
    await three.release()
    await quiet(c, two, three)
    places = [index for index, _ in sent_entries(two)]
    with c.aside():
        c.check(len(places) == len(set(places)),
                expected="every entry is sent once, because all were "
                         "acknowledged",
                observed=f"entries {places} were sent to node 2", rule=BUDGET)


@test("A silent peer gets one request per heartbeat and no resent entries",
      part="B", points=1, peers=[2, 3], config=IMPATIENT,
      needs="commits", worlds=("sim",), rule=BUDGET)
async def silent_peer_budget(c):
    """Three commands are sent to a peer that stays silent for twelve heartbeat
    intervals. Calls time out after a fifth of an interval. For four more
    intervals, clients send PROPOSE and CONFIRM. Then the peer replies again."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await quiet(c, two, three)
    three.holding = True
    start = len(three.appends)
    for name in (b"a", b"b", b"c"):
        await c.log.propose(1, name)
    await c.sleep(12 * c.config["heartbeat_ms"])
    count = len(three.appends) - start
    c.check(count <= 3 + 12 + 2, expected="at most 17 AppendEntries: one per "
                                          "command and one per heartbeat "
                                          "interval",
            observed=f"{count} AppendEntries were sent to node 3",
            hint="After a failed call, wait for the next heartbeat before you "
                 "call that peer again.")
    before, began_ms = len(three.appends), c.now_ms()
    while c.now_ms() < began_ms + 4 * c.config["heartbeat_ms"]:
        await c.log.confirm(1)
        await c.log.propose(1, b"at %d ms" % c.now_ms())
        await c.sleep(300)
    count = len(three.appends) - before
    most = int(c.now_ms() - began_ms) // c.config["heartbeat_ms"] + 2
    c.check(count <= most, expected="node 3 has long been silent, so it gets "
                                    "one request per heartbeat interval "
                                    "regardless of client activity: at most "
                                    f"{most}",
            observed=f"{count} AppendEntries were sent to node 3",
            hint="Do not send extra requests to a silent peer for a new entry "
                 "or for await_leadership.")
    places = [index for index, _ in sent_entries(three, start)]
    c.check(len(places) == len(set(places)),
            expected="no entry is sent twice to a peer that does not reply",
            observed=f"entries {places} were sent to node 3",
            hint="The entries may have arrived although the call failed. When "
                 "the next heartbeat is due, send an empty request whose "
                 "prev_log_index is the last entry that you sent.")
    three.held.clear()
    three.holding = False
    await c.until(lambda: three.log == two.log, rule=LEADERS + " 3",
                  what="node 3's log catches up with node 2's log after node "
                       "3 starts replying",
                  hint="When a call fails, stop counting it as in flight.")


@test("A follower's acknowledgements still count after its calls fail",
      part="B", points=1, ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], config=KEEN,
      needs="commits", worlds=("sim",),
      rule="docs/protocol.md, Frames (failed calls)")
async def confirmed_stays(c):
    """Node 2 acknowledges a command, and then replies with errors or not at
    all. After that, node 3 stores the command, so three of five nodes have
    stored it."""
    two, three, *rest = await follow(c, 2, 3, 4, 5)
    await until_led(c, two, three, *rest)
    for seat in rest:
        seat.holding = True
    for name in b"errors", b"silence":
        two.failing = two.holding = False
        three.stop_at(len(three.log))
        asked = asyncio.ensure_future(c.log.propose(1, name))
        await stored(c, two, name)
        await next_appends(c, two, 2)
        two.failing, two.holding = True, name == b"silence"
        await next_appends(c, two, 3)
        three.most = None
        await c.until(asked.done,
                      f"'{name.decode()}' is committed, because nodes 2 and 3 "
                      "have acknowledged it", limit_s=SOON_S,
                      hint="Never lower matchIndex within a term, even when "
                           "later calls fail.")


@test("A leader does not flood a follower that makes no progress",
      part="B", points=1,
      peers=[2, 3], config=KEEN, needs="commits", worlds=("sim",),
      rule=BUDGET, liberty="*")
async def full_follower_budget(c):
    """For ten heartbeat intervals, node 3 replies with success but acknowledges
    no new entries. Then it stores entries again."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await quiet(c, two, three)
    three.most = len(three.log)
    start = len(three.appends)
    made = await c.log.propose(1, b"a")
    c.check(made.ok, expected="'a' is committed, because node 2 has stored it",
            observed=f"node 1 replied {made.text or made.outcome}")
    await c.sleep(10 * c.config["heartbeat_ms"])
    count = len(three.appends) - start
    # One may ask where the log ends, and the next bring what is missing there.
    c.check(count <= 46,
            expected="at most 46 AppendEntries (about four per "
                     "heartbeat interval)",
            observed=f"{count} AppendEntries were sent to node 3",
            hint="If a successful reply acknowledges nothing new, wait for the "
                 "next heartbeat before you send the entries again.")
    three.most = None
    await c.until(lambda: three.log == two.log, what="node 3 receives 'a'")


@test("A leader does not flood a follower that has lost its log",
      part="B", points=1, peers=[2, 3], config=KEEN, needs="commits",
      worlds=("sim",), rule=BUDGET, liberty="*")
async def lost_log_budget(c):
    """Node 3 loses its log, which Raft does not allow. Its rejections must not
    make the leader retry in a tight loop."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await c.log.propose(1, b"a")
    await quiet(c, two, three)
    three.log.clear()
    start = len(three.appends)
    await c.sleep(10 * c.config["heartbeat_ms"])
    count = len(three.appends) - start
    c.check(count <= 26,
            expected="at most 26 AppendEntries (about two per "
                     "heartbeat interval)",
            observed=f"{count} AppendEntries were sent to node 3",
            hint="If a follower rejects a request at or below its matchIndex, "
                 "do not search further back. Retry with the next heartbeat.")
    made = await c.log.propose(1, b"b")
    c.check(made.ok, expected="'b' is committed, because node 2 has stored it",
            observed=f"node 1 replied {made.text or made.outcome}")
