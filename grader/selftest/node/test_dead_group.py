"""A request that needs a dead group gets a true error after its deadline
(handout/apps/sharding/shard_deadline.h)."""

import asyncio
import unittest

from conclave import test
from conclave.course import discover
from sim_world import ROOT, holds

discover.load_all(ROOT / "labs")

from conclave_lab_10_sharding.words import ALONE, says  # noqa: E402
from conclave_lab_11_transactions.messages import PREPARE  # noqa: E402
from conclave_lab_11_transactions.words import (  # noqa: E402
    FIVE, SPREAD, spread, until_sent, votes_yes)


async def expires(c, node, error, *words, deadline_ms=15_000):
    start_ms = c.now_ms()
    reply = await c.cmd(node, *words, timeout_s=600)
    late_ms = c.now_ms() - start_ms - deadline_ms
    c.check(str(reply).startswith(error) and 0 <= late_ms < 500,
            expected=f"{words} returns {error} on time",
            observed=f"{reply!r}, {late_ms} ms late")


@test("Direct and indirect waits end", points=1, groups=FIVE, config=ALONE)
async def nothing_done(c):
    """Group 2 dies while it is the home of a lock in group 3."""
    first, second, third = await spread(c)
    await votes_yes(c, SPREAD[2], 1, ["SET", third, "new"], home=SPREAD[1])
    await c.kill(2)
    down, lost = "CLUSTERDOWN replica group 2", "LOST replica group 2"
    await asyncio.gather(
        expires(c, 4, down, "MSET", first, 1, second, 1),
        expires(c, 5, down, "MGET", second, third),
        expires(c, 3, down, "GET", third),
        expires(c, 3, down, "SET", third, 1),
        expires(c, 5, lost, "TXN", "END", SPREAD[1], 9, 9, "ABORT"),
        expires(c, 5, lost, "SHARD", "MOVE", 2, 3, deadline_ms=60_000))
    await says(c, 1, None, "GET", first)
    await c.start(2)
    await says(c, 4, [None] * 3, "MGET", first, second, third)


@test("An unanswered commit is LOST", points=1, groups=FIVE, config=ALONE)
async def may_be_done(c):
    """The home shard commits, but its replies no longer arrive."""
    first, second, _ = await spread(c)
    await c.link(2, 4, delay_ms=100)
    task = asyncio.ensure_future(expires(
        c, 4, "LOST replica group 1", "MSET", first, 1, second, 1))
    await until_sent(c, 4, PREPARE, SPREAD[1])
    await c.cut_one_way(1, 4)
    await task
    await says(c, 5, [b"1", b"1"], "MGET", first, second)


@test("A move to a silent group is refused", points=1, groups=FIVE,
      config={**ALONE, "pre_vote": 1})
async def move_refused(c):
    """The target is killed or paused before the move."""
    first, _, _ = await spread(c)
    await says(c, 1, 0, "DBSIZE")
    await says(c, 1, b"OK", "SET", first, 1)
    for stop, group in (c.kill, 2), (c.pause, 3):
        await stop(group)
        reply = await c.cmd(4, "SHARD", "MOVE", group, SPREAD[0],
                            timeout_s=600)
        c.check(str(reply).startswith(f"CLUSTERDOWN replica group {group}"),
                expected="a refusal", observed=repr(reply))
        await says(c, 1, b"1", "GET", first)
    await says(c, 1, 1, "DBSIZE")
    await says(c, 4, b"OK", "SHARD", "MOVE", 5, SPREAD[0])


class DeadGroup(unittest.TestCase):
    def test_holds_in_the_simulator(self):
        for scenario in nothing_done, may_be_done, move_refused:
            holds(self, "transactions", scenario, [1])
