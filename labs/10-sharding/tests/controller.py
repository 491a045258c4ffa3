"""Shards, part C: controllers, any of which may die, and be several.

Groups of one node. Groups 4 and 5 never have a shard: controllers run there, so
that a dead one takes nobody's keys with it.
"""

from __future__ import annotations

import asyncio
import itertools
from typing import Any

from conclave import Clients, Cluster, Speed, test

from .rules import _is_lost, never_came, steps
from .words import (ALONE, MOVES, SHARDS, all_have_left, key_in, map_of,
                    move, refuses, says)

FIVE = {group: [group] for group in range(1, 6)}
_DOES = ("get", "get", "set", "append")
_OUTAGE_MS = 50_000  # less than SHARD_MOVE_DEADLINE_MS

_MANY_MOVES_S = 200  # Controllers may take turns, and move shards one by one.


async def until_served(c: Any, clients: Clients) -> None:
    """The clients get on."""
    least = clients.done + 10
    await c.until(lambda: clients.done >= least, rule=MOVES,
                  what="ten more operations complete")


async def leads_nowhere(c: Any, node: int, group: int, *shards: int
                        ) -> "asyncio.Task[Any]":
    """A controller whose answer nobody waits for: it may die."""
    asked = asyncio.ensure_future(c.kv.client([node]).ask(
        node, "SHARD", "MOVE", group, *shards, timeout_s=600))
    await c.sleep(0)
    return asked


async def is_on_its_way(c: Any, shard: int) -> None:
    """A controller has set its map, and has not carried it out."""
    async def is_so() -> bool:
        told = await map_of(c, 5)
        return told[1 + 2 * shard] != told[2 + 2 * shard]

    await c.until(is_so, what=f"the map shows that shard {shard} is moving",
                  rule=MOVES)


async def all_is_done(c: Any) -> None:
    """What the map says when a controller has been answered."""
    told = await map_of(c, 5)
    c.check(told[1::2] == told[2::2], rule=MOVES,
            expected="the map shows no unfinished move", observed=repr(told))
    groups = dict(enumerate(told[2::2]))
    for shard in never_came(c, groups, told[0]):
        c.check(False, rule=MOVES, subject=("shard", shard),
                expected=f"shard {shard} is installed in group "
                         f"{groups[shard]}, because map {told[0]} lists the "
                         "shard there and is marked as finished",
                observed="no Install put the shard in that group",
                hint="The history shows which steps this shard got. Set "
                     "`from` equal to `to` only after every shard in the map "
                     "is installed, even if another controller wrote the map.",
                violates="one-store" if _is_lost(c, shard) else "")


@test("A controller on any node moves shards to a group", part="C", points=2,
      groups=FIVE, config=ALONE, rule=MOVES)
async def one_controller(c):
    """There are no faults. One shard moves. Then several, including the first
    and the last, move to two groups. One shard moves back. Finally, one map
    moves all shards."""
    keys = {shard: key_in(shard) for shard in (0, 4, 15)}
    for key in keys.values():
        await says(c, 1, b"OK", "SET", key, key)
    await move(c, 4, 3, 4)
    await says(c, 3, keys[4].encode(), "GET", keys[4], rule=MOVES)
    await refuses(c, 1, "GET", keys[4], rule=MOVES)
    with c.aside():
        await move(c, 4, 2, 0, 4)
        await move(c, 1, 3, 4, 15)
        await move(c, 2, 1, 15)
        for shard, node in ((0, 2), (4, 3), (15, 1)):
            await says(c, node, keys[shard].encode(), "GET", keys[shard], rule=MOVES)
            for other in {1, 2, 3} - {node}:
                await refuses(c, other, "GET", keys[shard], rule=MOVES)
        await move(c, 4, 5, *range(SHARDS),
                   timeout_s=_MANY_MOVES_S if c.proxy.name == "sim" else None)
        await all_is_done(c)


@test("Another controller finishes a move after a crash at any step",
      part="C", points=2, groups=FIVE, config=ALONE, worlds=("sim",),
      needs="one_controller", rule=MOVES)
async def dies_anywhere(c):
    """A controller is killed at its first message, then at its second, and so
    on until it completes. Each time, another controller finishes the move or
    requests the same move. Clients read and write throughout."""
    shards = (3, 4, 9)
    clients = Clients(c, 3, keys=[key_in(one) for one in shards], does=_DOES,
                      among=[1, 2, 3], pace_ms=5)
    for count in itertools.count(1):
        await until_served(c, clients)
        await c.crash_at(4, "send", count)
        asked = await leads_nowhere(c, 4, 2 + count % 2, *shards)
        await c.until(lambda: asked.done() or not c.alive(4),
                      what="the controller is killed or completes", rule=MOVES)
        got_through = c.alive(4)
        await c.restart(4)
        if got_through:
            break
        if count % 3:
            number = (await map_of(c, 5))[0]
            await says(c, 5, b"OK", "SHARD", "FINISH", rule=MOVES)
            c.check((await map_of(c, 5))[0] == number, rule=MOVES,
                    expected=f"the map keeps the number {number} when `from` is set "
                    "equal to `to`", observed="the number changed")
        else:
            await move(c, 5, 2 + count % 2, *shards)
        await all_is_done(c)
        await until_served(c, clients)
        all_have_left(c)
    await clients.stop()
    await all_is_done(c)
    return f"{count - 1} crashes"


@test("Concurrent controllers with different moves all succeed", part="C", points=3,
      groups=FIVE, config=ALONE, worlds=("sim",), seeds=17, needs="one_controller",
      rule=MOVES, about="one_plan")
async def two_plans(c):
    """Five controllers on two nodes each move shard 9 and one other shard,
    three times in a row. Links reorder messages, and disks are slow. Then one
    controller writes its map and gets the reply late. By that time, another
    controller has finished the move and moved the shard back."""
    async def wants(own: int) -> int:
        await c.sleep(c.rng.randint(0, 400))
        node = c.rng.choice((4, 4, 5))
        for _ in range(3):
            group = c.rng.randint(1, 3)
            await move(c, node, group, own, 9)
        return group

    keys = {shard: key_in(shard) for shard in (3, 4, 5, 6, 7, 9)}
    for key in keys.values():
        await says(c, 1, b"OK", "SET", key, key)
    await c.link("*", "*", delay_ms=c.rng.randint(0, 5),
                 jitter_ms=c.rng.randint(0, 10), reorder="0.3,100")
    for node in (1, 2, 3):
        await c.disk.set(node, sync_us=c.rng.choice((0, 0, 5_000, 20_000)))
    found = await asyncio.gather(*map(wants, (3, 4, 5, 6, 7)))
    await says(c, 1, b"OK", "SHARD", "FINISH", rule=MOVES)
    await all_is_done(c)
    found.append((await map_of(c, 5))[2 + 2 * 9])
    for key, group in zip(keys.values(), found):
        for node in (1, 2, 3):
            await (says(c, node, key.encode(), "GET", key, rule=MOVES)
                   if node == group else refuses(c, node, "GET", key, rule=MOVES))
    await c.link("*", "*", delay_ms=0, jitter_ms=0, reorder="0,0")
    for node in (1, 2, 3):
        await c.disk.set(node, sync_us=0)
    await c.link(1, 4, delay_ms=100)
    asked = await leads_nowhere(c, 4, 2, 10)
    await is_on_its_way(c, 10)
    await move(c, 5, 1, 10)
    c.check((1, 2, 10) in {(group, *step[:2]) for group, _, step in steps(c)},
            expected="shard 10 is reinstalled in group 1 before SHARD MOVE 1 "
                     "10 returns, because the map was moving the shard to "
                     "group 2", rule=MOVES,
            observed="the shard was not reinstalled",
            hint="Finish an unfinished map first. Until then, `from` names the "
            "previous owner, which is about to lose the shard.")
    await c.until(asked.done, what="both controllers return", rule=MOVES)
    await says(c, 1, 0, "EXISTS", key_in(10), rule=MOVES,
               hint="Return once your move has been carried out, even if another "
               "controller has moved the shard again since.")


@test("A controller finishes an unfinished move before it starts its own", part="C",
      points=2, groups=FIVE, config=ALONE, needs="one_controller", rule=MOVES)
async def last_before_next(c):
    """A controller moves shard 3 to group 2, which is down. The controller is
    killed during its wait for group 2, before or after the Freeze. Group 2
    restarts, and another controller moves the shard to group 3. The shard must
    pass through group 2 first. Finally, group 1 gives away all shards and gets
    one back."""
    key = key_in(3)
    await says(c, 1, b"OK", "SET", key, "value")
    await c.kill(2)
    asked = await leads_nowhere(c, 4, 2, 3)
    await is_on_its_way(c, 3)
    await c.sleep(200)
    await c.kill(4)
    await asyncio.wait({asked})
    await c.start(2)
    await move(c, 5, 3, 3)
    c.check(not never_came(c, {3: 2}, since=1), rule=MOVES,
            subject=("shard", 3),
            expected="shard 3 is first installed in group 2, as the first map says",
            observed="no Install put the shard in that group",
            hint="Never change `to` without changing the map's number. Otherwise two "
            "controllers can move a shard to two groups.")
    await says(c, 3, b"value", "GET", key, rule=MOVES)
    asked = await leads_nowhere(c, 5, 2, *range(SHARDS))
    await c.until(asked.done, what="all shards move to group 2", rule=MOVES,
                  hint="Group 1 keeps the map even if the group has no "
                       "shards, because the map's key belongs to no shard.")
    await move(c, 5, 1, 3)
    await says(c, 1, b"value", "GET", key, rule=MOVES)
    await all_is_done(c)


async def _run_many_controllers(c: Cluster) -> None:
    """The first and the last move a shard. The others have nothing to move."""
    c.note("140 controllers start at node 4, which cannot reach group 1")
    await c.cut(4, 1)
    with c.story.quiet():
        calls = asyncio.gather(
            move(c, 4, 2, 6, timeout_s=_MANY_MOVES_S),
            *(says(c, 4, b"OK", "SHARD", "MOVE", 1, 4, rule=MOVES, timeout_s=_MANY_MOVES_S)
              for _ in range(138)),
            move(c, 4, 2, 7, timeout_s=_MANY_MOVES_S))
        await c.sleep(100)
        await c.heal()
        await calls


@test("A controller with a stale map reads it again", part="C", points=1, groups=FIVE,
      config=ALONE, worlds=("sim",), needs="one_controller", rule=MOVES)
async def old_map(c):
    """A controller finds shard 3 moving from group 3 to group 2. The
    controller's Freeze takes half a second. During that time, another
    controller finishes the move and moves the shard back. Then twelve
    controllers read the same map at once. Finally, three controllers of one
    node wait for a group, and the first and the last are cancelled. At last,
    one node runs 140 controllers."""
    key = key_in(4)
    await says(c, 1, b"OK", "SET", key, "value")
    await move(c, 5, 3, 3)
    await c.link(4, 3, delay_ms=500)
    await c.link(5, 2, delay_ms=100)
    first = await leads_nowhere(c, 5, 2, 3)
    await is_on_its_way(c, 3)
    asked = await leads_nowhere(c, 4, 2, 4)
    await c.until(first.done, what="shard 3 arrives at group 2", rule=MOVES)
    await c.link(5, 2, delay_ms=0)
    await move(c, 5, 3, 3)
    await c.until(asked.done, what="both controllers return", rule=MOVES)
    await says(c, 2, b"value", "GET", key, rule=MOVES)
    await c.link("*", "*", delay_ms=1)
    await asyncio.gather(*(move(c, 4 + shard % 2, 3, shard) for shard in range(4, SHARDS)))
    await c.cut(4, 2)
    cancelled = ("SHARD", "MOVE", 2, 4, "WITHIN")
    calls = []
    for call in (c.cmd(4, *cancelled, 600), move(c, 4, 2, 4, 5),
                 c.cmd(4, *cancelled, 100)):
        calls.append(asyncio.ensure_future(call))
        await c.sleep(100)
    await c.sleep(500)
    await c.heal()
    await asyncio.gather(*calls)
    await move(c, 4, 1, 4)
    await says(c, 1, b"value", "GET", key, rule=MOVES)
    await _run_many_controllers(c)


@test("A group without a majority blocks only its own shards", part="C",
      points=1, groups=FIVE, config=ALONE, worlds=("sim",), needs="one_controller",
      rule=MOVES)
async def others_served(c):
    """Group 2 is down while a shard is moving to it, and clients use all other
    shards. Then group 2 restarts and receives the shard, although the shard's
    old owner is now down. The old owner restarts too. Finally, a shard's owner is
    down when its move begins. Each outage lasts until shortly before the kit
    would cancel the move. Afterward, moves must be as fast as before."""
    async def there_and_back(_: int) -> None:
        for group in 3, 1:
            await move(c, 4, group, 9)

    speed = Speed(c, "moving a shard there and back", there_and_back)
    keys = [key_in(shard) for shard in range(SHARDS)]
    await move(c, 4, 3, 5, 6)
    for shard, key in enumerate(keys):
        await says(c, 3 if shard in (5, 6) else 1, b"OK", "SET", key, "old")
    await speed.measure()
    await c.kill(2)
    asked = await leads_nowhere(c, 4, 2, 3)
    await c.sleep(30_000)
    for shard, key in enumerate(keys):
        if shard != 3:
            node = 3 if shard in (5, 6) else 1
            await says(c, node, b"old", "GET", key, rule=MOVES)
            await says(c, node, b"OK", "SET", key, "new", rule=MOVES)
    c.check(not asked.done(), rule=MOVES,
            expected="SHARD MOVE does not return before shard 3 is in group 2",
            observed="SHARD MOVE has already returned")
    await c.sleep(_OUTAGE_MS - 30_000)
    if asked.done() and asked.result() != b"OK":  # It may give up in the end.
        asked = await leads_nowhere(c, 4, 2, 3)
    await c.kill(1)
    await c.start(2)
    await c.sleep(5_000)
    await c.start(1)
    await c.until(asked.done, what="the shard arrives", rule=MOVES)
    all_have_left(c)
    await says(c, 2, b"old", "GET", keys[3], rule=MOVES)
    await c.kill(3)
    asked = await leads_nowhere(c, 4, 2, 5)
    await c.sleep(_OUTAGE_MS)
    await c.start(3)
    await c.until(asked.done, what="SHARD MOVE returns", rule=MOVES)
    await move(c, 4, 2, 5)  # The first controller may have given up.
    await says(c, 2, b"new", "GET", keys[5], rule=MOVES)
    await speed.check("labs/10-sharding/README.md, Part C")
