"""Lab 3, part B: what a leader may believe to be committed, and when."""

from __future__ import annotations

import asyncio
from typing import Any, List, Sequence, Tuple

from conclave import (OUTAGE_MS, STALLED_SYNC_US, Cluster, Failure, Follower,
                      check_ends_under_load, follow, leads, shows_harm)

from ._incidental import _check_lost, _supply_no_op
from ._retries import (_check_confirmed, _check_waits, _give, _until_committed,
                       _until_follower_applies)
from .causes import test
from .traffic import propose_all
from .words import (COMPLETE, DURABLE, KEEN, LEADERS, OLD_TERMS, READS, SLOW,
                    SOON_S, check_applied_are, next_appends, stored,
                    take_over, until_applied, until_led)


def check_not_committed(c: Any, seats: Sequence[Follower], index: int,
                        term: int, why: str, rule: str, hint: str) -> None:
    """The leader of a term has not said that an entry is committed, and has
    not applied it."""
    told = max(seat.told_commit(term) for seat in seats)
    done = max((act.index for act in c.log.applied(1)), default=0)
    c.check(told < index and done < index,
            expected=f"entry {index} is not committed, because {why}",
            observed=f"node 1 sent leader_commit {told} in term {term}"
            if told >= index else f"node 1 has applied entry {done}",
            rule=rule, hint=hint, node=1)


OLD_HINT = ("Count replicas only for entries of the leader's current term. "
            "Earlier entries are committed indirectly, when a later entry of "
            "the current term is committed.")


async def led_with_seats(c: Any) -> Tuple[List[Follower], int]:
    """Node 1 leads, and entry 1 is on all nodes; from now on nodes 3, 4 and 5
    store no more. The seats, and the term."""
    seats = await follow(c, 2, 3, 4, 5)
    term = await until_led(c, *seats)
    await c.until(lambda: all(len(seat.log) == 1 for seat in seats),
                  what="entry 1, the leader's no-op, is stored on all nodes")
    await until_applied(c, 1, 1)
    for seat in seats[1:]:
        seat.stop_at(1)
    return seats, term


async def old_entry_on_two(c: Any) -> Tuple[List[Follower], int, int]:
    """Figure 8, (a) and (b): node 1 leads and stores a command on itself and
    node 2 alone; then node 5 is elected. The seats, node 1's term, node 5's."""
    seats, first = await led_with_seats(c)
    two, three, four, five = seats
    asked = asyncio.ensure_future(c.log.propose(1, b"x"))
    await stored(c, two, b"x")
    c.note("(a) entry 2, 'x', is on nodes 1 and 2")
    two.stop_at(2)
    two.votes = three.votes = four.votes = five.votes = False
    second = await take_over(c, five, 1, first)
    await _check_lost(c, asked, "PROPOSE 'x' returns LOST")
    c.note(f"(b) node 5 is elected in term {second}, and has a different entry "
           "2")
    return seats, first, second


async def elect_again(c: Any, seats: Sequence[Follower], above: int) -> int:
    """These vote for node 1, until it leads in a later term: that term."""
    for seat in seats:
        seat.votes = True
    start = [len(seat.appends) for seat in seats]

    def term() -> int:
        return max((msg["term"] for seat, at in zip(seats, start)
                    for msg in seat.sent_since(at)), default=0)

    await c.until(lambda: term() > above, limit_s=SOON_S,
                  what=f"node 1 is elected again, in a term above {above}")
    await _supply_no_op(c, seats, term())
    return term()


async def old_entry_on_three(c: Any
                             ) -> Tuple[List[Follower], int, int, int]:
    """The same up to (c): node 1 leads again, and its old entry 2 reaches node
    3, but nothing behind it. The seats, the three terms."""
    seats, first, second = await old_entry_on_two(c)
    two, three, four, _ = seats
    three.stop_at(2)
    third = await elect_again(c, (two, three, four), second)
    await c.until(lambda: three.index_of(b"x") == 2, rule=LEADERS + " 3",
                  what="node 3 receives entry 2 (node 3 stores no later "
                       "entries)")
    return seats, first, second, third


@test("No later leader can overwrite a committed entry (Figure 8)",
      part="B", points=1, ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5],
      config=dict(KEEN, append_max_bytes=1),  # Entry 2 travels without the no-op.
      needs="commits", rule=OLD_TERMS, about="apply-committed", safety=True,
      explains=("commit-own-term", "leader-completeness"))
async def figure_8(c):
    """(a) Node 1 is leader, and entry 2 reaches node 2. (b) Node 5 becomes
    leader. (c) Node 1 becomes leader again. Nodes 2 and 3 store entry 2, so
    three of five nodes have it, but nodes 2 and 3 do not store the no-op that
    follows entry 2. Node 4 then does the same. (d) Node 5 becomes leader again
    and overwrites entry 2."""
    seats, first, second, third = await old_entry_on_three(c)
    two, three, four, five = seats
    await next_appends(c, two)
    await next_appends(c, three)
    c.note(f"(c) in term {third}, entry 2 of term {first} is on nodes 1, 2 and "
           "3")
    check_not_committed(
        c, seats, 2, third,
        "it is on three of five nodes, but node 5 can still be elected without "
        "it and overwrite it", OLD_TERMS, OLD_HINT)
    # A leader that keeps resending its no-op has had no reply from node 2.
    four.stop_at(2)
    await stored(c, four, b"x")
    await next_appends(c, four)
    check_not_committed(
        c, seats, 2, third,
        "it is on four of five nodes, but node 5 can still be elected "
        "without it and overwrite it", OLD_TERMS, OLD_HINT)
    for seat in (two, three, four):
        seat.votes = False
    term = await take_over(c, five, 1, first, [(second, b"y")], 2)
    c.note("(d) node 5 is elected again, overwrites entry 2 and commits it")
    await _until_follower_applies(five, term, 2, second)
    check_applied_are(c, 1, [(first, b""), (second, b"y")], rule=OLD_TERMS)
    if any(len(request["entries"]) > 1 for request in three.sent_since(0, third)):
        await _repeat_with_many_entries(c, seats, second)


async def _repeat_with_many_entries(c: Cluster, seats: Sequence[Follower],
                                    old_term: int) -> None:
    """A leader that ignores append_max_bytes has sent entry 2 only together with its
    no-op. It may still limit the number of entries in a request."""
    two, three, _, five = seats
    term = await take_over(c, five, 2, old_term, [(old_term, b"old")] * 1000)
    # Together, they exceed MAX_APPEND_ENTRIES.
    term = await take_over(c, five, 1002, old_term, [(old_term, b"old")] * 30)
    await c.until(lambda: two.vote_requests[-1].msg["term"] > term,
                  what="node 1 starts another election")
    for seat in two, three:
        seat.stop_at(two.vote_requests[-1].msg["last_log_index"])
    term = await elect_again(c, (two, three), term)
    await next_appends(c, two, 10)
    check_not_committed(c, seats, 3, term, "no peer has acknowledged an entry of "
                        f"term {term}", OLD_TERMS, OLD_HINT)


@test("Entries commit as soon as they are safe (Figure 8)",
      part="B", points=1, ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], config=KEEN,
      needs="commits", rule=OLD_TERMS)
async def old_goes_with_new(c):
    """Steps (a) to (c) are the same as in the figure_8 test. Then, in step
    (e), nodes 2 and 3 also store the entry of node 1's current term."""
    seats, first, _, third = await old_entry_on_three(c)
    two, three = seats[:2]
    two.most = three.most = None
    c.note(f"(e) now nodes 2 and 3 store the entry of term {third} too")
    await until_applied(c, 1, 3, hint="Find the highest index that a majority "
                                      "has stored and that belongs to the "
                                      "current term. Do not stop the search at "
                                      "an entry of an older term.")
    check_applied_are(c, 1, [(first, b""), (first, b"x"), (third, b"")],
                      rule=OLD_TERMS)
    made = await c.log.propose(1, b"z")
    c.check(made.ok, expected="the next command, 'z', is committed",
            observed=f"node 1 replied {made.text or made.outcome}")


@test("Acknowledgements from an earlier term are not counted",
      part="B", points=1, ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], config=KEEN,
      needs="commits",
      rule="Raft paper, Figure 2, State: matchIndex[] is reinitialized after "
           "election",
      about="apply-committed", safety=True, explains="commit-quorum")
async def match_starts_anew(c):
    """Node 2 acknowledges three entries. Node 5 then becomes leader and
    replaces the last two of those entries on node 1. Node 1 is elected again
    and appends a different entry 3. Node 2 no longer replies."""
    seats, first = await led_with_seats(c)
    two, three, four, five = seats
    asked = [asyncio.ensure_future(c.log.propose(1, name))
             for name in (b"a", b"b")]
    with c.aside():
        await c.until(lambda: len(two.log) == 3, what="node 2 stores entry 3")
    await next_appends(c, two, 2)
    for seat in seats:
        seat.votes = False
    second = await take_over(c, five, 1, first, [(first + 1, b"y")])
    with c.aside():
        await asyncio.gather(*asked)
    two.holding = four.holding = five.holding = True
    three.most = None
    third = await elect_again(c, (two, three, four), second)
    await c.until(lambda: len(three.log) == 3,
                  what=f"node 3 stores entries 2 and 3, of term {third}")
    await next_appends(c, three)
    check_not_committed(
        c, seats, 2, third,
        "it is only on nodes 1 and 3; the entry 3 that node 2 acknowledged in "
        f"term {first} was a different entry",
        LEADERS + " 4", "Check that matchIndex is reset after each election.")
    two.held.clear()
    two.holding = False
    with c.aside():
        await until_applied(c, 1, 3)
        check_applied_are(c, 1, [(first, b""), (first + 1, b"y"), (third, b"")])


# The number of entries that the other leader puts into node 1's log after entry 1.
# With 0, node 1 keeps its log, and node 2's log is replaced instead.
_REPLACEMENTS = (3, 0, 1, 5)


@test("A re-elected leader repairs a follower that once matched its log",
      part="B", points=1, ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], config=KEEN,
      needs="commits", seeds=len(_REPLACEMENTS), worlds=("sim",),
      rule="Raft paper, Figure 2, State: nextIndex[] and matchIndex[] are "
           "reinitialized after election")
async def reelected_repairs(c: Cluster) -> None:
    """Only node 2 acknowledges entries 2 to 4. Node 5 then becomes leader, and
    replaces those entries on node 1 or on node 2. Node 1 is elected again, with
    a log that is shorter than before, as long, or longer."""
    seats, first = await led_with_seats(c)
    two, three, four, five = seats
    for command in b"a", b"b", b"c":
        asyncio.ensure_future(c.cmd(1, "PROPOSE", command))
        await stored(c, two, command)
    await next_appends(c, two, 2)
    for seat in seats:
        seat.votes = False
    count = _REPLACEMENTS[c.seed % len(_REPLACEMENTS)]
    second = await take_over(c, five, 1, first, [(first + 1, b"y")] * count)
    five.holding = True
    three.most = four.most = None
    if count:
        c.note(f"node 5 replaces entries 2 to 4 on node 1, whose log now ends "
               f"at entry {count + 1}")
    else:
        two.log[1:] = [(second, b"y")]
        c.note("node 5 replaces entries 2 to 4 on node 2 with one entry")
    third = await elect_again(c, (three, four), second)
    await c.until(lambda: two.log[-1][0] >= third, limit_s=SOON_S,
                  what=f"node 2 receives node 1's log, up to an entry of term "
                       f"{third}",
                  hint=f"What node 2 acknowledged in term {first} proves "
                       "nothing now. Check that every election resets "
                       "matchIndex to 0, and nextIndex to the end of the log.")


SLOW_SYNC = {"heartbeat_ms": 60, "election_min_ms": 220, "election_max_ms": 400,
             "rpc_timeout_ms": 55, "store_sync_ms": 100}


@test("A committed entry is on the disks of a majority", part="B",
      points=1, peers=[2, 3], needs="commits", config=SLOW_SYNC,
      rule=COMPLETE,
      about=("leader-completeness", "own-disk"), safety=True)
async def own_disk_counts(c):
    """The leader's sync takes 100 ms. Node 2 replies immediately, and node 3
    never replies. The leader is killed as soon as it reports a command as
    committed. The entry must be on the leader's disk; otherwise only one of
    three nodes has the entry. Before that, in the simulator, a command must be
    committed while others keep arriving."""
    two, three = await follow(c, 2, 3)
    three.holding = True
    await until_led(c, two, three)
    if c.proxy.name == "sim":
        with c.aside():
            await check_ends_under_load(
                c, lambda: c.log.propose(1, b"first"),
                lambda number: c.log.propose(1, b"load %d" % number), 40,
                what="the PROPOSE of 'first' returns",
                load="another command arrives", rule=LEADERS + " 4",
                hint="A sync makes the entries durable that were appended "
                     "before it began, even if the log has grown since.")
    made = await _until_committed(c, await c.log.propose(1, b"a"),
                                  "'a' is committed, because node 2 has stored it")
    await disk_has(c, two, made)


@test("A re-elected leader's commits survive its crash", part="B", points=1,
      peers=[2, 3], needs="commits", worlds=("sim",),
      config=dict(SLOW, store_sync_ms=100),
      rule=COMPLETE,
      about="own-disk", safety=True, fault="crash")
async def own_disk_counts_again(c):
    """Node 1 syncs five entries that no other node stores. Another leader
    replaces those entries with one entry, and node 1 is elected again. Node
    1's new entries are not durable yet, although the old entries at the same
    indexes were durable. Finally, a sync of the leader never ends."""
    two, three = await follow(c, 2, 3)
    three.holding = True
    term = await until_led(c, two, three)
    first = await _until_committed(c, await c.log.propose(1, b"a"),
                                   "'a' is committed, because node 2 has stored it")
    two.holding = True
    lost = propose_all(c, [b"lost %d" % one for one in range(5)])
    await c.sleep(4 * c.config["store_sync_ms"])
    two.held.clear()
    two.term, other = term + 1, (term + 1, b"")
    await _give(two, two.term, first.index, first.term, [other])
    two.log[first.index:] = [other]
    with c.aside():
        await lost
    two.holding = False
    await leads(c, two, three, above_term=two.term)
    made = await _until_committed(c, await c.log.propose(1, b"b"),
                                  "'b' is committed, because node 2 has stored it")
    await disk_has(c, two, made)
    await leads(c, two, above_term=made.term)
    c.may_give_up(1)
    await c.disk.set(1, sync_us=STALLED_SYNC_US)
    made = await c.log.propose(1, b"c", 2 * OUTAGE_MS / 1000, OUTAGE_MS)
    c.check(not made.ok, node=1, rule=DURABLE, violates="own-disk",
            expected="'c' is not committed, because only node 2 has synced it",
            observed="PROPOSE returned OK")
    await c.power_cut(1)


async def disk_has(c: Any, two: Follower, made: Any) -> None:
    """Kills node 1, which has said that an entry is committed. Node 3 does not
    have it: so node 1 must."""
    await c.kill(1)
    start = len(two.vote_requests)
    await c.start(1)
    await c.until(lambda: len(two.vote_requests) > start,
                  what="the restarted node 1 sends a RequestVote, which shows "
                       "where its log ends")
    last = two.vote_requests[start].msg["last_log_index"]
    with shows_harm():
        c.check(last >= made.index,
                expected=f"node 1's log ends at index {made.index} or later, "
                         "because it reported that entry as committed before the "
                         "crash",
                observed=f"node 1's log ends at index {last}", rule=DURABLE, node=1,
                hint="Count the leader's own copy of an entry only after a sync in "
                     "the current term has covered it.",
                violates="seen-commit")


# Leadership, confirmed

_CONFIRMED_LATER = "CONFIRM returns OK after the peers answer later requests"


@test("await_leadership succeeds only with replies from a majority", part="B",
      points=1, ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], config=KEEN,
      needs="commits", rule=READS,
      about="confirmed", safety=True)
async def confirmed_by_majority(c):
    """One peer is always silent, and one always replies with errors. A client
    sends CONFIRM, which calls await_leadership, at a time when nodes 2 and 3
    both reply. The client sends CONFIRM again when only one of them replies.
    Node 3 then becomes leader. After node 1 is elected again, replies from its
    earlier term must not count."""
    two, three, four, five = seats = await follow(c, 2, 3, 4, 5)
    await until_led(c, *seats)
    four.holding = five.failing = True
    await _check_confirmed(c, await c.log.confirm(1),
                           "CONFIRM returns OK, because nodes 2 and 3 reply")
    three.holding = True
    asked = asyncio.ensure_future(c.log.confirm(1))
    await next_appends(c, two, 4)
    _check_waits(c, asked,
                 "CONFIRM keeps waiting, because two of five nodes are not a majority",
                 "Wait until a majority has replied in this term. An error is not a reply.")
    for seat in seats:
        seat.votes = False
    term = await take_over(c, three)
    with c.aside():
        with c.hint("When the node steps down, every waiting await_leadership "
                    "must "
                    "return PROPOSED_LOST."):
            reply = await asked
        c.check(reply == "LOST", expected="CONFIRM returns LOST, because node 3 is "
                                          f"leader of term {term}",
                observed=f"CONFIRM returned {reply}")
    await elect_again(c, seats, term)
    for seat in seats:
        seat.holding = True
    asked = asyncio.ensure_future(c.log.confirm(1))
    await next_appends(c, two)
    _check_waits(c, asked, "CONFIRM keeps waiting in the new term, because no peer "
                 "has replied since the CONFIRM was sent",
                 "After each election, forget which requests the peers have answered.")
    for seat in seats:
        await seat.release()
    with c.aside():
        await asked


_VOTERS = ("labs/3-replication/README.md, step replication/commit-entries: the "
           "nodes that count are the set members_voters()")
_SPARE_HINT = ("A spare gets the log, but has no vote. For a majority, count "
               "only the nodes in members_voters().")


async def _check_spare_does_not_count(c: Cluster) -> None:
    """The second spare is down. Code that needs a majority of all four nodes
    is safe, and fails only with a single voter."""
    voter, _ = await follow(c, 2, 3)
    await until_led(c, voter)
    await c.log.commit(b"both", among=[1], limit_s=SOON_S)
    voter.holding = True
    c.note("only node 3, a spare, still replies")
    made, confirmed = await asyncio.gather(
        c.log.propose(1, b"spare", within_ms=300), c.log.confirm(1, within_ms=300))
    for command, outcome, rule in (("PROPOSE", made.outcome, "commit-quorum"),
                                   ("CONFIRM", confirmed, "confirmed")):
        c.check(outcome != "OK", node=1, rule=_VOTERS, hint=_SPARE_HINT,
                expected=f"{command} does not succeed without node 2, the only "
                         "other voter", observed="it returned OK", violates=rule)


@test("A single voter confirms its own leadership, and a spare does not count",
      part="B", points=1, nodes=1, config=KEEN, needs="commits", rule=READS,
      clusters=[{"ids": (1, 2, 3, 4), "peers": (2, 3), "spares": (3, 4)}, {},
                {"ids": (1, 2), "spares": (2,)}],
      about="confirmed")
async def confirmed_alone(c):
    """A cluster of one node commits a command, and then receives CONFIRM. A
    second cluster also has a spare, which is down. In a third, a spare replies,
    but one of the two voters is silent."""
    if c.spec.peers:
        return await _check_spare_does_not_count(c)
    try:
        await c.log.commit(b"alone", among=[1], limit_s=SOON_S)
    except Failure as failure:
        if c.spec.spares and not failure.broken:
            failure.rule, failure.hint = _VOTERS, _SPARE_HINT
        raise
    reply = await c.log.confirm(1, within_ms=1000)
    c.check(reply == "OK", expected="CONFIRM returns OK, because node 1 is "
                                    "the leader and alone forms a majority",
            observed=f"CONFIRM returned {reply}",
            hint=_SPARE_HINT if c.spec.spares else
                 "Check for a majority as soon as await_leadership is called. "
                 "In a cluster of one, no reply will arrive to trigger that "
                 "check.")


@test("Each of two overlapping await_leadership calls is safe",
      part="B", points=1, peers=[2, 3], config=KEEN, needs="commits",
      rule=READS,
      about="confirmed", safety=True)
async def later_asker_waits(c):
    """A client sends CONFIRM, and both peers delay their replies to the
    resulting requests. A second client sends CONFIRM. The peers then answer
    only the requests that were sent before the second CONFIRM."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    for _ in range(3):
        two.holding = three.holding = True
        first = asyncio.ensure_future(c.log.confirm(1))
        await next_appends(c, two, 2)
        await next_appends(c, three, 2)
        old = [(seat, seat.held) for seat in (two, three)]
        two.held, three.held = [], []
        later = asyncio.ensure_future(c.log.confirm(1))
        await c.sleep(5)
        for seat, held in old:
            for frame in held:
                await seat.answer(frame)
        c.note("a second await_leadership starts, and then the peers' delayed "
               "replies arrive")
        await c.sleep(20)
        _check_waits(c, later, "the second await_leadership keeps waiting, because "
                     "another node may have become leader just before that call",
                     "Replies to requests that were sent before "
                     "await_leadership was called do not prove that the node "
                     "was still leader at the time of that call. Make a new "
                     "caller wait for replies to later requests.")
        await two.release()
        await three.release()
        for reply in await asyncio.gather(first, later):
            await _check_confirmed(c, reply, _CONFIRMED_LATER)


@test("A leader that may have been deposed is not confirmed", part="B",
      points=1, peers=[2, 3], config=KEEN, needs="commits",
      rule=READS,
      about="confirmed", safety=True)
async def not_by_old_answers(c):
    """Both peers hold unanswered heartbeats when CONFIRM arrives. They answer
    those heartbeats, but no later request."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    for _ in range(3):
        two.holding = three.holding = True
        await c.until(lambda: two.held and three.held, limit_s=SOON_S,
                      what="each peer has received a heartbeat and not yet "
                           "answered it")
        old = [(seat, seat.held) for seat in (two, three)]
        two.held, three.held = [], []
        asked = asyncio.ensure_future(c.log.confirm(1))
        await c.sleep(5)
        for seat, held in old:
            for frame in held:
                await seat.answer(frame)
        c.note("await_leadership starts, and then the peers' delayed replies "
               "to heartbeats arrive")
        await c.sleep(20)
        _check_waits(c, asked, "await_leadership keeps waiting, because another "
                     "node may have become leader just before that call",
                     "Count only replies to requests that were sent after "
                     "await_leadership was called. Let each request remember "
                     "when it was sent.")
        await two.release()
        await three.release()
        await _check_confirmed(c, await asked, _CONFIRMED_LATER)
