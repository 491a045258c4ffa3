"""Failover, part A: whom a node believes to be alive.

A detector may be wrong at any time, so a test may demand only what any good one
does in the end. How often one was wrong is counted in the simulated world
alone, where no machine is busy.
"""

from __future__ import annotations

from typing import Any, Sequence

from conclave import WIDTH_HINT, Cluster, long_durations_ms, suspend, test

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
SHOWN = ("TRUSTS shows the value of detector_life at the last broadcast of "
         "detector_changed. Also broadcast detector_changed when a node's "
         "incarnation changes.")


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
            expected=f"node {node} reports that node {other} is in incarnation {life}",
            observed=f"the node reports incarnation {known}"
            if known else "the node reports no incarnation",
            hint=SHOWN
                 + " Ignore messages from an incarnation that is older than the latest "
            "one seen." * (known > 0))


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
                rule="labs/8-failover/detector.h: a node sends heartbeats to every "
                "other node several times per detect_ms",
                expected="heartbeats to the responsive nodes continue at the normal "
                "rate while one node is silent",
                observed=f"node {node} sent only {least} heartbeats to node {to} in "
                "two seconds",
                hint="Send to each peer from a separate coroutine, so that a silent "
                "peer does not delay the others.")


async def _check_stays_suspected(c: Cluster) -> None:
    """Node 1 is the only survivor, for about an hour."""
    for duration_ms in long_durations_ms(c):
        await c.start()
        await c.sleep(500)
        await c.power_cut(*c.ids[1:])
        died_ms = c.now_ms()
        await c.sleep(10_000)
        await suspend(c, 1, duration_ms, died_ms)
        await c.sleep(20)
        for other, belief in (await beliefs(c, 1)).items():
            c.check(other == 1 or not belief.trusted, node=1, rule=COMPLETE,
                    expected=f"node {other}, which died long ago, remains "
                             "suspected",
                    observed="node 1 trusts it", hint=WIDTH_HINT)


@test("No node is suspected during twenty seconds without faults",
      part="A", points=1, nodes=3, worlds=("sim",), rule=ACCURATE)
async def trusts(c):
    """The cluster runs without faults, in the simulator, where no node is ever
    late. Each node must also know the incarnation of every other node."""
    await c.sleep(20_000)
    for node in c.ids:
        for other, one in (await beliefs(c, node)).items():
            c.check(one.trusted and one.suspected == 0, node=node,
                    expected=f"node {node} has never suspected node {other}",
                    observed=f"the number of suspicions was {one.suspected}",
                    hint="Send heartbeats to every node several times per "
                         "detect_ms.")
            check_life(c, node, other, one.life, 1)


@test("All nodes suspect a dead node and still trust each other", part="A",
      points=2, nodes=NODES, rule=COMPLETE)
async def notices_death(c):
    """Node 3 is killed. Node 2 then restarts, so it never hears from node 3.
    In the simulator, nodes also stay dead for about an hour."""
    rest = [node for node in c.ids if node != 3]
    await until_trusted(c, c.ids, c.ids, ACCURATE, "all nodes trust each other")
    await c.kill(3)
    await c.restart(2)

    async def is_noticed() -> bool:
        for node in rest:
            believed = await beliefs(c, node)
            if believed[3].trusted or not all(
                    believed[one].trusted for one in rest if one != node):
                return False
        return True

    await c.until(is_noticed, what="all nodes suspect node 3 and no other node",
                  hint="Check for silence on a timer, even if no message "
                       "arrives. Also suspect a node that was never heard "
                       "from.")
    await c.sleep(2000)
    for node in rest:
        one = (await beliefs(c, node))[3]
        c.check(not one.trusted, node=node, observed=f"node {node} trusts "
                                                     "node 3 again",
                expected="node 3, which is dead, remains suspected")
        c.check(one.suspected > 0, node=node, expected="detector_changed is broadcast "
                "when a node is suspected", observed="TRUSTS counts no "
                                                     "suspicion of node 3")
    await _check_stays_suspected(c)


@test("A quick restart is detected as a new incarnation", part="A",
      points=1, nodes=NODES, rule=LIVES, about="newest_told")
async def notices_restart(c):
    """Node 3 is killed and restarted twice. Then, in the simulator, node 3 is
    killed several more times. It alternately stays down until it is suspected,
    or restarts immediately."""
    seen = ""

    async def is_known() -> bool:
        nonlocal seen
        for node in (1, 2, 4):
            one = (await beliefs(c, node))[3]
            if not one.trusted or one.life != c.nodes[3].lives:
                seen = (f"node {node} {'trusts' if one.trusted else 'suspects'} node 3, "
                        f"and reports incarnation {one.life}")
                return False
        return True

    async def is_back_at_once() -> None:
        await c.restart(3)
        await c.until(is_known, what="all nodes trust node 3 and know that it is in "
                      f"incarnation {c.nodes[3].lives}", observed=lambda: seen,
                      hint="Also broadcast detector_changed when a node's incarnation "
                      "changes.")

    for _ in range(2):
        await is_back_at_once()

    async def is_suspected() -> bool:
        return not (await beliefs(c, 2))[3].trusted

    first_ms = 0.0
    for _ in range(6 if c.proxy.name == "sim" else 0):
        await c.kill(3)
        killed_ms = c.now_ms()
        limit_s = 3 * max(first_ms, c.config["detect_ms"]) / 1000 if first_ms else 2
        await c.until(is_suspected, limit_s=limit_s, rule=COMPLETE,
                      what="node 2 suspects node 3, which is dead again, about as "
                      "quickly as the first time",
                      hint="Do not increase the timeout of a node that returns in a "
                      "new incarnation. That suspicion was correct.")
        first_ms = first_ms or c.now_ms() - killed_ms
        await c.start(3)
        await until_trusted(c, [3], [2], ACCURATE, "node 2 trusts node 3 again")
        await is_back_at_once()
    if c.proxy.name == "sim":
        await c.sleep(2000)     # heartbeats tell of the views that have come


@test("A late message from an earlier incarnation changes nothing", part="A", points=1,
      nodes=3, peers=[1, 3], config={"detect_ms": 400}, rule=LIVES)
async def former_life(c):
    """Node 2 hears from incarnation 7 of node 3, and then receives heartbeats and
    replies from incarnation 6. The next heartbeat carries an invalid view."""
    async def known() -> int:
        return (await beliefs(c, 2))[3].life

    _, three = await around(c, 2, 1, 3)
    three.me = Member(3, 7)

    async def is_heard() -> bool:
        return await known() == 7

    await c.until(is_heard, what="node 2 reports incarnation 7 of node 3, which is in "
                  "node 3's heartbeats and replies", hint=SHOWN)
    three.me = Member(3, 6)
    await three.ask(Method.HEARTBEAT, life=6, view=NO_VIEW.span())
    await c.sleep(c.config["detect_ms"])
    check_life(c, 2, 3, await known(), 7)
    await three.outcome_of(await three.send(Method.HEARTBEAT, life=7,
                                            view=STRANGE.span()))
    view = await view_of(c, 2)
    c.check(view.number < STRANGE.number, node=2,
            rule="handout/runtime/node.h: a node rejects malformed input",
            observed=f"it knows {view}",
            expected="node 2 ignores a view whose members are not in the configuration",
            hint="Check the result of get_heartbeat, which can be BAD_BYTES.")


@test("Messages from an earlier incarnation do not show that a node is alive",
      part="A", points=1,
      nodes=3, peers=[1, 3], config={"detect_ms": 400}, worlds=("sim",),
      needs="former_life", rule="labs/8-failover/README.md, failover/2")
async def last_words(c):
    """Node 3 dies in incarnation 7 and is suspected. Then messages from incarnation
    6 arrive. Node 3 restarts and dies again while those messages continue."""
    async def is_suspected() -> bool:
        return not (await beliefs(c, 2))[3].trusted

    _, three = await around(c, 2, 1, 3)
    limit_s = 10.0
    for life in (7, 8):
        three.me, three.is_mute = Member(3, life), False
        await c.sleep(1000)
        three.me, three.is_mute, died_ms = Member(3, 6), life == 7, c.now_ms()
        await c.until(is_suspected, what="node 2 suspects node 3, which died in "
                      f"incarnation {life}, within the usual time",
                      limit_s=limit_s, rule=COMPLETE)
        limit_s = 3 * max(c.now_ms() - died_ms, c.config["detect_ms"]) / 1000
        three.is_mute = False
        for _ in range(8):
            await c.sleep(c.config["detect_ms"] / 8)
            c.check(await is_suspected(), node=2, observed="node 2 trusts "
                                                           "node 3 again",
                    expected=f"node 3, which died in incarnation {life}, remains "
                    "suspected when messages from incarnation 6 arrive",
                    hint="Compare the incarnation first. A message from an "
                         "earlier incarnation must not reset the silence timer "
                         "or end a suspicion.")


@test("The timeout grows after a false suspicion", part="A", points=1, nodes=3,
      worlds=("sim",), needs="trusts", rule=ACCURATE)
async def learns_patience(c):
    """All links take up to 500 ms, which the nodes do not know. The test runs in
    the simulator, where that bound is exact."""
    await c.link("*", "*", jitter_ms=500)
    await c.sleep(50_000)
    for node in c.ids:
        count = await mistakes(c, node)
        c.check(count <= MOST_MISTAKES, node=node,
                expected="each node is falsely suspected at most "
                         f"{MOST_MISTAKES} times in fifty seconds, because "
                         "the timeout for that node doubles each time",
                observed=f"node {node} suspected one peer {count} times",
                hint="If a suspected node is heard from in the same "
                     "incarnation, double the timeout for that node. Also "
                     "check that a late message counts as hearing from the "
                     "node.")
    await until_trusted(c, c.ids, c.ids, ACCURATE, "all nodes trust each other")


@test("The timeout has an upper limit", part="A", points=1, nodes=3, worlds=("sim",),
      config={"detect_ms": 250}, clocks={node: HASTE for node in (1, 2, 3)},
      needs="trusts", rule=COMPLETE)
async def limited_patience(c):
    """A link is cut repeatedly until one end suspects the other, and once for
    a minute. Then a different node dies. That node was never falsely
    suspected. The test runs in the simulator, with clocks that run ten times
    as fast."""
    async def is_suspected(whom: int = 3) -> bool:
        return not (await beliefs(c, 2))[whom].trusted

    for turn in range(CUTS):
        if c.now_ms() > 35_000:     # a test has a minute
            break
        await c.cut(2, 3)
        await c.sleep(60_000 / HASTE * (turn == 1))
        await c.until(is_suspected,
                      what=f"node 2 suspects node 3 within {LONGEST_S:g} s of silence",
                      limit_s=LONGEST_S / HASTE,
                      hint="Limit the timeout to at most 100 seconds. A link "
                           "that was cut for a minute also looks like a false "
                           "suspicion.")
        await c.heal()
        await until_trusted(c, [3], [2], ACCURATE, "node 2 trusts node 3 again")
    await c.kill(1)
    await c.until(lambda: is_suspected(1), limit_s=2.5 / HASTE,
                  what="node 2 suspects node 1 quickly, because only the "
                       "timeout for node 3 has grown",
                  hint="Keep a separate timeout for each peer.")


@test("A node that was only slow is trusted again", part="A", points=1,
      nodes=3, rule=ACCURATE)
async def trusts_again(c):
    """Three times, node 2 is paused until the others suspect it, and is then
    resumed."""
    async def is_suspected() -> bool:
        return not any([(await beliefs(c, node))[2].trusted
                        for node in (1, 3)])

    await until_trusted(c, c.ids, c.ids, ACCURATE, "all nodes trust each other")
    for turn in (1, 2, 3):
        await c.pause(2)
        await c.until(is_suspected, what="nodes 1 and 3 suspect node 2, which is "
                      "silent", rule=COMPLETE)
        if turn == 2:
            await beat_on(c, [1, 3])
        await c.resume(2)
        with c.hint("End the suspicion when you hear from the node again."):
            await until_trusted(c, [2], [1, 3], ACCURATE, "node 2 is trusted again")
        count = await mistakes(c, 1)
        c.check(count >= turn, node=1, observed=f"TRUSTS counts {count} suspicions",
                expected=f"TRUSTS counts {turn} suspicions, because "
                         "detector_changed is broadcast when each suspicion "
                         "starts and ends")


@test("A node suspects no peer because of its own pause", part="A",
      points=1, nodes=3, worlds=("sim",), needs="trusts", rule=ACCURATE)
async def own_sleep(c):
    """Node 2 is paused for slightly longer than detect_ms, and then for up to ten
    seconds. The test runs in the simulator, where no other node is late."""
    for pause_ms in 110, 150, 200, 300, 1000, 10_000:
        await c.pause(2)
        await c.sleep(pause_ms + c.rng.randint(0, 100))
        await c.resume(2)
        await c.sleep(500)
    count = await mistakes(c, 2)
    c.check(count == 0, expected="node 2 has suspected no peer",
            observed=f"node 2 suspected one peer {count} times",
            node=2,
            hint="If the detector's own timer fires late, this node was "
                 "paused. Do not count that time as silence of the peers.")
