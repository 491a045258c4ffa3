"""The provided code that makes transactions finish
(handout/apps/transactions): claims, the queue of waiters, and lanes."""

import asyncio
import itertools
import unittest

from conclave import test
from conclave.course import discover
from sim_world import ROOT, holds

discover.load_all(ROOT / "labs")

from conclave_lab_10_sharding.cluster import CALM  # noqa: E402
from conclave_lab_10_sharding.words import (  # noqa: E402
    ALONE, ONES, ask, key_in, move, says)
from conclave_lab_11_transactions.messages import END, PREPARE  # noqa: E402
from conclave_lab_11_transactions.progress import Clients  # noqa: E402
from conclave_lab_11_transactions.rules import applied  # noqa: E402
from conclave_lab_11_transactions.words import (  # noqa: E402
    FIVE, HELD, HIGH, SPREAD, abort, asked, becomes, commit, gets, sent,
    spread, transacting, until_sent, votes, votes_yes)

SLOW = 1
LOCK_MS = 500
DEFAULT = {**ALONE, "lock_ms": LOCK_MS}


def increments(keys):
    return [["INCR", key] for key in keys]


def attempts(c):
    return len({step.stamp for _, step, _ in applied(c)
                if step.act == PREPARE})


@test("Lanes survive moves and snapshots", points=1, groups=ONES, config=HELD)
async def lanes_are_kept(c):
    """After each, a duplicate is still late and a first Prepare still is
    not."""
    increment = ["INCR", key_in(3)]
    await abort(c, 3, HIGH)
    for counter, holder in enumerate((2, 2, 3), 1):
        await votes_yes(c, 3, counter, increment, home=2, lane=300)
        await commit(c, 3, counter)
        await move(c, 1, holder, 3)
        await says(c, holder, b"OK", "SNAPSHOT")
        await c.restart(holder)
        await votes(c, "OLD", 3, counter, increment, home=2, lane=300)
    await says(c, 3, b"3", "GET", key_in(3))


@test("Lanes need no other group", points=1, groups=ONES, config=HELD,
      start=False)
async def lanes_at_once(c):
    """Group 3 never starts."""
    words = "TXN", "PREPARE", 3, 1, 7, 3, "LANE", 0, "GET", key_in(3)
    for node in (1, 2):
        await c.start(node)
    await becomes(c, transacting(c, 1, *increments([key_in(4), key_in(5)])),
                  [1, 1])
    await says(c, 1, [None], *words)
    for wrong in ((4096, "GET", "k"), ("x", "GET", "k"), (0,), ()):
        reply = await ask(c, 1, *words[:7], *wrong)
        c.check("LANE takes" in str(reply), expected="an error",
                observed=repr(reply))


@test("A coordinator that makes no progress blocks briefly", points=1,
      groups=FIVE, config=DEFAULT)
async def blocks_briefly(c):
    """The coordinator of a holder and of five waiters is killed, paused, or
    cut off from the holder's last shard."""
    await spread(c)
    await c.link(3, 4, delay_ms=100)
    for name, limit_ms in (("kill", 2000), ("pause", 4000), ("cut", 4000)):
        keys = [key_in(shard, name) for shard in SPREAD]
        if name == "cut":
            await c.cut_one_way(4, 3)
        tasks = [transacting(c, 4, *increments(keys))
                 for _ in range(1 if name == "cut" else 6)]
        await c.sleep(50)
        if name != "cut":
            await getattr(c, name)(4)
        start_ms = c.now_ms()
        await becomes(c, transacting(c, 5, *increments(keys[:2])), [1, 1])
        c.check(c.now_ms() - start_ms < limit_ms,
                expected=f"{name}: a wait of less than {limit_ms} ms",
                observed=f"{c.now_ms() - start_ms} ms")
        await c.restart(4)
        await asyncio.gather(*tasks)
        await c.sleep(500)


@test("Coordinators need not reach each other", points=1, groups=FIVE,
      config={**ALONE, "lock_ms": 50})
async def forwarded(c):
    """The lock's leader forwards their inquiries, so neither aborts the
    other."""
    keys = [*await spread(c), *(key_in(shard) for shard in range(1, 8))]
    await c.sleep(500)      # lanes are enabled
    await c.link("*", "*", delay_ms=100)
    await c.cut_one_way(4, 5)
    await c.cut_one_way(5, 4)
    clients = Clients(c)
    for node in (4, 5):
        clients.add(node, keys)
    await clients.until_commits(4)
    await clients.stop()
    c.check(attempts(c) == sum(clients.commits),
            expected="every attempt commits",
            observed=f"{sum(clients.commits)} of {attempts(c)} did")


@test("Claims grow until they outlast the steps", points=1,
      groups={1: [1], 2: [2, 3, 4]},
      config={**DEFAULT, "heartbeat_ms": 1500, "election_min_ms": 4000,
              "election_max_ms": 8000, "rpc_timeout_ms": 1400})
async def claims_grow(c):
    """Group 2 takes longer for an entry than a first claim lasts. A client
    keeps reading the home shard's key, and so aborts every attempt that is not
    claimed."""
    await move(c, 1, 2, 8)
    keys = [key_in(0), key_in(8)]
    for one, other in itertools.permutations((2, 3, 4), 2):
        await c.link(one, other, delay_ms=600)
    task = transacting(c, 1, *increments(keys))
    with c.story.quiet():
        while not task.done():
            await asked(c, 1, "EXISTS", keys[0])
            await c.sleep(200)
    await becomes(c, task, [1, 1])
    c.check(attempts(c) > 1, expected="the first attempt is aborted",
            observed="it committed")


@test("More waiters than serve_max", points=1, groups=FIVE,
      config={**DEFAULT, "serve_max": 16})
async def crowd(c):
    """The waiters must leave the leader room to serve the holder's End."""
    keys = await spread(c)
    await c.link("*", "*", delay_ms=5)
    clients = Clients(c)
    start_ms = c.now_ms()
    for turn in range(40):
        clients.add(4 + turn % 2, keys)
    await clients.until_commits(60)
    elapsed_ms, entries = c.now_ms() - start_ms, len(list(applied(c)))
    c.check(min(clients.commits) > 0 and elapsed_ms < 60 * 80
            and entries < 60 * 8,
            expected="all commit, at half the rate of one client or better, "
            "without extra entries",
            observed=f"{clients.commits}, {elapsed_ms} ms, {entries} entries")
    await clients.stop()


@test("A replaced leader does not keep waiters", points=1,
      groups={1: [1, 2, 3], 2: [4]}, config={**CALM, "lock_ms": 3_600_000})
async def replaced_leader(c):
    """The coordinator still reaches the old leader, which never sees the
    End."""
    leader, _ = await c.wait_for_leader(group=1)
    others = [node for node in (1, 2, 3) if node != leader]
    key = key_in(3)
    await votes_yes(c, 3, 1, ["SET", key, "1"], node=4)
    task = transacting(c, 4, ["INCR", key], ["GET", key])
    await c.sleep(500)
    for node in others:
        await c.cut_one_way(leader, node)
        await c.cut_one_way(node, leader)
    successor, _ = await c.wait_for_leader(group=1, among=others,
                                           unlike=leader)
    await commit(c, 3, 1, node=successor)
    await becomes(c, task, [2, b"2"])


@test("Many commands resolve a lock once", points=1, groups=FIVE,
      config=DEFAULT)
async def resolved_once(c):
    """Twenty reads wait for the lock of a dead coordinator."""
    home, other, _ = await spread(c)
    for shard, key in zip(SPREAD, (home, other)):
        await votes_yes(c, shard, 1, ["SET", key, "new"], home=SPREAD[0])
    await c.link(1, 2, delay_ms=50)
    reads = [asked(c, 2, "GET", other) for _ in range(20)]
    await until_sent(c, 2, END, SPREAD[0])
    for read in reads:
        await gets(c, read, "a read", None)
    ends = sent(c, 2, END, SPREAD[0])
    c.check(len(ends) == 1, expected="one End", observed=f"{len(ends)} Ends")


@test("Waiters for an unreachable home shard can be aborted", points=1,
      groups=FIVE, config=DEFAULT)
async def stuck_waiters(c):
    """Three transactions of one node, and reads, wait for a lock that cannot
    be resolved. The transactions' own locks in a healthy group must not block
    forever."""
    _, _, last = await spread(c)
    await votes_yes(c, SPREAD[2], 1, ["SET", last, "new"], home=SPREAD[1])
    await c.isolate(2)
    reads = [asked(c, 3, "EXISTS", last) for _ in range(3)]
    keys = [key_in(SPREAD[0], f"own{turn}-") for turn in range(3)]
    tasks = [transacting(c, 4, *increments([key, last])) for key in keys]
    await c.sleep(100)
    for key in keys:
        await gets(c, asked(c, 1, "GET", key), f"a read of {key}", None)
    await c.heal()
    replies = await asyncio.gather(*tasks, *reads)
    c.check(sorted(replies[:3]) == [[1, 1], [1, 2], [1, 3]],
            expected="each transaction commits once", observed=repr(replies))


class Progress(unittest.TestCase):
    def test_scenarios_hold_in_the_simulator(self):
        for scenario in (lanes_are_kept, lanes_at_once, blocks_briefly,
                         forwarded, claims_grow, crowd, replaced_leader,
                         resolved_once, stuck_waiters):
            with self.subTest(scenario.__name__):
                holds(self, "transactions", scenario, [1])
