"""Failover, part C: node 2 leads, and the test plays everybody else."""

from __future__ import annotations

import asyncio
from typing import Any, List

from conclave import RespError, test

from .messages import Method, View
from .words import (CALM, HELD, JOINING, LEAVING, Member, Place, Request,
                    lead, until_known, view_in)

THREE, FOUR = Member(3, 1), Member(4, 1)
LONG_MS = 300   # longer than an answer takes that waits for nobody


async def outlast(c: Any) -> None:
    """Sleeps for longer than a call may wait, where that costs nothing."""
    await c.sleep(4_500 if c.proxy.name == "sim" else LONG_MS)


async def places(c, *seats):
    """Backups to be."""
    taken = [Place(c, seat, 2) for seat in seats]
    for one in taken:
        await one.sit()
        one.begin()
    return taken


async def comes_again(c, first, *words):
    """The same request over another connection: its answer. A machine that stands
    still may cause an error, which is no answer."""
    reply = None
    for _ in range(5):
        reply = await c.cmd(2, "REQ", first.kv.session, first.kv.sequence, *words)
        if not isinstance(reply, RespError):
            break
    return reply


@test("An answer leaves when every member holds what it rests on", part="C",
      points=1, nodes=4, peers=[1, 3, 4], config=CALM, rule=HELD,
      hint="Any member may lead next, and nobody knows which. A request that "
           "comes again waits as the first did.")
async def held_back(c):
    """Node 3 holds the update; node 4 does not say so yet. Meanwhile the client
    asks once more. Then another client asks while an update is on its way."""
    three, four = await places(c, 3, 4)
    await lead(c, three, four)
    three.holding = four.holding = True
    first = await Request(c).begin("INCRBY", "x", 7)
    await c.until(lambda: three.held or four.held, what="the update is on its way")
    await c.sleep(LONG_MS)
    first.check_waits("no backup holds it")
    await three.release()
    again = asyncio.ensure_future(comes_again(c, first, "INCRBY", "x", 7))
    await c.sleep(LONG_MS)
    first.check_waits("node 4 does not hold it")
    c.check(not again.done(), expected="no answer to the same request when it "
            "comes again", observed="it was answered from memory, and node 4 "
            "does not hold it", node=2)
    await four.release()
    reply = await first.reply()
    c.check(reply == 7, expected="then the answer: 7", observed=repr(reply))
    c.check(await again == 7, expected="and the same to who asked again",
            observed="another one", node=2)
    three.holding = four.holding = True
    await first.begin("INCRBY", "x", 1)
    await c.until(lambda: three.held or four.held, what="the next update is on its way")
    await c.sleep(20)   # to both, unless they are sent it one after the other
    counts = len(three.held), len(four.held)
    later = await Request(c).begin("INCR", "y")
    await c.sleep(40)
    for one, count in zip((three, four), counts):
        await one.release(count)
    await c.sleep(LONG_MS)
    later.check_waits("it came when that update was on its way, and no backup holds a "
                      "later one", hint="Which update is the first to cover a request? "
                      "Not the one that was made before it came.")
    for one in (three, four):
        await one.release()
    replies = [await first.reply(), await later.reply()]
    c.check(replies == [8, 1], expected="then both answers: 8 and 1",
            observed=repr(replies))


@test("What a backup took when this server led before holds nothing now", part="C",
      points=1, nodes=5, peers=[1, 3, 4, 5], config=CALM, worlds=("sim",),
      needs="held_back", rule=HELD,
      hint="A server goes on from the update that it has taken last, and may have made "
           "higher ones. Which view were they of?")
async def in_office_again(c):
    """Node 3 takes an update of each of seven views, and node 4 none. Then node 4
    leads, whose update has a lower number, and then node 2 once more, until a refusal
    tells it of a view without it."""
    three, four = await places(c, 3, 4)
    monitor = await lead(c, three, four)
    for one in (busy := Request(c), last := Request(c)):
        await one.begin("INCR", "x")
        await one.reply()
    state, four.holding = four.latest(), True
    await busy.begin("INCR", "y")
    for five in ([Member(5, 1)], []) * 3:
        view = await monitor.set(Member(2, 1), THREE, FOUR, *five)
        await c.until(lambda: view_in(three.updates[-1].msg["view"]) == view, rule=HELD,
                      what=f"node 3 is sent an update of {view}")
    await monitor.set(FOUR, THREE)
    await four.tell(await monitor.set(FOUR, THREE, Member(2, 1)))
    c.check(await four.update(monitor.view, state["number"] + 1, Member(2, 1), state),
            expected="node 2 takes the new primary's state", observed="it refuses it",
            node=2)
    three.holding = True
    await until_known(c, await monitor.set(Member(2, 1), THREE))
    await last.begin("INCR", "x")
    await c.sleep(LONG_MS)
    last.check_waits("node 3 has taken nothing of this view")
    await three.release()
    replies = [await last.reply(), await busy.reply()]
    c.check(replies == [3, 1], expected="then both answers: 3 and 1",
            observed=repr(replies))
    monitor.silent = monitor.is_mute = three.is_mute = three.holding = True
    await last.begin("INCR", "x")
    await c.until(lambda: three.held, what="the update is on its way")
    view = await monitor.set(THREE)
    c.note("node 3 refuses the update, and tells of that view")
    await three.asked_on.reply(three.held[-1], taken=False, view=view.span())
    await until_known(c, view)


@test("Fifty requests share one checkpoint", part="C", points=1, nodes=3,
      peers=[1, 3], config=dict(CALM, checkpoint_ms=100), worlds=("sim",),
      rule="handout/runtime/config.h: checkpoint_ms")
async def shared(c):
    """They come one by one within half of checkpoint_ms. (In the simulated
    world, where they do.)"""
    await c.restart(2)   # before anybody has made it a member
    (three,) = await places(c, 3)
    await lead(c, three)
    await c.sleep(1000)
    seen = len(three.updates)
    asked = []
    for _ in range(50):
        asked.append(asyncio.ensure_future(c.cmd(2, "INCR", "n")))
        await c.sleep(1)
    sums = await asyncio.gather(*asked)
    c.check(set(sums) == set(range(1, 51)), node=2,
            expected="the sums 1 to 50", observed=f"{sums}")
    numbers = {one.msg["number"] for one in three.updates[seen:]}
    c.check(len(numbers) <= 2, node=2, expected="one checkpoint, or two",
            observed=f"{len(numbers)} of them")


async def join_slowly(c: Any, monitor: Any, one: Place) -> None:
    """It asks to be let in, and is slow to take the state."""
    one.holding = True
    seen, asked = len(one.updates), monitor.asked_to(True, one.me)
    joins = asyncio.ensure_future(one.join(monitor))
    await c.until(lambda: len(one.updates) > seen, rule=JOINING,
                  what=f"{one.me} is sent the state")
    await c.sleep(LONG_MS)
    c.check(monitor.asked_to(True, one.me) == asked, node=2, rule=JOINING,
            expected=f"{one.me} is not proposed before it has said that it "
                     "holds the state",
            observed="the monitor was asked to add it",
            hint="What it held before is gone if it was started again, and old if "
                 "something was written since.")
    await one.release()
    await joins


@test("A newcomer has the state before it is proposed, and is waited for from "
      "then on", part="C", points=1, nodes=4, peers=[1, 3, 4],
      config={"detect_ms": 1000, "checkpoint_ms": 100}, rule=JOINING,
      hint="Between the monitor's decision and its answer nobody here knows "
           "whether the newcomer is a member. It may be, and may lead next.")
async def state_first(c):
    """Node 3 asks to be let in, and is slow to take the state. Then the monitor
    adds it, and its answer is lost. Nor is anything heard of node 3 for a while.
    Later it is removed, is started again, and asks once more; nothing has been
    written since."""
    (three,) = await places(c, 3)
    three.me = Member(3, 2)
    monitor = await lead(c)
    monitor.is_mute = monitor.silent = True
    await join_slowly(c, monitor, three)
    three.holding = three.is_mute = True    # it tells nobody of the view
    await three.outcome_of(await three.send(Method.JOIN, life=1))   # that came late
    seen = len(three.updates)
    one = await Request(c).begin("INCRBY", "x", 7)
    await c.until(lambda: len(three.updates) > seen, rule=JOINING,
                  what="the next update is sent to node 3, too")
    await outlast(c)
    one.check_waits("node 3 may be a member, and does not hold it",
                    rule=JOINING)
    c.check(c.proxy.name != "sim" or len(three.updates) > seen + 1, node=2,
            rule="labs/8-failover/README.md, Task 10: again and again until each has "
                 "taken it", expected="an update that is not answered is sent again",
            observed="it was sent once in more than four seconds")
    three.is_mute = False
    await three.release()
    reply = await one.reply()
    c.check(reply == 7, expected="then the answer: 7", observed=repr(reply))
    monitor.is_mute = monitor.silent = False
    await monitor.set(monitor.view.members[0])
    await monitor.tell(monitor.view)
    three.me = Member(3, 3)
    await c.sleep(1000)   # the calls whose answers were lost have ended
    await join_slowly(c, monitor, three)


async def far_view(monitor: Any, *members: Member) -> None:
    """Node 2 hears of a view, and has missed those that have led to it."""
    monitor.view = View(monitor.view.number + 8, monitor.view.members)
    await monitor.tell(await monitor.set(*members))


async def asks_to_join(c: Any, monitor: Any, *others: Place) -> None:
    """Node 2 is removed, and before it is let in another one leads."""
    for seat in others:
        await far_view(monitor, seat.me)
        since = len(c.frames)
        await c.until(lambda: sum(
            one.method == Method.JOIN and one.type == "REQUEST" and one.to == seat.id
            for one in c.frames[since:]) > 1, rule="labs/8-failover/README.md, Task 12: who "
            "is no member asks the primary", what=f"node 2 asks {seat.me}, which leads, "
            "to be let in, and asks again", hint="Who leads may be another one each time "
            "that it asks. And a primary forgets a newcomer that it believes to be dead.")


async def accuses(c: Any, monitor: Any, others: List[Place]) -> None:
    """Of four members node 2 is each in turn, and one or two of the others fall silent,
    or start again: a backup each time, and in half of the turns the primary. The
    monitor may miss the first accusations, or fail to note them."""
    for turn, place in enumerate(2 * [0, 1, 2, 3]):
        c.rng.shuffle(others)
        members = [one.me for one in others]
        members.insert(place, Member(2, 1))
        await far_view(monitor, *members)
        monitor.idle, monitor.fails = turn % 3 == 0, turn % 2 == 1
        dead = [c.rng.choice(others[1:]), *others[:(turn + turn // 4) % 2]]
        gone = {one.me for one in dead}
        for one in dead:
            one.is_mute = c.rng.random() < 0.5
            c.note(f"{one.me} is dead" + ", and its node lives again" * (not one.is_mute))
            one.me = Member(one.id, one.me.life + 1)
        await c.sleep(2000 * monitor.idle)
        monitor.idle = False
        await c.until(lambda: not gone & set(monitor.view.members), rule="labs/8-failover/"
                      "README.md, Task 13: leaving", what="node 2, a member, has the monitor "
                      "remove " + " and ".join(map(str, sorted(gone))),
                      hint="A member that hears another one no longer, or in another life, "
                      "says so until it is heard, whatever their places are: the others may "
                      "not reach the monitor.")
        for one in dead:
            one.is_mute = False
        await c.sleep(300)      # node 2 hears their next lives


@test("A dead backup is waited for until the monitor has let it go", part="C",
      points=1, nodes=5, peers=[1, 3, 4, 5], config={"detect_ms": 1000},
      rule=LEAVING,
      hint="It may be alive, and lead next: who knows whom the monitor hears?")
async def removal_last(c):
    """Node 3 falls silent, and node 2 asks the monitor to remove it. The monitor takes
    its time, and then tells nobody but who has asked. Then (in the simulated world) node 2
    joins others, and stands at any place while any of them die."""
    three, *rest = await places(c, 3, 4, 5)
    monitor = await lead(c, three)
    monitor.idle = True
    three.end()
    one = await Request(c).begin("INCRBY", "x", 7)
    await c.until(lambda: monitor.asked_to(False, THREE), rule=LEAVING,
                  what="node 2 asks the monitor to remove node 3")
    await outlast(c)
    one.check_waits("node 3 is a member", rule=LEAVING)
    monitor.idle, monitor.is_brief, monitor.is_mute = False, True, True
    await c.until(lambda: one.done, rule="labs/8-failover/view.h, await_view_change: "
                  "learns the view that it answers", what="the monitor has removed node 3 "
                  "and told node 2, which had asked for it: then the client is answered",
                  hint="Nobody else tells node 2 of that view.", limit_s=12)
    reply = await one.reply()
    c.check(reply == 7, expected="then the answer: 7", observed=repr(reply))
    if c.proxy.name == "sim":
        monitor.is_brief = monitor.is_mute = False
        three.me = Member(3, 2)
        three.begin()
        await asks_to_join(c, monitor, *rest)
        await accuses(c, monitor, [three, *rest])
