"""Shards, part C: controllers, any of which may die, and be several.

Groups of one node. Groups 4 and 5 never have a shard: controllers run there, so
that a dead one takes nobody's keys with it.
"""

from __future__ import annotations

import asyncio
import itertools
from typing import Any

from conclave import Clients, test

from .rules import never_came, steps
from .words import (ALONE, MOVES, SHARDS, all_have_left, key_in, map_of,
                    move, refuses, says)

FIVE = {group: [group] for group in range(1, 6)}
_DOES = ("get", "get", "set", "append")


async def until_served(c: Any, clients: Clients) -> None:
    """The clients get on."""
    least = clients.done + 10
    await c.until(lambda: clients.done >= least, rule=MOVES,
                  what="ten more operations are answered")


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

    await c.until(is_so, what=f"the map says that shard {shard} is on its way",
                  rule=MOVES)


async def all_is_done(c: Any) -> None:
    """What the map says when a controller has been answered."""
    told = await map_of(c, 5)
    c.check(told[1::2] == told[2::2], rule=MOVES,
            expected="a map in which nothing is on its way", observed=repr(told))
    groups = dict(enumerate(told[2::2]))
    for shard in never_came(c, groups, told[0]):
        c.check(False, rule=MOVES,
                expected=f"shard {shard} has come to group {groups[shard]}, since map "
                         f"{told[0]} says so, and that nothing is on its way",
                observed="no Install has brought it there",
                hint="Who sets `from` to what `to` says has carried out all of the "
                     "map, whoever wrote it.")


@test("A controller brings shards to a group, from any node", part="C", points=2,
      groups=FIVE, config=ALONE, rule=MOVES)
async def one_controller(c):
    """Nobody dies, and nothing is lost. Shards go to two groups, the first and the
    last among them, and one comes back."""
    keys = {shard: key_in(shard) for shard in (0, 4, 15)}
    for key in keys.values():
        await says(c, 1, b"OK", "SET", key, key)
    await move(c, 4, 2, 0, 4)
    await move(c, 1, 3, 4, 15)
    await move(c, 2, 1, 15)
    for shard, node in ((0, 2), (4, 3), (15, 1)):
        await says(c, node, keys[shard].encode(), "GET", keys[shard], rule=MOVES)
        for other in {1, 2, 3} - {node}:
            await refuses(c, other, "GET", keys[shard], rule=MOVES)
    await all_is_done(c)


@test("Whatever a controller was doing when it died, another one finishes it",
      part="C", points=3, groups=FIVE, config=ALONE, worlds=("sim",),
      needs="one_controller", rule=MOVES,
      hint="What does the next one find after each line of yours? See the table in "
           "the assignment.")
async def dies_anywhere(c):
    """One controller dies at its first, second, third, ... message, until it gets
    through. Each time another one finishes, or wants the same, while clients read and
    write."""
    shards = (3, 4, 9)
    clients = Clients(c, 3, keys=[key_in(one) for one in shards], does=_DOES,
                      among=[1, 2, 3], pace_ms=5)
    for count in itertools.count(1):
        await until_served(c, clients)
        await c.crash_at(4, "send", count)
        asked = await leads_nowhere(c, 4, 2 + count % 2, *shards)
        await c.until(lambda: asked.done() or not c.alive(4),
                      what="the controller dies, or gets through", rule=MOVES)
        got_through = c.alive(4)
        await c.restart(4)
        if got_through:
            break
        if count % 3:
            number = (await map_of(c, 5))[0]
            await says(c, 5, b"OK", "SHARD", "FINISH", rule=MOVES)
            c.check((await map_of(c, 5))[0] == number, rule=MOVES,
                    expected=f"the map keeps its number, {number}, when `from` is set "
                             "to what `to` says", observed="it has another")
        else:
            await move(c, 5, 2 + count % 2, *shards)
        await all_is_done(c)
        await until_served(c, clients)
        all_have_left(c)
    await clients.stop()
    await all_is_done(c)
    return f"{count - 1} deaths"


@test("Controllers who want different things are all served", part="C", points=3,
      groups=FIVE, config=ALONE, worlds=("sim",), seeds=17, needs="one_controller",
      rule=MOVES, about="one_plan",
      hint="Whatever became of your comparison, look at the map again: it may have "
           "been you. And what do two controllers at one node share?")
async def two_plans(c):
    """Five want shard 9, and each has one of its own, three times in a row. They run at
    two nodes, and messages overtake each other. Then one has set its map, and
    hears of that late: the other has carried it out by then, and moved the shard
    back."""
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
    found = await asyncio.gather(*map(wants, (3, 4, 5, 6, 7)))
    await says(c, 1, b"OK", "SHARD", "FINISH", rule=MOVES)
    await all_is_done(c)
    found.append((await map_of(c, 5))[2 + 2 * 9])
    for key, group in zip(keys.values(), found):
        for node in (1, 2, 3):
            await (says(c, node, key.encode(), "GET", key, rule=MOVES)
                   if node == group else refuses(c, node, "GET", key, rule=MOVES))
    await c.link("*", "*", delay_ms=0, jitter_ms=0, reorder="0,0")
    await c.link(1, 4, delay_ms=100)
    asked = await leads_nowhere(c, 4, 2, 10)
    await is_on_its_way(c, 10)
    await move(c, 5, 1, 10)
    c.check((1, 2, 10) in {(group, *step[:2]) for group, _, step in steps(c)},
            expected="shard 10 is installed in group 1 again before SHARD MOVE "
            "1 10 is answered: the map had it leave for group 2", rule=MOVES,
            observed="it has not come back", hint="A map that is not carried "
            "out comes first. `from` is who had the shard, not who keeps it.")
    await c.until(asked.done, what="both are answered", rule=MOVES)
    await says(c, 1, 0, "EXISTS", key_in(10), rule=MOVES, hint="What you wanted has been "
               "carried out, and then somebody else has wanted something.")


@test("Who finds an unfinished change finishes it before its own", part="C",
      points=2, groups=FIVE, config=ALONE, needs="one_controller", rule=MOVES,
      hint="In the next map, `from` is who has the shard. Has that group got it "
           "yet?")
async def last_before_next(c):
    """A controller wants shard 3 in group 2, which is down. It has frozen the shard,
    or waits for the group before it does; then it dies. Group 2 comes back, and
    another controller wants the shard in group 3: by way of group 2. At last
    group 1 gives all away, and gets one."""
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
            expected="shard 3 comes to group 2 first, as the first map says",
            observed="no Install has brought it there",
            hint="What is to be by the map of a number never changes, or two "
            "controllers bring a shard to two groups.")
    await says(c, 3, b"value", "GET", key, rule=MOVES)
    asked = await leads_nowhere(c, 5, 2, *range(SHARDS))
    await c.until(asked.done, what="all shards are at group 2", rule=MOVES,
                  hint="Group 1 keeps the map, whatever shards it has: the "
                       "map's key belongs to none.")
    await move(c, 5, 1, 3)
    await says(c, 1, b"value", "GET", key, rule=MOVES)
    await all_is_done(c)


@test("Whose map is an old one reads it again", part="C", points=1, groups=FIVE,
      config=ALONE, worlds=("sim",), needs="one_controller", rule=MOVES,
      hint="SHARD_OLD: others are further than this map. Are they with what you want?")
async def old_map(c):
    """A controller finds shard 3 on its way from group 3 to group 2. Its Freeze takes
    half a second; by then another one has brought the shard there, and back.
    Then twelve controllers read one map at the same moment."""
    key = key_in(4)
    await says(c, 1, b"OK", "SET", key, "value")
    await move(c, 5, 3, 3)
    await c.link(4, 3, delay_ms=500)
    await c.link(5, 2, delay_ms=100)
    first = await leads_nowhere(c, 5, 2, 3)
    await is_on_its_way(c, 3)
    asked = await leads_nowhere(c, 4, 2, 4)
    await c.until(first.done, what="shard 3 is at group 2", rule=MOVES)
    await c.link(5, 2, delay_ms=0)
    await move(c, 5, 3, 3)
    await c.until(asked.done, what="both are answered", rule=MOVES)
    await says(c, 2, b"value", "GET", key, rule=MOVES)
    await c.link("*", "*", delay_ms=1)
    await asyncio.gather(*(move(c, 4 + shard % 2, 3, shard) for shard in range(4, SHARDS)))


@test("A group without a majority holds up its own shards alone", part="C",
      points=1, groups=FIVE, config=ALONE, worlds=("sim",), needs="one_controller",
      rule=MOVES)
async def others_served(c):
    """Group 2 is down while a shard is to come to it. All others are read and
    written. When it is back, the shard arrives, and the group that had it is down; that
    comes back, too."""
    keys = [key_in(shard) for shard in range(SHARDS)]
    await move(c, 4, 3, 5, 6)
    for shard, key in enumerate(keys):
        await says(c, 3 if shard in (5, 6) else 1, b"OK", "SET", key, "old")
    await c.kill(2)
    asked = await leads_nowhere(c, 4, 2, 3)
    await c.sleep(30_000)
    for shard, key in enumerate(keys):
        if shard != 3:
            node = 3 if shard in (5, 6) else 1
            await says(c, node, b"old", "GET", key, rule=MOVES)
            await says(c, node, b"OK", "SET", key, "new", rule=MOVES)
    c.check(not asked.done(), rule=MOVES,
            expected="no answer before shard 3 is at group 2",
            observed="SHARD MOVE has been answered")
    await c.kill(1)
    await c.start(2)
    await c.sleep(5_000)
    await c.start(1)
    await c.until(asked.done, what="the shard arrives", rule=MOVES)
    all_have_left(c)
    await says(c, 2, b"old", "GET", keys[3], rule=MOVES)
