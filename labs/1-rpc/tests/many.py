"""Lab 1, part C: groups, of which one question asks all."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import Any, Dict, List, Optional, Sequence, Tuple

from conclave import Cluster, Frame, Method, backlogs, method_name

from .words import (FAILED, GROUPS, LONG_MS, REFUSED, ROOMY, Order, Seat,
                    around, begin, begin_all, check_answer, cluster_test,
                    fields, linked, peer_test, result_of, short, until_pending,
                    until_telling)


async def join(c: Any, node: int, seats: Sequence[Seat]) -> None:
    """Makes a group of a node and seats."""
    check_answer(c, await c.cmd(node, "GROUP.ADD", node), b"OK",
                 "result of adding node 1 to its own group")
    for seat in seats:
        order = await begin(c, node, "GROUP.ADD", seat.id)
        await seat.answer(await seat.asked(), status=1)
        check_answer(c, await order.answer(), b"OK",
                     f"result of adding node {seat.id}")


@peer_test("A node joins a group only after a health check", part="C", points=2,
           ids=[1, 2, 3, 7], peers=[2, 3, 7], needs="health",
           rule=f"{GROUPS}, await_group_add",
           hint="Call the health method first. Read the group again after "
                "the reply arrives, because the group may have changed.")
async def group_members(c):
    """Node 2 is healthy and is added twice concurrently. Node 3 refuses its
    first health check and passes the second. Node 7 is not running, and node 4
    does not exist. Then two members are removed while a call is in flight.
    Finally, node 7 starts, is added, and is called."""
    two, three = await around(c, 1, 2, 3)
    await c.cmd(1, "GROUP.ADD", 1)
    await c.cmd(1, "GROUP.REMOVE", 3)
    check_answer(c, await c.cmd(1, "GROUP.MEMBERS"), [1],
                 "the members after removing node 3, which is not a member")
    orders = [await begin(c, 1, "GROUP.ADD", 2) for _ in range(2)]

    async def is_well(_: int, request: Frame) -> None:
        c.check(request.method == Method.HEALTH, observed=method_name(request.method),
                expected="node 2 receives a call to the health method")
        await c.sleep(50)  # by now the other order asks, too, or waits for this
        await two.answer(request, status=1)

    for order in orders:
        reply = await two.answers(order, is_well)
        check_answer(c, reply, b"OK", "result of adding node 2")
    order = await begin(c, 1, "GROUP.ADD", 3)
    request = await three.asked()
    check_answer(c, await c.cmd(1, "GROUP.MEMBERS"), [1, 2],
                 "the members while node 3's health check is pending")
    await three.answer(request, outcome=REFUSED, text="leave me")
    check_answer(c, await order.answer(), "RPC_REFUSED",
                 "result of adding node 3, which refuses the health check")
    check_answer(c, await c.cmd(1, "GROUP.MEMBERS"), [1, 2],
                 "the members after node 3's health check failed")
    reply = await c.cmd(1, "GROUP.ADD", 7, "TIMEOUT", LONG_MS)
    check_answer(c, reply, "RPC_UNREACHABLE",
                 "result of adding node 7, which is not running")
    for node in 4, 1000:
        check_answer(c, await c.cmd(1, "GROUP.ADD", node), "BAD_BYTES",
                     f"result of adding node {node}, which is not in the "
                     "configuration")
    order = await begin(c, 1, "GROUP.ADD", 3)
    await three.answer(await three.asked(), status=1)
    await order.answer()

    order = await begin(c, 1, "GROUP.QUORUM", 3, "echo", "hi")
    asked = [(seat, await seat.asked()) for seat in (two, three)]
    await c.cmd(1, "GROUP.REMOVE", 1)
    check_answer(c, await c.cmd(1, "GROUP.MEMBERS"), [2, 3],
                 "the members, in the order in which they joined")
    await c.cmd(1, "GROUP.REMOVE", 2)
    for seat, request in asked:
        await seat.answer(request, body=b"%d" % seat.id)
    result = result_of(c, await order.answer())
    wanted = {1: (b"OK", b"hi"), 2: (b"OK", b"2"), 3: (b"OK", b"3")}
    c.check(result == (b"YES", 3, wanted), rule=GROUPS, observed=f"{result}",
            expected="verdict YES, with each reply listed under its sender "
                     "(nodes 1, 2 and 3), because a group call keeps the "
                     "members that it started with",
            hint="Copy the list of members before you call the first member.")
    seven = Seat(c, 7, 1)
    await seven.sit()
    await seven.link()
    await linked(c, 1, 7)
    order = await begin(c, 1, "GROUP.ADD", 7)
    reply = await seven.answers(order, lambda _, request: seven.answer(request, status=1))
    check_answer(c, reply, b"OK", "result of adding node 7, which is running now")
    order = await begin(c, 1, "GROUP.QUORUM", 2, "echo", "hi")
    for seat in three, seven:
        await seat.answer(await seat.asked(), body=b"%d" % seat.id)
    result = result_of(c, await order.answer())
    c.check(result == (b"YES", 2, {3: (b"OK", b"3"), 7: (b"OK", b"7")}), rule=GROUPS,
            expected="verdict YES, with the replies of nodes 3 and 7, which were both "
                     "added at the second attempt", observed=f"{result}")


@cluster_test("A crashed member does not block a group call",
              part="C", points=1, nodes=4, needs="health", rule=GROUPS,
              hint="Call each member in its own coroutine. Count a failed "
                   "call as a 'no' vote.")
async def dead_members(c):
    """Node 4, the first member of a group of four, is killed. The other three
    must still reply. Then node 3 is killed too, so a quorum of three is
    impossible but a quorum of two is possible, also when the caller has noticed
    both crashes. Each result holds garbage at first."""
    for node in 2, 3, 4:
        await linked(c, 1, node)
    for node in 4, 1, 2, 3:
        await c.cmd(1, "GROUP.ADD", node)
    await c.kill(4)
    result = await c.cmd(1, "GROUP.ALL", "echo", "hi", "TIMEOUT",
                         LONG_MS, "FILL", 1)
    verdict, agreed, answers = result_of(c, result)
    living = {node: answers.get(node) for node in (1, 2, 3)}
    c.check(all(one == (b"OK", b"hi") for one in living.values()),
            expected="nodes 1, 2 and 3 reply 'hi'", observed=f"{living}")
    c.check((verdict, agreed) == (b"NO", 3), observed=f"{verdict}, {agreed}",
            expected="verdict NO, with 3 of 4 members agreeing")
    c.check(answers.get(4, (b"OK",))[0] != b"OK", observed=f"{answers.get(4)}",
            expected="an error outcome for node 4")
    await c.kill(3)
    for pause_ms, need, wanted in (0, 3, b"NO"), (0, 2, b"YES"), (300, 3, b"NO"):
        await c.sleep(pause_ms)
        result = await c.cmd(1, "GROUP.QUORUM", need, "echo", "hi", "TIMEOUT",
                             LONG_MS, "FILL", 1)
        verdict, _, answers = result_of(c, result)
        c.check(verdict == wanted, observed=f"{verdict}: {answers}",
                expected=f"verdict {wanted.decode()} when {need} of 4 members "
                         "must agree and 2 have crashed")


@peer_test("A call that needs one reply returns on the first reply",
           part="C", points=2,
           ids=[1, 2, 3, 4], peers=[2, 3, 4], needs="health",
           rule=f"{GROUPS}, await_group_quorum")
async def group_first(c):
    """Three members are called at once, from a scope whose deadline is earlier
    than the call's timeout. Only node 3 replies. The other two calls must be
    cancelled, and their servers must receive CANCEL."""
    seats = await around(c, 1, 2, 3, 4)
    await join(c, 1, seats)
    await c.cmd(1, "GROUP.REMOVE", 1)
    order = await begin(c, 1, "GROUP.QUORUM", 1, "echo", "anyone?", "TIMEOUT",
                        LONG_MS, "WITHIN", LONG_MS // 2)
    asked = [await seat.asked() for seat in seats]
    budgets = [fields(c, one)["budget_ms"] for one in asked]
    with c.aside():
        c.check(max(budgets) <= LONG_MS // 2, observed=f"budgets of {budgets} ms",
                expected=f"budgets of at most {LONG_MS // 2} ms, because the "
                         "caller's deadline applies to every member's call",
                hint="Spawn the members' calls under a scope that the caller "
                     "opened.")
    await seats[1].answer(asked[1], body=b"me")
    verdict, agreed, answers = result_of(c, await order.answer())
    c.check((verdict, agreed, answers.get(3)) == (b"YES", 1, (b"OK", b"me")),
            expected="verdict YES with 1 member agreeing, and node 3's reply, "
                     "'me'",
            observed=f"{verdict}, {agreed}, {answers}")
    c.check({answers.get(one, [b"none"])[0] for one in (2, 4)}
            == {b"RPC_CANCELLED"}, observed=f"{answers}",
            expected="RPC_CANCELLED for nodes 2 and 4")
    with c.aside():
        for seat, request in (seats[0], asked[0]), (seats[2], asked[2]):
            frame = await seat.asked_on.recv_of("CANCEL", 10)
            c.check(frame.call_id == request.call_id, observed=f"{frame.call_id}",
                    expected=f"node {seat.id} receives a CANCEL with the call "
                             "id of the request that it received")
    with c.aside():
        check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "number of pending calls")


async def _vote_together(c: Cluster, seat: Seat, count: int) -> None:
    """Of the other members, only this one replies."""
    order = await begin_all(c, 1, [
        ("GROUP.QUORUM", 2, "echo", number, "AGREE", number, "TIMEOUT", LONG_MS)
        for number in range(count)])
    asked = [await seat.asked() for _ in range(count)]
    for request in c.rng.sample(asked, count):
        await seat.answer(request, body=fields(c, request)["body"])
    for number in range(count):
        verdict, _, answers = result_of(c, await order.answer(30))
        c.check((verdict, answers.get(seat.id)) == (b"YES", (b"OK", b"%d" % number)),
                expected=f"call {number} of {count} has the verdict YES, and its "
                         f"own reply from node {seat.id}",
                observed=f"{short(verdict)}, with the reply {answers.get(seat.id)}",
                hint="Any number of group calls can run at once.")


@peer_test("A quorum call returns YES without waiting for silent members",
           part="C", points=2,
           ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], needs="health",
           config=ROOMY, rule=f"{GROUPS}, await_group_quorum",
           hint="Wait for the quorum's verdict, not for every member.")
async def quorum_yes(c):
    """Three of five members must say yes. Node 1 (the caller) and node 3 say
    yes, node 2 says no, and node 5's yes decides the call. Node 4 never
    replies. Then up to 200 quorum calls run at once."""
    seats = await around(c, 1, 2, 3, 4, 5)
    await join(c, 1, seats)
    order = await begin(c, 1, "GROUP.QUORUM", 3, "echo", "yes", "AGREE", "yes",
                        "TIMEOUT", LONG_MS)
    asked = [await seat.asked() for seat in seats]
    await seats[0].answer(asked[0], body=b"no")
    await until_pending(c, 1, 3)
    for place in 1, 3:
        await seats[place].answer(asked[place], body=b"yes")
    verdict, agreed, answers = result_of(c, await order.answer())
    c.check((verdict, agreed) == (b"YES", 3), observed=f"{verdict}, {agreed}",
            expected="verdict YES with 3 members agreeing")
    with c.aside():
        c.check(answers.get(2) == (b"OK", b"no"), observed=f"{answers.get(2)}",
                expected="the result includes node 2's reply, 'no'")
    for count in backlogs(c.rng, 200, count=2):
        await _vote_together(c, seats[0], count)


@peer_test("A quorum call returns NO as soon as YES is impossible",
           part="C", points=2,
           ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], needs="health",
           rule=f"{GROUPS}, await_group_quorum",
           hint="Return NO as soon as too few members remain to reach "
                "`need`. Count a failed call as a 'no' vote, whatever its "
                "outcome and text.")
async def quorum_no(c):
    """Three of five members must say yes. Node 2 says no, node 3 fails with the
    text "yes", and node 4's stream breaks. The verdict is NO, although node 5
    never replies."""
    seats = await around(c, 1, 2, 3, 4, 5)
    await join(c, 1, seats)
    order = await begin(c, 1, "GROUP.QUORUM", 3, "echo", "yes", "AGREE", "yes",
                        "TIMEOUT", LONG_MS)
    asked = [await seat.asked() for seat in seats]
    await until_pending(c, 1, 4)  # its own yes is there
    await seats[0].answer(asked[0], body=b"no")
    await seats[1].answer(asked[1], outcome=FAILED, text="yes")
    seats[2].asked_on.reset()

    async def has_ended() -> bool:
        return await c.cmd(1, "RPC.PENDING") == 0
    await c.until(has_ended,
                  "the call returns without waiting for node 5, because one "
                  "'no' vote and two errors leave fewer than the 3 members "
                  "needed",
                  limit_s=10)
    verdict, agreed, answers = result_of(c, await order.answer())
    c.check((verdict, agreed) == (b"NO", 1), observed=f"{verdict}, {agreed}",
            expected="verdict NO, with only node 1 agreeing")
    with c.aside():
        c.check(answers.get(2) == (b"OK", b"no"), expected="the result includes "
                                                           "node 2's reply, 'no'",
                observed=f"{answers.get(2)}")
        c.check(answers.get(3) == (b"RPC_FAILED", b"yes"),
                expected="the result includes node 3's error: RPC_FAILED with "
                         "the text 'yes'",
                observed=f"{answers.get(3)}")
        c.check(answers.get(4, [b"none"])[0] == b"RPC_UNREACHABLE",
                expected="RPC_UNREACHABLE for node 4",
                observed=f"{answers.get(4)}")


Answers = Dict[int, Tuple[bytes, bytes]]  # member -> outcome and reply

# What a member may answer: the fields, and what the result then says of it.
YES = b"OK", b"yes"
ANSWERS = 3 * [({"body": b"yes"}, YES)] + [
    ({"body": b"no"}, (b"OK", b"no")),
    ({"outcome": FAILED, "text": "yes"}, (b"RPC_FAILED", b"yes")),
    ({"outcome": REFUSED, "text": "busy"}, (b"RPC_REFUSED", b"busy"))]


def told(answers: Answers) -> str:
    """Answers, for people."""
    return ", ".join(f"{member}: {outcome.decode()} {short(reply)}"
                     for member, (outcome, reply) in answers.items())


@dataclass
class Vote:
    """A group call of node 1 that is under way."""

    members: List[int]          # when it began
    need: Optional[int]         # None: a call to all
    order: Order                # the command that made it
    waiting: Dict[Seat, Frame]  # requests that are not answered yet
    answers: Answers            # so far

    def agreed(self) -> int:
        """How many answers count as a yes."""
        return sum(one == YES if self.need else one[0] == b"OK"
                   for one in self.answers.values())

    def is_open(self) -> bool:
        """Whether it has to wait for another answer."""
        if self.need is None:
            return bool(self.waiting)
        return 0 < self.need - self.agreed() <= len(self.waiting)

    def __str__(self) -> str:
        whom = f"{self.need} of" if self.need else "all of"
        return (f"the call to {whom} {self.members} (replies so far: "
                f"{told(self.answers)})")


async def start_vote(c: Any, seats: Sequence[Seat], members: List[int],
                     need: Optional[int]) -> Vote:
    """Begins a group call that node 1's own yes does not decide."""
    own = {1: YES} if 1 in members else {}
    words = ("GROUP.QUORUM", need) if need else ("GROUP.ALL",)
    order = await begin(c, 1, *words, "echo", "yes", "AGREE", "yes",
                        "TIMEOUT", LONG_MS)
    return Vote(list(members), need, order, {
        seat: await seat.asked() for seat in seats if seat.id in members}, own)


async def check_ended(c: Any, vote: Vote) -> None:
    """A call that is decided has the result that its answers make."""
    ended = asyncio.ensure_future(vote.order.answer())
    await until_telling(c, ended.done,
                        f"{vote} returns, because its verdict is decided",
                        lambda: "the call is still waiting")
    verdict, agreed, answers = result_of(c, ended.result())
    wanted = "YES" if vote.agreed() >= (vote.need or len(vote.members)) \
        else "NO"
    c.check((verdict.decode(), agreed) == (wanted, vote.agreed()),
            expected=f"{vote} returns {wanted} with {vote.agreed()} agreeing",
            observed=f"{verdict.decode()} with {agreed} agreeing "
                     f"({told(answers)})")
    heard = {member: one for member, one in answers.items()
             if one[0] != b"RPC_CANCELLED"}
    c.check(list(answers) == vote.members and heard == vote.answers,
            expected=f"{vote} lists these replies in the group's order, and "
                     "RPC_CANCELLED for every other member",
            observed=told(answers))


async def change_members(c: Any, seats: Sequence[Seat], members: List[int]
                         ) -> None:
    """A node leaves, or is added: member or not, well or not."""
    node = c.rng.choice(c.rng.choice([members, [1, 2, 3, 4]]))
    is_well = node == 1 or c.rng.random() < 0.7

    async def tell(_: int, request: Frame) -> None:
        await seats[node - 2].answer(request, **{"status": 1} if is_well else
                                     {"outcome": FAILED, "text": "ill"})

    if node in members and len(members) > 2 and c.rng.random() < 0.5:
        what = f"node {node} is removed from {members}"
        await c.cmd(1, "GROUP.REMOVE", node)
        members.remove(node)
    else:
        what = (f"node {node}{'' if is_well else ', whose check fails,'} is "
                f"added to {members}")
        order = await begin(c, 1, "GROUP.ADD", node)
        await (order.answer() if node == 1 else
               seats[node - 2].answers(order, tell))
        members += [node] * (is_well and node not in members)
    check_answer(c, await c.cmd(1, "GROUP.MEMBERS"), members,
                 f"the members after {what}",
                 hint="Keep members in the order in which they joined. Adding "
                      "an existing member changes nothing.")


async def drawn_votes(c: Any, seats: Sequence[Seat], members: List[int]
                      ) -> None:
    """Two calls at once are answered in a drawn order, while members come and
    go. Each ends as soon as its answer is known."""
    needs = [None, *range(1 + (1 in members), len(members) + 1)]
    votes = [await start_vote(c, seats, members, need)
             for need in c.rng.choices(needs, k=2)]

    async def has_counted() -> bool:
        return await c.cmd(1, "RPC.PENDING") <= sum(
            len(one.waiting) for one in votes)

    await c.until(has_counted,
                  "node 1 has replied to its own calls", limit_s=10)
    while votes:
        if c.rng.random() < 0.4:
            await change_members(c, seats, members)
        vote = c.rng.choice(votes)
        seat = c.rng.choice(list(vote.waiting))
        values, vote.answers[seat.id] = c.rng.choice(ANSWERS)
        await seat.answer(vote.waiting.pop(seat), **values)
        votes = [one for one in votes if one.is_open()]
        if not vote.is_open():
            await check_ended(c, vote)
        await c.until(has_counted,
                      f"after {vote} receives node {seat.id}'s reply, only "
                      "calls that can still affect a verdict are pending",
                      limit_s=10)


@peer_test("Each member has one vote, including the caller", part="C",
           points=2, ids=[1, 2, 3, 4], peers=[2, 3, 4], needs="health",
           rule=f"{GROUPS}, await_group_quorum; event.h, struct quorum",
           hint="Treat the caller like any other member: call the caller's "
                "own node, and count that vote once. Each group call needs "
                "its own vote count and its own copy of the members.")
async def even_sizes(c):
    """The caller is a member of groups of two and four, and always says yes. A
    majority is 2 of 2 members, or 3 of 4 members; exactly half is not enough.
    Then pairs of concurrent calls get random replies. During those calls,
    members are added and removed."""
    seats = await around(c, 1, 2, 3, 4)

    async def vote(need: int, words: Sequence[bytes]) -> Any:
        order = await begin(c, 1, "GROUP.QUORUM", need, "echo", "yes", "AGREE",
                            "yes", "TIMEOUT", LONG_MS)
        asked = [await seat.asked() for seat, _ in zip(seats, words)]
        for place, word in enumerate(words):
            await until_pending(c, 1, len(words) - place)
            await seats[place].answer(asked[place], body=word)
        return result_of(c, await order.answer())[:2]

    def check_vote(got: Any, verdict: bytes, agreed: int, what: str) -> None:
        c.check(got == (verdict, agreed), observed=f"{got[0]} with {got[1]} "
                                                   "agreeing",
                expected=f"{verdict.decode()} with {agreed} agreeing, for "
                         f"{what}")

    result_of(c, await c.cmd(1, "GROUP.ALL", "echo", "nobody"))
    await join(c, 1, [])
    reply = await c.cmd(1, "GROUP.QUORUM", 2, "echo", "yes")
    check_answer(c, result_of(c, reply)[0], b"NO",
                 "verdict when 2 members must agree in a group of 1")
    await join(c, 1, seats[:1])
    check_vote(await vote(2, [b"no"]), b"NO", 1,
               "a group of two in which one says no")
    check_vote(await vote(2, [b"yes"]), b"YES", 2,
               "a group of two in which both say yes")
    for seat in seats[1:]:
        order = await begin(c, 1, "GROUP.ADD", seat.id)
        await seat.answer(await seat.asked(), status=1)
        await order.answer()
    check_vote(await vote(3, [b"no", b"yes", b"no"]), b"NO", 2,
               "a group of four in which two say yes")
    check_vote(await vote(3, [b"no", b"yes", b"yes"]), b"YES", 3,
               "a group of four in which three say yes")
    members = [1, 2, 3, 4]
    veto = await start_vote(c, seats, members, 4)
    await until_pending(c, 1, 3)
    await seats[0].answer(veto.waiting[seats[0]], body=b"no")
    veto.answers[2] = b"OK", b"no"
    await check_ended(c, veto)
    for _ in range(7):
        await drawn_votes(c, seats, members)
