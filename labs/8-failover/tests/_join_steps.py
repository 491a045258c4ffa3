"""Failover: step checks, for servers that join the group."""

from __future__ import annotations

from typing import Any

from conclave import Cluster

from ._backup_steps import breaks_connection, unanswered
from ._steps import check, ends_with, outcome, rejects_truncated
from .equal import TWO, execute
from .messages import Member, Method
from .primary import LONG_MS, asks_to_join, join_slowly, places
from .words import JOINING, REFUSED, Monitor, Place, lead, says, until_known

_WATCHFUL = {"detect_ms": 1000}


@check("The primary has the monitor add a server that asks", nodes=4,
       peers=[1, 3, 4], rule="labs/8-failover/README.md, failover/10a")
async def admits_a_server(c: Cluster) -> None:
    """Incarnation 5 of node 3 sends Join, and then node 4; both accept any
    update. Another Join does not decode, and one arrives after node 2 has
    become a backup."""
    three, four = await places(c, 3, 4)
    three.me = Member(3, 5)
    monitor = await lead(c)
    for server in three, four:
        before = monitor.view
        await until_known(c, before)
        for _ in range(50):
            if monitor.view == before:
                await server.send(Method.JOIN, life=server.me.life)
                await c.sleep(100)
        c.check(monitor.view.members == (*before.members, server.me), node=2,
                expected=f"node 2 has the monitor add {server.me} to {before}",
                observed=f"the monitor has {monitor.view}")
    await rejects_truncated(four, Method.JOIN, life=1)
    await monitor.set(three.me, four.me)
    await monitor.set(three.me)
    await three.tell(await monitor.set(three.me, TWO))
    await ends_with(four, Method.JOIN, await four.send(Method.JOIN, life=1),
                    REFUSED, "it gets a Join, but is not the primary")


@check("A server that is no member keeps asking the current primary", nodes=4,
       peers=[1, 3, 4], rule="labs/8-failover/README.md, failover/12a")
async def keeps_asking_to_join(c: Cluster) -> None:
    """Node 2, in its second incarnation, is removed. Nodes 3 and 4 lead in
    turn, and never add it. Then its Joins are lost for a while."""
    def joins() -> list[Any]:
        return [frame.msg for frame in c.frames if frame.msg and frame.frm == 2
                and (frame.type, frame.method) == ("REQUEST", Method.JOIN)]

    await c.restart(2)
    three, four = await places(c, 3, 4)
    monitor = await lead(c, three)
    await asks_to_join(c, monitor, three, four)
    lives = sorted({join["life"] for join in joins()})
    c.check(lives == [2], node=2, observed=f"the Joins carry {lives}",
            expected="each Join is one u64: node 2's incarnation, 2")
    monitor.changes.clear()
    await c.cut_one_way(2, 4)
    await c.sleep(3000)
    await c.heal()
    count = len(joins())
    await c.until(lambda: len(joins()) > count, limit_s=10,
                  what="node 2 sends Join again after a lost one",
                  hint="Give each call a timeout, and ask again whatever its "
                  "result.")
    c.check(not monitor.asked_to(True, Member(2, 2)), node=2,
            expected="a server that knows a view asks only the primary",
            observed="node 2 asked the monitor to add it")


@check("A former member needs the state again", rule=JOINING)
async def rejoins(c: Cluster) -> None:
    """Node 3 is removed and misses a write. It then asks to join in the same
    incarnation, and is slow to accept the state."""
    (three,) = await places(c, 3)
    monitor = await lead(c, three)
    await says(c, 2, 1, "INCR", "n")
    await c.sleep(LONG_MS)
    await three.tell(await monitor.set(TWO))
    await says(c, 2, 2, "INCR", "n")
    await join_slowly(c, monitor, three)


async def _joins_and_dies(c: Cluster, server: Place) -> None:
    server.holding = True
    while not server.held:
        await server.send(Method.JOIN, life=server.me.life)
        await c.sleep(100)
    c.note(f"node {server.id} dies before it accepts the state")
    server.is_mute = True


async def _proposed(c: Cluster, monitor: Monitor, server: Place) -> None:
    async def is_proposed() -> int:
        await server.send(Method.JOIN, life=server.me.life)
        await c.sleep(100)
        return monitor.asked_to(True, server.me)

    await c.until(is_proposed, limit_s=10,
                  what=f"node 2 asks the monitor to add {server.me}")


@check("A joining server that dies early blocks no reply", config=_WATCHFUL,
       rule=JOINING)
async def dead_joiner(c: Cluster) -> None:
    """Node 3 asks to join, and dies before it accepts the state."""
    (three,) = await places(c, 3)
    monitor = await lead(c)
    await _joins_and_dies(c, three)
    call = await execute(monitor, 11, 1, "INCR", "n")
    await c.until(lambda: outcome(monitor, Method.EXECUTE, call) == 0,
                  what="the request gets its reply", limit_s=10,
                  hint="Stop waiting for a suspected server, if you have not "
                  "asked the monitor to add it.")


@check("A proposed server counts until the monitor has decided", nodes=4,
       peers=[1, 3, 4], config=_WATCHFUL, rule=JOINING)
async def proposed_joiner(c: Cluster) -> None:
    """The request to add node 3 is delayed. Node 3 repeats its Join and falls
    silent. Node 4 asks to join too, and is silent for a while. The connection
    to the monitor breaks, and later the monitor works again."""
    three, four = await places(c, 3, 4)
    monitor = await lead(c)
    await until_known(c, monitor.view)
    monitor.idle = True
    await _proposed(c, monitor, three)
    c.note("node 3 repeats its Join, and falls silent")
    three.holding = three.is_mute = four.holding = four.is_mute = True
    call = await execute(monitor, 11, 1, "INCR", "n")
    await c.sleep(100)
    for server in three, four:
        await server.send(Method.JOIN, life=server.me.life)
    await breaks_connection(monitor)
    await unanswered(monitor, call, "the monitor may still add node 3, which "
                     "lacks the request", 4000, JOINING)
    c.note("the monitor works again, but the earlier requests are lost")
    monitor.idle = False
    await c.until(lambda: monitor.view.number > 1, limit_s=10,
                  what="node 2 asks the monitor again, to get a decision",
                  hint="Repeat a proposal until the view changes, even if the "
                  "server is suspected or lacks the latest update.")
