"""What clients see of locks (handout/apps/transactions/txn_front.c): commands that were
sent together wait for them one by one, and what is prepared is never read."""

import asyncio
import unittest

from conclave import test
from conclave.course import discover
from sim_world import ROOT, holds

discover.load_all(ROOT / "labs")

from conclave_lab_10_sharding.cluster import CALM
from conclave_lab_10_sharding.words import HOUR_MS, key_in
from conclave_lab_11_transactions.words import prepare, end

ONE_WAY_MS = 30


@test("A read pipelined after a write waits for every lock",
      points=1, groups={1: [1, 2, 3]},
      config={**CALM, "lock_ms": HOUR_MS})
async def read_behind_a_write(c):
    """A client pipelines a write and a read, and the read waits for a lock.
    After that lock is released, a second transaction locks the key while the
    leader is confirming its leadership."""
    node, _ = await c.wait_for_leader()
    key, free = key_in(3, "key"), key_in(3, "free")
    await c.cmd(node, "SET", key, "old")
    await prepare(c, 3, 1, ["SET", key, "never"], node=node)
    await c.link("*", "*", delay_ms=ONE_WAY_MS)
    client = await c.client(node)
    await client.send(b"SET %s 1\r\nGET %s\r\n" % (free.encode(), key.encode()))
    await c.sleep(10 * ONE_WAY_MS)
    ending = asyncio.ensure_future(end(c, 3, 1, "ABORT", "ABORTED", node=node))
    await c.sleep(ONE_WAY_MS)
    await prepare(c, 3, 2, ["SET", key, "nor this"], node=node)
    await ending
    await c.sleep(10 * ONE_WAY_MS)
    await end(c, 3, 2, "ABORT", "ABORTED", node=node)
    replies = [await client.reply(), await client.reply()]
    c.check(replies == [b"OK", b"old"], expected="OK, and the old value",
            observed=f"{replies}")


@test("Large reads are answered although a later read waits for a lock",
      points=1, groups={1: [1, 2, 3]}, config={**CALM, "lock_ms": HOUR_MS})
async def large_reads_before_a_lock(c):
    """The second value does not fit into the first part of the answers."""
    node, _ = await c.wait_for_leader()
    large, locked = key_in(3, "large"), key_in(3, "locked")
    await c.cmd(node, "SET", large, bytes(300_000))
    await prepare(c, 3, 1, ["SET", locked, "never"], node=node)
    client = await c.client(node)
    await client.send(b"".join(b"GET %s\r\n" % key.encode()
                               for key in (large, large, locked)))
    await c.sleep(100)
    await end(c, 3, 1, "ABORT", "ABORTED", node=node)
    replies = [await client.reply() for _ in range(3)]
    c.check(replies == [bytes(300_000)] * 2 + [None], expected="all values",
            observed=repr([one[:20] for one in replies[:2]]))


class Front(unittest.TestCase):
    def test_holds_in_the_simulated_world(self):
        holds(self, "transactions", read_behind_a_write, range(1, 6))

    def test_large_reads(self):
        holds(self, "transactions", large_reads_before_a_lock, [1])
