"""Lab 2, part B: one candidate, and the test in its peers' places."""

from __future__ import annotations

import asyncio
from typing import Any, Dict, List, Sequence, Set

from conclave import (OUTAGE_MS, STALLED_SYNC_US, Cluster, Failure, Frame,
                      Method)

from .causes import test
from .voter import _or_refusal
from .words import (_SYNCS_FIRST, ALL, BRISK, CALM, CANDIDATES, FOLLOWERS,
                    LEADER_OF, OF_FIVE, PATIENT, RESTLESS, SAFETY, SOON_S,
                    Seat, campaigns, heartbeats,
                    requests, rounds_of_campaigns, sit, term_of)

_SIXTEEN = {"ids": tuple(range(16)), "peers": (0, *range(2, 16))}


async def _sit_everywhere(c: Cluster) -> List[Seat]:
    """One after the other, 15 peers would connect too late for the first election."""
    seats = [Seat(c, peer, 1) for peer in c.spec.peers]
    await asyncio.gather(*(seat.sit(SOON_S) for seat in seats))
    return seats


@test("A node that hears from no leader starts an election", part="B", points=1,
      **OF_FIVE, config=PATIENT, rule=FOLLOWERS + " 2")
async def stands(c):
    """No peer sends anything. The node must send a RequestVote."""
    await sit(c, 2, 3)
    await c.until(lambda: campaigns(c, 1), limit_s=SOON_S, what="node 1 sends "
                                                                "a RequestVote",
                  hint="When the election timeout expires, increment the term, "
                       "vote for yourself, sync the store, and call "
                       "RequestVote in one coroutine per peer.")


@test("A candidate with a majority of the votes becomes leader",
      part="B", points=3, **OF_FIVE, config=PATIENT, needs="stands",
      rule=CANDIDATES + " 2")
async def majority_wins(c):
    """Two of four peers grant their votes, and the other two are silent. The
    test then watches six heartbeats, which take longer than any election
    timeout. The leader must not start an election or request votes. In the
    simulator, the node must also win after elections that failed."""
    two, three, _ = await sit(c, 2, 3, 4)
    first, _ = await asyncio.gather(two.elect(), three.elect())
    await c.settle()
    c.check(term_of(first) in campaigns(c, 1),
            expected="the heartbeats carry a term in which node 1 requested "
                     "votes",
            observed=f"the heartbeats carry term {term_of(first)}")
    for _ in range(6):
        await two.asked_on.reply(first, term=term_of(first), success=True)
        after = await two.asked()
        c.check(after.method == Method.APPEND_ENTRIES,
                expected="a leader whose heartbeats succeed sends only "
                         "heartbeats",
                observed=f"a RequestVote of term {term_of(after)} after a "
                         f"heartbeat of term {term_of(first)}",
                hint="The election timer must not run while the node is "
                     "leader."
                     if term_of(after) > term_of(first) else None)
        first = after
    led = next((one.n for one in heartbeats(c, 0) if one.to == 4), first.n)
    late = [one.n for one in requests(c, Method.REQUEST_VOTE)
            if one.to == 4 and one.n > led]
    with c.aside():
        c.check(not late, expected="a leader does not request votes",
                observed="node 1 requests node 4's vote again in frame "
                         f"{late and late[0]}",
                rule="labs/2-election/README.md, The message budget",
                hint="Before you retry a RequestVote, check that the node is "
                     "still a candidate in that term.")
    if c.proxy.name == "sim":
        with c.aside():
            await _win_after_failures(c)


async def _win_after_failures(c: Cluster) -> None:
    """Calls to both voters fail in each way, and then the candidate's syncs."""
    await c.restart(1)
    voters = await sit(c, 2, 3)
    c.note("nodes 2 and 3 fail a RequestVote, ignore one, refuse one, and "
           "break their streams")

    async def disturb(voter: Seat) -> None:
        await voter.fail(await voter.asked_for_vote())
        await voter.asked_for_vote()
        await voter.refuse(await voter.asked_for_vote())
        await voter.asked_for_vote()
        voter.asked_on.reset()
        voter.asked_on = await voter.peer.accept(1)

    with c.hint("Check what a failed call or sync leaves behind for the next election."):
        await asyncio.gather(*map(disturb, voters))
        c.may_give_up(1)
        await c.disk.set(1, fail=1)
        await c.sleep(3 * c.config["election_max_ms"])
        await c.disk.set(1, fail=0)
        await c.sleep(c.config["heartbeat_ms"])
        await _win_or_exit(c, voters)


async def _win_or_exit(c: Cluster, voters: Sequence[Seat]) -> None:
    """A node whose sync has failed may exit at any time."""
    since = len(c.frames)
    await c.until(lambda: campaigns(c, 1, since) or not c.alive(1), limit_s=SOON_S,
                  what="node 1 exits, or requests votes because its disk works again")
    if not c.alive(1):
        return
    c.note("nodes 2 and 3 grant every vote")
    try:
        await asyncio.gather(*(voter.elect() for voter in voters))
    except Failure:
        if not await c.ended(1, 0.1):
            raise


async def _count_among_sixteen(c: Cluster) -> None:
    """The refusals arrive first, and the last peer's vote decides."""
    seats = await _sit_everywhere(c)
    granting, refusing, spare, last = seats[:7], seats[7:13], seats[13], seats[14]

    async def answer_all(seat: Seat) -> None:
        while True:
            request = await seat.asked_for_vote(limit_s=600)
            if seat in refusing:
                await seat.refuse(request)
            else:
                await c.sleep(5)
                await seat.grant(request)

    c.note("seven peers grant their votes, six refuse, and two are silent")
    tasks = [asyncio.ensure_future(answer_all(seat)) for seat in granting + refusing]
    try:
        await rounds_of_campaigns(c, [1], 3, 0)
        c.note(f"now node {last.id} grants its vote too")
        await _elect(c, [last], spare)
    finally:
        for task in tasks:
            task.cancel()


@test("Half of the votes are not a majority", part="B", points=1,
      ids=[1, 2, 3, 4], peers=[2, 3, 4], config=PATIENT,
      clusters=[_SIXTEEN, {}], needs="stands", rule=SAFETY,
      about="vote-quorum", safety=True)
async def half_is_not_enough(c):
    """One of three peers grants its vote, and sends each reply twice. With the
    candidate's own vote, that is two of four. Then a second peer grants its
    vote. In a second cluster, the candidate has eight and then nine of 16
    votes."""
    if len(c.ids) == 16:
        return await _count_among_sixteen(c)
    two, three, four = await sit(c, 2, 3, 4)
    terms: Set[int] = set()
    while len(terms) < 3:
        request = await two.asked_for_vote()
        terms.add(term_of(request))
        await two.grant(request)
        await two.grant(request)
    c.note("now node 3 grants its vote too")
    await _elect(c, [two, three], spare=four)


async def _elect(c: Cluster, voters: Sequence[Seat], spare: Seat) -> None:
    """The voters complete a majority. A candidate that also needs the spare
    vote is wrong but safe."""
    async def grant_all(seat: Seat) -> None:
        while True:
            await seat.grant(await seat.asked_for_vote())

    first, *others = voters
    tasks = [asyncio.ensure_future(grant_all(seat)) for seat in others]
    try:
        await first.elect()
    except Failure:
        tasks += [asyncio.ensure_future(grant_all(seat)) for seat in (first, spare)]
        c.note(f"now node {spare.id} grants its vote too")
        await c.sleep(4 * c.config["election_max_ms"])
        with c.aside(unless=not heartbeats(c, 0)):
            raise
    finally:
        for task in tasks:
            task.cancel()


@test("A candidate adopts a higher term from a RequestVote reply",
      part="B", points=2, **OF_FIVE, config=PATIENT, needs="stands", rule=ALL,
      about="steps-down")
async def higher_term_in_answer(c):
    """A voter refuses its vote with a reply that carries term 1000. Later, a
    reply carries term 2000, and another node requests a vote in that term."""
    two, three = await sit(c, 2, 3)
    async def refuse_all():
        while True:
            await two.refuse(await two.asked_for_vote(), term=1000)

    await until_above(c, 1000, refuse_all(), "RequestVote calls",
                      "Call election_saw_term for replies as well as for "
                      "requests.")
    await c.settle()
    latest = max(campaigns(c, 1))
    while term_of(request := await two.asked_for_vote()) <= latest:
        pass  # That call may have timed out.
    await two.refuse(request, term=2000)
    await c.sleep(20)
    reply = await three.ask_vote(2000)
    with c.aside():  # With a higher term, node 1 has started another election.
        c.check(reply["granted"] or reply["term"] > 2000, rule=ALL,
                expected="node 1 votes for node 3, because it has not voted in "
                         "term 2000",
                observed="it refused",
                hint="A node that adopts a term has no vote in that term.")


async def until_above(c: Any, term: int, answering: Any, what: str,
                      hint: str) -> None:
    """While all that the node asks is answered in a term, it comes to campaign
    in a later one. (Too late an answer is not heard: none are counted.)"""
    task = asyncio.ensure_future(answering)
    try:
        await c.until(lambda: max(campaigns(c, 1), default=0) > term,
                      f"after node 2 replies to {what} with term {term}, node "
                      "1 adopts that term and later starts an election in a "
                      "still higher term",
                      ALL, hint, SOON_S)
    finally:
        task.cancel()


# The second request of a campaign, for those who ask again, is under way when
# the timeout comes: sent after 199 ms, given up after 298.
OVERLAP = {"heartbeat_ms": 100, "election_min_ms": 220, "election_max_ms": 280,
           "rpc_timeout_ms": 99}


@test("A vote from an earlier election is not counted", part="B", points=2,
      peers=[2, 3], config=OVERLAP, needs="stands", rule=SAFETY,
      about="vote-quorum", safety=True)
async def late_vote_not_counted(c):
    """A voter holds each RequestVote until the next term's request arrives,
    and only then grants the old request. The voter never grants a vote in the
    current term. Later, slow syncs delay some requests, so that their calls are
    still open when the next election starts. Finally, the node wins an
    election, which must not make it the leader of a later term."""
    two, three = await sit(c, 2, 3)
    held = await two.asked_for_vote()
    for _ in range(8):
        held = await _grant_when_over(c, two, held)
    if c.proxy.name == "sim":
        # A sync takes 135 to 270 ms, so not every attempt leaves a call open.
        for _ in range(12):
            await c.disk.set(1, sync_us=135_000)
            await c.sleep(OVERLAP["election_max_ms"] + 20)
            await c.disk.set(1, sync_us=0)
            delayed_term = term_of(held) + 1
            while term_of(held) <= delayed_term:
                held = await _grant_when_over(c, two, held)
    await _elect(c, [two], spare=three)
    if c.proxy.name == "sim":
        await _check_victory_expires(c, three, term_of(held) + 1000)


async def _check_victory_expires(c: Cluster, rival: Seat, term: int) -> None:
    """A leader that stays in its old term is safe, so it passes."""
    c.note(f"node {rival.id} requests a vote in term {term}")
    await rival.send(Method.REQUEST_VOTE, term=term, candidate=rival.id)
    await c.sleep(c.config["election_min_ms"] / 2)
    status = await c.status(1)
    c.check((status["role"], status["term"]) != ("leader", term),
            expected="node 1 leads only a term whose election it has won",
            observed=f"it is the leader of term {term}, in which no peer "
                     "voted for it",
            hint="A leader that adopts a higher term must become a follower, "
                 "because another node can win that term.")


async def _grant_when_over(c: Cluster, voter: Seat, held: Frame) -> Frame:
    """Returns the next RequestVote. Grants `held` if a new election has started."""
    request = await voter.asked_for_vote()
    if term_of(request) > term_of(held):
        await voter.grant(held)
        c.note(f"node 2 grants its vote for term {term_of(held)}, after "
               "that election has ended")
    return request


async def heard_in_its_own_term(c: Any, candidate_of: Seat, leader: Seat
                                ) -> Frame:
    """The node campaigns; another leads that very term and is obeyed. Returns
    the request that candidate_of has not answered."""
    turned_down = 0
    while turned_down < 20:
        request = await candidate_of.asked_for_vote()
        answer = await leader.beat(term_of(request))
        if answer["success"] and answer["term"] == term_of(request):
            c.note(f"node {leader.id} sends a heartbeat in term "
                   f"{answer['term']}, in which node 1 is a candidate; node 1 "
                   "accepts the heartbeat")
            return request
        # A later term's answer: the heartbeat was late, which a busy test is.
        turned_down += answer["term"] <= term_of(request)
    c.check(False, expected="a candidate accepts a heartbeat from the leader "
                            "of its own term",
            observed="node 1 rejected 20 such heartbeats",
            rule=CANDIDATES + " 3")
    raise AssertionError("not reached")


@test("A candidate becomes a follower when it hears its term's leader",
      part="B", points=3, peers=[2, 3], config=PATIENT, needs="stands",
      rule=CANDIDATES + " 3")
async def yields_to_leader(c):
    """Node 3 has won the term in which node 1 is a candidate. After node 3's
    heartbeat, node 1 must be its follower."""
    two, three = await sit(c, 2, 3)
    for _ in range(20):  # On a busy machine, the next timeout can come first.
        term = term_of(await heard_in_its_own_term(c, two, three))
        status = await c.status(1)
        # A node in another language need not report its role.
        field = "role" if "role" in status else "leader"
        follows = status[field] in ("follower", three.id)
        if follows or c.proxy.name == "sim":
            break
    c.check(follows, node=1,
            expected=f"node 1 follows node 3, the leader of term {term}",
            observed=f"its {field} is {status[field]}",
            hint="election_heard_leader must turn a candidate into a follower.")


@test("A follower knows the leader of its current term", part="B", points=1,
      ids=[0, 1, 2, 3, 15], peers=[0, 2, 3, 15], config=CALM, rule=LEADER_OF)
async def knows_its_leader(c):
    """Node 2 sends a heartbeat, a new term starts, and other leaders send
    heartbeats. After each step the test reads raft.leader, the node to which
    clients are redirected. The last leaders have the ids 0 and 15."""
    two, three, lowest, highest = await sit(c, 2, 3, 0, 15)
    for act, term, wanted in ((two.beat, 5, 2), (three.ask_vote, 6, -1),
                              (three.beat, 6, 3), (two.beat, 7, 2),
                              (lowest.beat, 8, 0), (highest.beat, 9, 15)):
        found = (await act(term))["term"]
        with c.aside():
            c.check(found == term, rule=ALL,
                    expected=f"node 1 adopts term {term} from the request",
                    observed=f"node 1 replied with term {found}",
                    hint="Call election_saw_term with the term of every "
                         "request, before anything else. It must adopt a "
                         "higher term.")
        named = (await c.status(1))["leader"]
        c.check(named == wanted, expected="node 1's raft.leader is "
                + (f"node {wanted}" if wanted >= 0 else "NO_NODE (that is, "
                                                        "-1)"),
                observed=f"raft.leader is {named}",
                hint="Set raft.leader to NO_NODE when a new term starts, and "
                     "to the sender when a heartbeat of the current term "
                     "arrives.")


# In the simulated world only: it looks at when requests leave.
@test("A candidate requests all votes in parallel", part="B", points=1,
      ids=[0, 1, 3, 4, 5], peers=[0, 3, 4, 5],
      clusters=[_SIXTEEN, {}],
      config=dict(PATIENT, rpc_timeout_ms=20), needs="stands",
      worlds=("sim",), rule="labs/2-election/README.md, Task 4d")
async def asked_together(c):
    """None of four peers replies. Later, one peer replies with errors and
    another closes its stream, so their calls fail immediately. A candidate that
    retries must still pause first. A second cluster has 16 voters."""
    *_, failing, closing = await _sit_everywhere(c)
    await rounds_of_campaigns(c, [1], 3, 0)

    async def hang_up():
        while True:
            await closing.asked_for_vote()
            closing.asked_on.reset()
            closing.asked_on = await closing.peer.accept(1)

    async def fail():
        while True:
            await failing.fail(await failing.asked_for_vote())

    tasks = [asyncio.ensure_future(one) for one in (hang_up(), fail())]
    await rounds_of_campaigns(c, [1], 6, 0)
    for task in tasks:
        task.cancel()
    asked_ms: Dict[int, Dict[int, float]] = {}
    failed_ms: Dict[int, float] = {}   # when the latest call did, at least
    for frame in requests(c, Method.REQUEST_VOTE):
        now_ms = frame.time_us / 1000
        first = frame.to not in asked_ms.setdefault(term_of(frame), {})
        pause_ms = now_ms - failed_ms.get(frame.to, 0)
        with c.aside():
            c.check(first or pause_ms >= c.config["heartbeat_ms"] - 1,
                    expected="after a failed call, node 1 waits at least "
                             f"{c.config['heartbeat_ms']} ms before it asks "
                             f"node {frame.to} again in term {term_of(frame)}",
                    observed=f"node 1 asked again {pause_ms:.0f} ms after the "
                             "failure",
                    rule="labs/2-election/README.md, The message budget",
                    hint="Measure the pause from the moment when the call "
                         "fails, whether it timed out, got an error or lost "
                         "its stream.")
        failed_ms[frame.to] = now_ms
        if frame.to < failing.id:
            failed_ms[frame.to] += frame.msg["budget_ms"]
        asked_ms[term_of(frame)].setdefault(frame.to, now_ms)
    for term in sorted(asked_ms)[:2]:
        times = sorted(asked_ms[term].values())
        c.check(len(times) == len(c.spec.peers) and times[-1] - times[0] <= 20,
                expected=f"all {len(c.spec.peers)} peers receive their "
                         f"RequestVote at the same time in term {term}",
                observed=f"{len(times)} of those nodes were asked, and the "
                         f"last node was asked {times[-1] - times[0]:.0f} ms "
                         "after the first",
                hint="Call each peer from its own coroutine. Sequential calls "
                     "wait for crashed peers, so the term can end before the "
                     "live peers are asked."
                     if set(c.spec.peers) - set(asked_ms[term]) != {0} else
                     "Ids start at 0 and can have gaps.")


# In the simulated world only: a real node cannot be asked what it waits for.
@test("A finished election leaves no coroutine running", part="B", points=1,
      **OF_FIVE, config=RESTLESS, needs="stands", worlds=("sim",),
      rule="labs/2-election/README.md, Task 5a")
async def nothing_left_behind(c):
    """A node starts 60 elections and wins none. Its number of coroutines must
    not keep growing."""
    await sit(c, 2, 3)
    await rounds_of_campaigns(c, [1], 10, 0)
    early = len(c.waits(1))
    await c.sleep(45 * (c.config["election_min_ms"]
                        + c.config["election_max_ms"]) / 2)
    await rounds_of_campaigns(c, [1], 60, 0)
    late = len(c.waits(1))
    c.check(late <= early + 20,
            expected=f"about {early} coroutines, the same number as after 10 "
                     "elections",
            observed=f"{late} coroutines after 60 elections", node=1,
            hint="Every coroutine of an election must exit, even if the "
                 "election has no result. A coroutine that waits forever keeps "
                 "its stack, so an isolated node eventually runs out of "
                 "memory.")


@test("A candidate's vote for itself survives a crash", part="B", points=3,
      **OF_FIVE, needs=("stands", "grants_a_vote"),
      config={"heartbeat_ms": 100, "election_min_ms": 500,
              "election_max_ms": 800, "rpc_timeout_ms": 90,
              "store_sync_ms": 200},
      clusters=[{"config": {"election_min_ms": 6000, "election_max_ms": 7000}},
                {}],
      rule=_SYNCS_FIRST,
      about="durable", safety=True, fault="crash", explains="vote-kept")
async def own_vote_survives_crash(c):
    """A candidate is killed as soon as its first RequestVote reaches a peer.
    The candidate has voted for itself, so after the restart it must not vote
    for another node in that term. At first its disk is so slow that the next
    timeout expires before the vote is durable. In the simulator, the last sync
    never ends. Another seed repeats this with longer elections."""
    async def slow_at_first():
        await c.disk.set(1, sync_us=1_000_000)
        await c.sleep(c.config["election_max_ms"] + c.config["store_sync_ms"])
        await c.disk.set(1, sync_us=0)

    disk = asyncio.ensure_future(slow_at_first())
    two, _ = await sit(c, 2, 3)
    term = term_of(await two.asked_for_vote())
    disk.cancel()
    await c.restart(1)
    two, _ = await sit(c, 2, 3)
    await _or_refusal(c, two.ask_vote(term), term)
    if c.proxy.name == "sim":
        await _campaign_on_stalled_disk(c)


async def _campaign_on_stalled_disk(c: Cluster) -> None:
    c.may_give_up(1)
    await c.disk.set(1, sync_us=STALLED_SYNC_US)
    await c.sleep(100)  # A sync that has begun may still complete.
    last_term = max(campaigns(c, 1))
    await c.sleep(OUTAGE_MS)
    c.check(max(campaigns(c, 1)) == last_term, node=1, violates="durable",
            expected="node 1 requests no vote before a sync has completed",
            observed=f"it requested votes in term {max(campaigns(c, 1))}")
    await c.power_cut(1)


@test("A leader that learns of a higher term steps down", part="B", points=2,
      peers=[2, 3], config=BRISK, needs=("stands", "grants_a_vote"),
      rule=ALL, explains="steps-down")
async def leader_steps_down(c):
    """The leader sees a higher term twice: first in a RequestVote, then in a
    reply to a heartbeat. Each time it must stop sending heartbeats, and later
    start an election in a higher term."""
    two, three = await sit(c, 2, 3)
    term = term_of(await two.elect())
    await three.ask_vote(term + 5)
    await c.settle()
    since = len(c.frames)
    await c.until(lambda: max(campaigns(c, 1, since), default=0) > term + 5,
                  what=f"node 1 starts an election in a term above {term + 5}",
                  rule=ALL)
    late = [one for one in heartbeats(c, term - 1, since)
            if term_of(one) == term and one.to == 2]
    c.check(len(late) <= 3, expected="node 1 stops sending heartbeats of term "
                                     f"{term} after it has seen term "
                                     f"{term + 5}",
            observed=f"node 1 sent {len(late)} more heartbeats")

    term = term_of(await two.elect(above_term=term + 5))

    async def answer_all():
        while True:
            request = await two.asked(Method.APPEND_ENTRIES)
            await two.asked_on.reply(request, term=term + 5, success=False)

    await until_above(c, term + 5, answer_all(), "heartbeats",
                      "A leader must also adopt a higher term that it sees in "
                      "a reply.")
