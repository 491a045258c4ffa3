"""Lab 2, part B: one candidate, and the test in its peers' places."""

from __future__ import annotations

import asyncio
from typing import Any, Dict, Set

from conclave import Frame, Method, test

from .words import (ALL, BRISK, CALM, CANDIDATES, DURABLE, FOLLOWERS,
                    LEADER_OF, OF_FIVE, PATIENT, RESTLESS, SAFETY, SOON_S,
                    Seat, VOTE_2, campaigns, check_vote, heartbeats,
                    requests, rounds_of_campaigns, sit, term_of)


@test("A node that hears no leader stands for election", part="B", points=1,
      **OF_FIVE, config=PATIENT, rule=FOLLOWERS + " 2",
      hint="When the timer rings: next term, own vote, sync, and one coroutine "
           "a peer that calls RequestVote.")
async def stands(c):
    """Nobody speaks. Somebody must be asked for a vote."""
    await sit(c, 2, 3)
    await c.until(lambda: campaigns(c, 1), limit_s=SOON_S, what="a RequestVote")


@test("The votes of a majority make a leader", part="B", points=3,
      **OF_FIVE, config=PATIENT, needs="stands",
      rule=CANDIDATES + " 2",
      hint="Own vote and two more are three of five. The winner calls "
           "replication_lead, once, and asks nobody any more.")
async def majority_wins(c):
    """Two of four peers grant; the others say nothing at all. Six heartbeats
    take longer than any timeout: a leader does not campaign, and asks nobody."""
    two, three, _ = await sit(c, 2, 3, 4)
    first, _ = await asyncio.gather(two.elect(), three.elect())
    await c.settle()
    c.check(term_of(first) in campaigns(c, 1),
            expected="heartbeats of the term that was asked for",
            observed=f"of term {term_of(first)}")
    for _ in range(6):
        await two.asked_on.reply(first, term=term_of(first), success=True)
        after = await two.asked()
        c.check(after.method == Method.APPEND_ENTRIES,
                expected="only heartbeats from a leader that is obeyed",
                observed=f"a RequestVote of term {term_of(after)} after a "
                         f"heartbeat of term {term_of(first)}")
        first = after
    led = next((one.n for one in heartbeats(c, 0) if one.to == 4), first.n)
    late = [one.n for one in requests(c, Method.REQUEST_VOTE)
            if one.to == 4 and one.n > led]
    c.check(not late, expected="a leader asks nobody for a vote",
            observed=f"it asks node 4 again, in frame {late and late[0]}",
            rule="labs/2-election/README.md, The message budget")


@test("Half the votes are not a majority", part="B", points=1,
      ids=[1, 2, 3, 4], peers=[2, 3, 4], config=PATIENT,
      needs="stands", rule=SAFETY,
      hint="A majority of 4 is 3. The own vote counts once, and so does each "
           "peer's, however often it answers.", about="vote-quorum")
async def half_is_not_enough(c):
    """One of three peers grants, twice if it is asked twice: with the own vote
    two of four. Then a second one does."""
    two, three, _ = await sit(c, 2, 3, 4)
    terms: Set[int] = set()
    while len(terms) < 3:
        request = await two.asked_for_vote()
        terms.add(term_of(request))
        await two.grant(request)
        await two.grant(request)
    c.note("now node 3 grants its vote too")
    helper = asyncio.ensure_future(three.elect())
    try:
        await two.elect()
    finally:
        helper.cancel()


@test("A higher term in an answer ends a candidacy", part="B", points=4,
      **OF_FIVE, config=PATIENT, needs="stands", rule=ALL,
      about="steps-down")
async def higher_term_in_answer(c):
    """A voter refuses and says that it is in term 1000."""
    two, _ = await sit(c, 2, 3)
    async def refuse_all():
        while True:
            await two.refuse(await two.asked_for_vote(), term=1000)

    await until_above(c, 1000, refuse_all(), "requests for its vote",
                      "election_saw_term is for replies as well as requests.")


async def until_above(c: Any, term: int, answering: Any, what: str,
                      hint: str) -> None:
    """While all that the node asks is answered in a term, it comes to campaign
    in a later one. (Too late an answer is not heard: none are counted.)"""
    task = asyncio.ensure_future(answering)
    try:
        await c.until(lambda: max(campaigns(c, 1), default=0) > term,
                      f"once node 2 answers {what} in term {term}, a campaign "
                      "in a later one", ALL, hint, SOON_S)
    finally:
        task.cancel()


# The second request of a campaign, for those who ask again, is under way when
# the timeout comes: sent after 199 ms, given up after 298.
OVERLAP = {"heartbeat_ms": 100, "election_min_ms": 220, "election_max_ms": 280,
           "rpc_timeout_ms": 99}


@test("A vote of an earlier election does not count", part="B", points=2,
      peers=[2, 3], config=OVERLAP, needs="stands", rule=SAFETY,
      hint="Count votes in an object of one campaign, or compare the term "
           "that was asked for with the current one when the answer comes.",
      about="vote-quorum")
async def late_vote_not_counted(c):
    """A voter keeps each request until the next term's arrives, and grants it
    then. It never grants a current one."""
    two, _ = await sit(c, 2, 3)
    held = await two.asked_for_vote()
    for _ in range(8):
        request = await two.asked_for_vote()
        if term_of(request) > term_of(held):
            await two.grant(held)
            c.note(f"node 2 grants term {term_of(held)}'s vote, too late")
        held = request
    await two.elect()


async def heard_in_its_own_term(c: Any, candidate_of: Seat, leader: Seat
                                ) -> Frame:
    """The node campaigns; another leads that very term and is obeyed. Returns
    the request that candidate_of has not answered."""
    turned_down = 0
    while turned_down < 20:
        request = await candidate_of.asked_for_vote()
        answer = await leader.beat(term_of(request))
        if answer["success"] and answer["term"] == term_of(request):
            c.note(f"node {leader.id} leads in term {answer['term']}, the "
                   "term of the campaign, and is obeyed")
            return request
        # A later term's answer: the heartbeat was late, which a busy test is.
        turned_down += answer["term"] <= term_of(request)
    c.check(False, expected="a candidate that accepts its own term's leader",
            observed="20 heartbeats of its own term were turned down",
            rule=CANDIDATES + " 3")
    raise AssertionError("not reached")


@test("A candidate yields to the leader of its term", part="B", points=3,
      peers=[2, 3], config=PATIENT, needs="stands",
      rule=CANDIDATES + " 3",
      hint="election_heard_leader turns a candidate into a follower, and a "
           "campaign looks at the role again before it claims its victory.")
async def yields_to_leader(c):
    """Node 3 has won the term in which the node stands; then the vote that the
    node still waited for arrives."""
    two, three = await sit(c, 2, 3)
    for _ in range(2):
        request = await heard_in_its_own_term(c, two, three)
        await two.grant(request)
        later = request
        while term_of(later) == term_of(request):
            later = await two.asked()
            c.check(later.method == Method.REQUEST_VOTE,
                    expected=f"no second leader in term {term_of(request)}",
                    observed=f"AppendEntries of term {term_of(later)}")


@test("A follower knows its term's leader, and no other", part="B", points=1,
      peers=[2, 3], config=CALM, rule=LEADER_OF,
      hint="A new term has no leader that anybody knows of; whoever heartbeats "
           "in it is the one.")
async def knows_its_leader(c):
    """A leader speaks, a new term begins, another leader speaks. Clients are
    sent to whom the node names."""
    two, three = await sit(c, 2, 3)
    for act, term, wanted in ((two.beat, 5, 2), (three.ask_vote, 6, -1),
                              (three.beat, 6, 3), (two.beat, 7, 2)):
        await act(term)
        named = (await c.status(1))["leader"]
        c.check(named == wanted, expected="node 1 names "
                + (f"node {wanted}" if wanted >= 0 else "nobody (-1)"),
                observed=f"it names {named}")


# In the simulated world only: it looks at when requests leave.
@test("All peers are asked at the same time", part="B", points=1,
      **OF_FIVE, config=dict(PATIENT, rpc_timeout_ms=20), needs="stands",
      worlds=("sim",), rule="labs/2-election/README.md, Task 5",
      hint="One coroutine a peer: who asks one after the other waits for the "
           "dead, and the term is over before the living are asked. From a failed "
           "call to the next one heartbeat_ms pass at least.")
async def asked_together(c):
    """Four peers, of whom nobody answers. Who asks again waits first, also when
    two of them come to answer with errors and to hang up, and can be called
    again at once."""
    *_, four, five = await sit(c, 2, 3, 4, 5)
    await rounds_of_campaigns(c, [1], 3, 0)

    async def hang_up():
        while True:
            await five.asked_for_vote()
            five.asked_on.reset()
            five.asked_on = await five.peer.accept(1)

    async def fail():
        while True:
            await four.fail(await four.asked_for_vote())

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
        c.check(first or pause_ms >= c.config["heartbeat_ms"] - 1,
                expected=f"a pause of {c.config['heartbeat_ms']} ms, once a "
                         f"call has failed, before node {frame.to} is asked "
                         f"again in term {term_of(frame)}",
                observed=f"{pause_ms:.0f} ms after it failed",
                rule="labs/2-election/README.md, The message budget")
        failed_ms[frame.to] = now_ms
        if frame.to < 4:
            failed_ms[frame.to] += frame.msg["budget_ms"]
        asked_ms[term_of(frame)].setdefault(frame.to, now_ms)
    for term in sorted(asked_ms)[:2]:
        times = sorted(asked_ms[term].values())
        c.check(len(times) == 4 and times[-1] - times[0] <= 20,
                expected=f"nodes 2 to 5 are asked together in term {term}",
                observed=f"{len(times)} of them, the last "
                         f"{times[-1] - times[0]:.0f} ms after the first")


# In the simulated world only: a real node cannot be asked what it waits for.
@test("A campaign that is over leaves nothing behind", part="B", points=1,
      **OF_FIVE, config=RESTLESS, needs="stands", worlds=("sim",),
      rule="labs/2-election/README.md, Task 5",
      hint="Every coroutine of a campaign ends, also when there is no verdict. "
           "One that waits for ever costs its stack: after an hour alone the "
           "node has no more.")
async def nothing_left_behind(c):
    """A node campaigns in vain, sixty times. What runs in it does not become
    more."""
    await sit(c, 2, 3)
    await rounds_of_campaigns(c, [1], 10, 0)
    early = len(c.waits(1))
    await c.sleep(45 * (c.config["election_min_ms"]
                        + c.config["election_max_ms"]) / 2)
    await rounds_of_campaigns(c, [1], 60, 0)
    late = len(c.waits(1))
    c.check(late <= early + 20, expected="as many coroutines as after ten "
            f"campaigns, which were {early}, or a few more",
            observed=f"{late} after sixty", node=1)


@test("A candidate's own vote survives a crash", part="B", points=3,
      **OF_FIVE, needs=("stands", "grants_a_vote"),
      config={"heartbeat_ms": 100, "election_min_ms": 500,
              "election_max_ms": 800, "rpc_timeout_ms": 90,
              "store_sync_ms": 200},
      rule=DURABLE,
      hint="await_store_sync before the first RequestVote leaves.",
      about="durable")
async def own_vote_survives_crash(c):
    """A candidate is killed when its first request arrives. It has voted for
    itself, and must not vote for another in that term when it is back. Its disk
    is so slow at first that the next timeout comes before the vote is written."""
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
    await two.ask_vote(term)


@test("A leader that learns of a higher term steps down", part="B", points=2,
      peers=[2, 3], config=BRISK, needs=("stands", "grants_a_vote"),
      rule=ALL)
async def leader_steps_down(c):
    """It learns once from a candidate's request, once from the answer to a
    heartbeat. Then it is silent until it stands in a later term."""
    two, three = await sit(c, 2, 3)
    term = term_of(await two.elect())
    await three.ask_vote(term + 5)
    await c.settle()
    since = len(c.frames)
    await c.until(lambda: max(campaigns(c, 1, since), default=0) > term + 5,
                  what=f"a campaign in a term above {term + 5}", rule=ALL)
    late = [one for one in heartbeats(c, term - 1, since)
            if term_of(one) == term and one.to == 2]
    c.check(len(late) <= 3, expected=f"no heartbeats of term {term} once node "
            f"1 has answered in term {term + 5}",
            observed=f"{len(late)} of them")

    term = term_of(await two.elect(above_term=term + 5))

    async def answer_all():
        while True:
            request = await two.asked(Method.APPEND_ENTRIES)
            await two.asked_on.reply(request, term=term + 5, success=False)

    await until_above(c, term + 5, answer_all(), "heartbeats",
                      "A leader looks at the terms of answers, too.")
