"""Failover, part A: whom a node believes to be alive.

A detector may be wrong at any time, so a test may demand only what any good one
does in the end. How often one was wrong is counted in the simulated world
alone, where no machine is busy.
"""

from __future__ import annotations

from typing import Any, Sequence

from conclave import test

from .messages import Method
from .causes import explained, lately, not_beating
from .words import (ACCURATE, COMPLETE, LIVES, NO_VIEW, Member, View, around,
                    beliefs, view_of)

NODES = 4
MOST_MISTAKES = 4   # of one node about another, on links that take 500 ms
HASTE = 10.0        # how fast time passes where patience is tried
LONGEST_S = 100.0   # that patience may last
STRANGE = View(1_000_000, (Member(99, 1),))
CUTS = 11           # it would last longer by then, had it no limit
SHOWN = ("TRUSTS shows what detector_life said when detector_changed was "
         "broadcast last. That is due when a life changes, too.")


async def mistakes(c: Any, node: int) -> int:
    """How often a node has suspected any one other, at most."""
    return max(one.suspected for one in (await beliefs(c, node)).values())


async def until_trusted(c: Any, whom: Sequence[int], by: Sequence[int],
                        rule: str, what: str) -> None:
    """Waits until all of some nodes are trusted by all of others."""
    async def all_trust() -> bool:
        for node in by:
            believed = await beliefs(c, node)
            if not all(believed[one].trusted for one in whom if one != node):
                return False
        return True

    with explained(c, not_beating):
        await c.until(all_trust, what=what, rule=rule)


def check_life(c: Any, node: int, other: int, known: int, life: int) -> None:
    """What a node knows of another one's life, as TRUSTS shows it."""
    c.check(known == life, node=node, rule=LIVES,
            expected=f"node {node} tells of node {other}'s life {life}",
            observed=f"it tells of life {known}" if known else "it tells of no life",
            hint=SHOWN
                 + " And whoever has heard of a life knows that the ones before are "
                   "over." * (known > 0))


async def beat_on(c: Any, among: Sequence[int]) -> None:
    """Another node stands still: these go on sending heartbeats to each other. (In the
    simulated world, where time can be measured.)"""
    if c.proxy.name != "sim":
        return
    await c.sleep(2000)
    for node in among:
        sent = [one.to for one in lately(c, node, Method.HEARTBEAT)]
        least, to = min((sent.count(one), one) for one in among if one != node)
        c.check(least >= 2 * 2000 / c.config["detect_ms"], node=node,
                rule="labs/8-failover/detector.h: to every other, several times in "
                     "detect_ms", expected="heartbeats as often as ever among those who "
                                           "answer, when one does not",
                observed=f"node {node} has sent {least} to node {to} in two seconds",
                hint="Who waits for one node's answer sends nothing to the others "
                     "meanwhile.")


@test("Nobody is suspected for twenty seconds in which nothing happens",
      part="A", points=1, nodes=3, worlds=("sim",), rule=ACCURATE,
      hint="Heartbeats go out several times in detect_ms, to every node.")
async def trusts(c):
    """Nothing is broken. (In the simulated world, where nobody is late.) That
    each has been heard is asked as well."""
    await c.sleep(20_000)
    for node in c.ids:
        for other, one in (await beliefs(c, node)).items():
            c.check(one.trusted and one.suspected == 0, node=node,
                    expected=f"node {node} has never suspected node {other}",
                    observed=f"it has, {one.suspected} times")
            check_life(c, node, other, one.life, 1)


@test("A node that is dead is suspected by all, who trust each other", part="A",
      points=2, nodes=NODES, rule=COMPLETE,
      hint="Does silence count when nothing arrives that could start the "
           "counting?")
async def notices_death(c):
    """Node 3 is killed. Node 2 starts anew, and never hears it."""
    rest = [node for node in c.ids if node != 3]
    await until_trusted(c, c.ids, c.ids, ACCURATE, "all nodes trust all")
    await c.kill(3)
    await c.restart(2)

    async def is_noticed() -> bool:
        for node in rest:
            believed = await beliefs(c, node)
            if believed[3].trusted or not all(
                    believed[one].trusted for one in rest if one != node):
                return False
        return True

    await c.until(is_noticed, what="all suspect node 3, and nobody else")
    await c.sleep(2000)
    for node in rest:
        one = (await beliefs(c, node))[3]
        c.check(not one.trusted, node=node, observed=f"node {node} trusts it again",
                expected="node 3, which is dead, stays suspected")
        c.check(one.suspected > 0, node=node, expected="detector_changed is broadcast "
                "when a node is suspected", observed="it was not")


@test("A node that is back at once is known to live another life", part="A",
      points=1, nodes=NODES, rule=LIVES, about="newest_told",
      hint="Nobody was silent long enough to be suspected. What else tells one "
           "life from the next?")
async def notices_restart(c):
    """Node 3 is killed and started, twice. Then (in the simulated world) it is
    by turns suspected before it is started again, and back at once."""
    async def is_known() -> bool:
        for node in (1, 2, 4):
            one = (await beliefs(c, node))[3]
            if not one.trusted or one.life != c.nodes[3].lives:
                return False
        return True

    async def is_back_at_once() -> None:
        await c.restart(3)
        await c.until(is_known, what="all know that node 3 lives its life "
                      f"{c.nodes[3].lives}, and trust it",
                      hint="detector_changed is broadcast when a life "
                           "changes, too.")

    for _ in range(2):
        await is_back_at_once()

    async def is_suspected() -> bool:
        return not (await beliefs(c, 2))[3].trusted

    first_ms = 0.0
    for _ in range(6 if c.proxy.name == "sim" else 0):
        await c.kill(3)
        killed_ms = c.now_ms()
        limit_s = 3 * max(first_ms, c.config["detect_ms"]) / 1000 if first_ms else 2
        await c.until(is_suspected, limit_s=limit_s, rule=COMPLETE, what="node 2 suspects "
                      "node 3, which is dead once more, as soon as the first time",
                      hint="Who comes back in another life was dead: that was no "
                           "mistake.")
        first_ms = first_ms or c.now_ms() - killed_ms
        await c.start(3)
        await until_trusted(c, [3], [2], ACCURATE, "node 2 trusts node 3 again")
        await is_back_at_once()
    if c.proxy.name == "sim":
        await c.sleep(2000)     # heartbeats tell of the views that have come


@test("A late word of a former life changes nothing", part="A", points=1,
      nodes=3, peers=[1, 3], config={"detect_ms": 400}, rule=LIVES)
async def former_life(c):
    """Node 3 is heard in its life 7, and then heartbeats and answers of its
    life 6 arrive. The next one tells of a view that cannot be."""
    async def known() -> int:
        return (await beliefs(c, 2))[3].life

    _, three = await around(c, 2, 1, 3)
    three.me = Member(3, 7)

    async def is_heard() -> bool:
        return await known() == 7

    await c.until(is_heard, what="node 2 tells of node 3's life 7, which is "
                  "in its heartbeats and in its answers", hint=SHOWN)
    three.me = Member(3, 6)
    await three.ask(Method.HEARTBEAT, life=6, view=NO_VIEW.span())
    await c.sleep(c.config["detect_ms"])
    check_life(c, 2, 3, await known(), 7)
    await three.outcome_of(await three.send(Method.HEARTBEAT, life=7,
                                            view=STRANGE.span()))
    view = await view_of(c, 2)
    c.check(view.number < STRANGE.number, node=2, rule="handout/runtime/node.h: bad bytes "
            "from outside are refused", observed=f"it knows {view}",
            expected="node 2 learns no view whose members are in no configuration",
            hint="get_heartbeat returns OK or BAD_BYTES.")


@test("The last words of a former life are no sign of life", part="A", points=1,
      nodes=3, peers=[1, 3], config={"detect_ms": 400}, worlds=("sim",),
      needs="former_life", rule="labs/8-failover/README.md, Task 2",
      hint="Compare the life first. Nothing follows from a word of one that is over.")
async def last_words(c):
    """Node 3 dies in its life 7, and is suspected. Then words of its life 6 arrive.
    It comes back, and dies again, while such words go on."""
    async def is_suspected() -> bool:
        return not (await beliefs(c, 2))[3].trusted

    _, three = await around(c, 2, 1, 3)
    limit_s = 10.0
    for life in (7, 8):
        three.me, three.is_mute = Member(3, life), False
        await c.sleep(1000)
        three.me, three.is_mute, died_ms = Member(3, 6), life == 7, c.now_ms()
        await c.until(is_suspected, what=f"node 2 suspects node 3, dead in its life "
                      f"{life}, as soon as any other", limit_s=limit_s, rule=COMPLETE)
        limit_s = 3 * max(c.now_ms() - died_ms, c.config["detect_ms"]) / 1000
        three.is_mute = False
        for _ in range(8):
            await c.sleep(c.config["detect_ms"] / 8)
            c.check(await is_suspected(), node=2, observed="node 2 trusts it again",
                    expected=f"node 3, dead in its life {life}, stays suspected "
                             "when heartbeats and answers of life 6 come")


@test("Who suspects wrongly learns to wait", part="A", points=1, nodes=3,
      worlds=("sim",), needs="trusts", rule=ACCURATE,
      hint="A node that is heard again in the same life was never dead: the "
           "patience with it was too short. Does a word that comes late count "
           "at all?")
async def learns_patience(c):
    """All links take up to 500 ms, which no node was told. (In the simulated
    world, where they take no more.)"""
    await c.link("*", "*", jitter_ms=500)
    await c.sleep(50_000)
    for node in c.ids:
        count = await mistakes(c, node)
        c.check(count <= MOST_MISTAKES, node=node,
                expected=f"at most {MOST_MISTAKES} wrong suspicions of a node "
                         "in fifty seconds: each time it is given twice as long",
                observed=f"node {node} has suspected one {count} times")
    await until_trusted(c, c.ids, c.ids, ACCURATE, "all nodes trust all")


@test("Patience has a limit", part="A", points=1, nodes=3, worlds=("sim",),
      config={"detect_ms": 250}, clocks={node: HASTE for node in (1, 2, 3)},
      needs="trusts", rule=COMPLETE,
      hint="A link that was cut for a minute looks like a mistake, too.")
async def limited_patience(c):
    """A link is cut again and again, until one end suspects the other, and once for a
    minute. Then another node dies, with which nobody needed patience. (In the
    simulated world, where time may pass ten times as fast.)"""
    async def is_suspected(whom: int = 3) -> bool:
        return not (await beliefs(c, 2))[whom].trusted

    for turn in range(CUTS):
        if c.now_ms() > 35_000:     # a test has a minute
            break
        await c.cut(2, 3)
        await c.sleep(60_000 / HASTE * (turn == 1))
        await c.until(is_suspected, what=f"node 2, which has heard nothing for "
                      f"{LONGEST_S:g} s, suspects node 3",
                      limit_s=LONGEST_S / HASTE)
        await c.heal()
        await until_trusted(c, [3], [2], ACCURATE, "node 2 trusts node 3 again")
    await c.kill(1)
    await c.until(lambda: is_suspected(1), limit_s=2.5 / HASTE,
                  what="node 2 suspects node 1 soon: it was patient with node 3",
                  hint="Who was wrong about one node has learned nothing of others.")


@test("A node that was only slow is trusted again", part="A", points=1,
      nodes=3, rule=ACCURATE,
      hint="Whoever is heard lives, whatever was believed before.")
async def trusts_again(c):
    """Node 2 is paused until the others suspect it, and goes on; three times."""
    async def is_suspected() -> bool:
        return not any([(await beliefs(c, node))[2].trusted
                        for node in (1, 3)])

    await until_trusted(c, c.ids, c.ids, ACCURATE, "all nodes trust all")
    for turn in (1, 2, 3):
        await c.pause(2)
        await c.until(is_suspected, what="nodes 1 and 3 suspect node 2, which is "
                      "silent", rule=COMPLETE)
        if turn == 2:
            await beat_on(c, [1, 3])
        await c.resume(2)
        await until_trusted(c, [2], [1, 3], ACCURATE, "node 2 is trusted again")
        count = await mistakes(c, 1)
        c.check(count >= turn, node=1, observed=f"it has told of {count}",
                expected="detector_changed is broadcast when a node is suspected, and "
                         f"when it is trusted again: {turn} times")


@test("A node that was paused suspects nobody when it wakes", part="A",
      points=1, nodes=3, worlds=("sim",), needs="trusts", rule=ACCURATE,
      hint="Was it they who were silent, or this node that slept? A tick that "
           "comes late says nothing about others.")
async def own_sleep(c):
    """Node 2 is paused for hardly longer than detect_ms, then for longer, up to ten
    seconds. (In the simulated world, where nobody else is late.)"""
    for pause_ms in (110, 150, 200, 300, 1000, 10_000):
        await c.pause(2)
        await c.sleep(pause_ms + c.rng.randint(0, 100))
        await c.resume(2)
        await c.sleep(500)
    count = await mistakes(c, 2)
    c.check(count == 0, expected="node 2 has suspected nobody",
            observed=f"it has suspected one of the others {count} times",
            node=2)
