"""Transactions in full shards (handout/apps/transactions/txn_room.h), and
requests that their clients have abandoned."""

import unittest

from conclave import test
from conclave.course import discover
from sim_world import ROOT, holds

discover.load_all(ROOT / "labs")

from conclave_lab_10_sharding.cluster import CALM  # noqa: E402
from conclave_lab_10_sharding.words import (  # noqa: E402
    HOUR_MS, ask, key_in, says, word_of)
from conclave_lab_11_transactions.words import end, prepare  # noqa: E402

GROUPS = {1: [1], 2: [2]}
BIG, OTHER = key_in(3, "big"), key_in(3, "other")
VALUE = b"x" * 460_000


async def votes(c, wanted, counter, *command):
    reply = await prepare(c, 3, counter, command)
    c.check(reply == [wanted], expected="a Yes", observed=f"{reply!r:.80}")


@test("A repeated Prepare repeats its Yes", points=1, groups=GROUPS,
      config={**CALM, "lock_ms": HOUR_MS})
async def repeated(c):
    """The first Prepare uses up the space that a second one would need."""
    for counter, size in enumerate((250_000, 460_000), 1):
        await says(c, 1, b"OK", "SET", BIG, VALUE[:size])
        for _ in range(2):
            await votes(c, VALUE[:size], counter, "GET", BIG)
        await end(c, 3, counter, "ABORT", "ABORTED")
        await says(c, 1, 1, "DEL", BIG)


@test("A dead coordinator's overdraft blocks no write and no move", points=1,
      groups=GROUPS, config={**CALM, "lock_ms": 3000})
async def dead_overdraft(c):
    """The node restarts from a snapshot that holds the overdraft."""
    await says(c, 1, b"OK", "SET", BIG, VALUE)
    for counter, words in enumerate((("SET", OTHER, 1),
                                     ("SHARD", "MOVE", 2, 3)), 1):
        await votes(c, VALUE, counter, "GET", BIG)
        await says(c, 1, b"OK", "SNAPSHOT")
        await c.restart(1)
        await says(c, 1, b"OK", *words)
        await end(c, 3, counter, "COMMIT", "ABORTED")
    await says(c, 2, len(VALUE), "STRLEN", BIG)


@test("A RENAME waits for a lock without entries, and ends after its client",
      points=1, groups=GROUPS, config={**CALM, "lock_ms": HOUR_MS})
async def abandoned(c):
    """Only the target is locked, for longer than the client's deadline."""
    await says(c, 1, b"OK", "SET", BIG, 1)
    await votes(c, b"OK", 1, "SET", OTHER, 2)
    client = await c.client(1)
    await client.send(f"RENAME {BIG} {OTHER}\r\n".encode())
    await c.sleep(500)
    before = (await ask(c, 1, "STATUS"))[7]
    await c.sleep(500)
    after = (await ask(c, 1, "STATUS"))[7]
    c.check(after == before, expected="a quiet log",
            observed=f"{after - before} new entries")
    client.close()
    await c.sleep(11_000)
    await end(c, 3, 1, "ABORT", "ABORTED")
    await c.sleep(500)
    await says(c, 1, b"1", "GET", BIG)


@test("A transaction that fits in no entry is refused", points=1,
      groups=GROUPS, config=CALM)
async def too_large(c):
    """Three values go to one shard, and three copies of one come from it."""
    await says(c, 1, b"OK", "SET", BIG, VALUE)
    for words in (("MSET", BIG, VALUE, OTHER, VALUE, BIG, VALUE),
                  ("MGET", BIG, BIG, BIG, key_in(4))):
        reply = await ask(c, 1, *words)
        c.check(word_of(reply) == "TOOLARGE", expected="TOOLARGE",
                observed=f"{reply!r:.80}")


class Room(unittest.TestCase):
    def test_holds_in_the_simulator(self):
        for scenario in repeated, dead_overdraft, abandoned, too_large:
            holds(self, "transactions", scenario, [1])
