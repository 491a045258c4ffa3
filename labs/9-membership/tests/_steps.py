"""Checks without points, for steps whose graded tests need later code."""

from __future__ import annotations

from typing import Any, Callable

from conclave import Cluster, power_cut, test

from .leader import TERM_OF_ANOTHER
from .log import OLD, Log
from .words import (ANSWERS, EAGER, TERM, Change, entry, fall_silent, hold,
                    led, members, voters)

_FOLLOWER = {"ids": [1, 2, 3, 4, 5], "peers": [2, 3], "spares": [4, 5],
             "config": dict(EAGER, apply_ms=150), "seeds": 3}


def _step(task: str, title: str, **spec: Any) -> Callable[[Any], Any]:
    return test(title, part="A" if task < "4" else "B", points=0, graded=False,
                worlds=("sim",),
                rule=f"labs/9-membership/README.md, Task {task}",
                **{"config": EAGER, **spec})


@_step("1", "The voters follow the log when entries are replaced", **_FOLLOWER)
async def after_truncations(c: Cluster) -> None:
    """Leaders append, commit and truncate entries at random, and the node
    loses power. It applies entries slowly, and takes no snapshot."""
    log = Log(c, await voters(c, 2, 3))
    for turn in range(1, 21):
        if c.rng.random() < 0.3:    # The new term comes before its entries.
            await log.seats[turn % 2].append(TERM * turn)
            await log.check_voters(OLD)
        await log.grows(TERM * turn, is_calm=turn > 14)
        has_restarted = c.rng.random() < 0.2
        if has_restarted:
            await power_cut(c, *log.seats)
        await log.check_voters(None if has_restarted else OLD)
    await log.changes_its_end(TERM * 21)


@_step("2", "A node campaigns as its current log says", **_FOLLOWER)
async def campaigns_by_log(c: Cluster) -> None:
    """Leaders add and remove the node at random, and commit or truncate those
    entries. Nobody asks the node for the voters in between."""
    log = Log(c, await voters(c, 2, 3))
    for turn in range(1, 17):
        await log.grows(TERM * turn, is_calm=turn % 4 == 0)
        await log.check_campaigns()


@_step("3", "A snapshot of several chunks restores the voters and the keys",
       ids=[1, 2, 4], peers=[2], spares=[4])
async def long_snapshot(c: Cluster) -> None:
    """Node 1 becomes the only voter, stores three long values, takes a
    snapshot and restarts."""
    two, = await voters(c, 2)
    await two.give(TERM, entries=[(TERM, entry(1))], commit=1)
    store = c.kv.client([1])
    for letter in "abc":
        await store.set(letter, letter * 65_000)
    await c.cmd(1, "SNAPSHOT")
    await c.restart(1)
    await store.set("x", "1")
    found = await members(c, 1), await c.cmd(1, "DBSIZE")
    c.check(found == ([1], 4), node=1,
            expected="the voters are [1], and there are 4 keys",
            observed=f"the voters are {found[0]}, and there are {found[1]}")


@_step("4a", "A leader makes one change at a time, and reports its outcome",
       ids=[1, 2, 4, 15], peers=[2, 15], spares=[4])
async def one_change(c: Cluster) -> None:
    """A second request arrives before the first is committed. The cluster then
    shrinks to one voter and grows again. Finally, the leader is deposed during
    a change, and gets further requests."""
    two, last = await led(c, 2, 15)
    hold(two, last)
    first = Change(c, "REMOVE", 2)
    await first.waits("no follower has stored the change", ANSWERS)
    await Change(c, "REMOVE", 15).says("-BUSY", why="a change is in progress")
    two.most = last.most = None
    await first.says(b"OK")
    await Change(c, "REMOVE", 15).says(b"OK")
    await Change(c, "REMOVE", 1).says("-ERR", why="node 1 is the last voter")
    await Change(c, "ADD", 15).says(b"OK")
    found = await members(c, 1)
    c.check(found == [1, 15], expected="the voters are [1, 15]",
            observed=f"they are {found}", node=1)
    hold(last)
    lost = Change(c, "REMOVE", 1)
    await lost.waits("node 15 has not stored the change", ANSWERS)
    two.votes = last.votes = False
    await last.append(TERM_OF_ANOTHER, len(last.log), last.log[-1][0],
                      [(TERM_OF_ANOTHER, b"")])
    await lost.says("-LOST", why="node 1 was deposed")
    for words in (("ADD", 2), ("REMOVE", 15)):
        await Change(c, *words).says("-MOVED or -CLUSTERDOWN",
                                     why="node 1 is not the leader")


@_step("4c", "A request that changes nothing gets OK only if that is true",
       ids=[1, 2, 3, 4], peers=[2, 3], spares=[4])
async def nothing_to_change(c: Cluster) -> None:
    """A removal is repeated before it is committed, and while the followers
    are silent. Finally, a non-voter is removed from a cluster of one voter."""
    two, three = await led(c, 2, 3)
    await Change(c, "ADD", 3).says(b"OK")
    hold(two, three)
    first = Change(c, "REMOVE", 3)
    await first.waits("no follower has stored the change", ANSWERS)
    await Change(c, "REMOVE", 3).is_not_done()
    two.most = three.most = None
    await first.says(b"OK")
    if not await fall_silent(c, two, three):
        return
    again = [Change(c, "REMOVE", 3), Change(c, "ADD", 2)]
    for one in again:
        await one.waits("node 1 may have been deposed, and another leader may "
                        "have changed the voters", ANSWERS, 0.3)
    await two.release()
    await three.release()
    for one in again:
        await one.says(b"OK")
    for _ in range(2):
        await Change(c, "REMOVE", 2).says(b"OK")
