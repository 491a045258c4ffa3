"""With the settings of docs/running.md, the store works at a round trip of
300 ms. The tests run in the simulator's virtual time."""

import re
import unittest

from conclave import test
from conclave.course import discover
from full_run import IS_FULL
from sim_world import ROOT, holds

discover.load_all(ROOT / "labs")

from conclave_lab_10_sharding.words import key_in  # noqa: E402

SLOW = 1
RECALL = 6  # the method, from docs/protocol.md
GUIDE = (ROOT / "docs/running.md").read_text()
SETTINGS = {key: int(value) for key, value in re.findall(
    r"(\w+) (\d+)", re.search(r"(?s)cluster 7\n(.*?)node 1", GUIDE)[1])}
SETTINGS["pre_vote"] = 1  # the default only of a store that is started by hand
SEEDS = range(1, 21 if IS_FULL else 3)


async def start_far_apart(c):
    await c.link("*", "*", delay_ms=150)
    await c.start()


async def served_by(c, nodes, wanted, *words):
    """Returns the leader that gives the wanted reply within 20 seconds."""
    reply = "no leader"
    limit_ms = c.now_ms() + 20_000
    while c.now_ms() < limit_ms:
        for node in nodes:
            if (await c.status(node))["leader"] != node:
                continue
            reply = await c.cmd(node, *words, timeout_s=100)
            if reply == wanted:
                return node
        await c.sleep(100)
    c.check(False, expected=f"{words} returns {wanted}", observed=repr(reply))


@test("Distant nodes commit", points=1, nodes=3, config=SETTINGS, start=False)
async def commits_and_fails_over(c):
    """The leader is killed after twenty writes."""
    await start_far_apart(c)
    leader = await served_by(c, [1, 2, 3], b"OK", "SET", "n", 0)
    start_ms = c.now_ms()
    for count in range(1, 21):
        await served_by(c, [leader], count, "INCR", "n")
    mean_ms = (c.now_ms() - start_ms) / 20
    c.check(mean_ms < 350, expected="one round trip per write",
            observed=f"{mean_ms} ms")
    await c.kill(leader)
    await served_by(c, {1, 2, 3} - {leader}, b"20", "GET", "n")


@test("Distant groups commit", points=1, groups={1: [1, 2, 3], 2: [4, 5, 6]},
      config=SETTINGS, start=False)
async def moves_and_transactions(c):
    """A group joins, a transaction spans all shards, and the group leaves."""
    await start_far_apart(c)
    keys = [key_in(shard) for shard in range(16)]
    pairs = []
    for key in keys:
        pairs += [key, "new"]
    await served_by(c, [4, 5, 6], b"OK", "SHARD", "JOIN", 2)
    await served_by(c, [4, 5, 6], b"OK", "MSET", *pairs)
    await served_by(c, [4, 5, 6], b"OK", "SHARD", "LEAVE", 2)
    await served_by(c, [1, 2, 3], [b"new"] * 16, "MGET", *keys)


@test("An isolated leader steps down", points=1, nodes=3,
      config={**SETTINGS, "append_window": 1})
async def steps_down(c):
    """Its windows stay full for longer than a heartbeat interval."""
    leader = await served_by(c, [1, 2, 3], b"OK", "SET", "n", 0)
    term = (await c.status(leader))["term"]
    await c.isolate(leader)
    for wait_ms, wanted in (2200, term), (600, term + 1):
        await c.sleep(wait_ms)
        status = await c.status(leader)
        c.check(status["term"] == wanted, expected=f"term {wanted}",
                observed=str(status))


@test("A short timeout keeps its number of questions", points=1, nodes=3,
      config={**SETTINGS, "rpc_timeout_ms": 20})
async def steps_down_sooner(c):
    """The leader asks 13 times, which takes 1,460 ms, and begins within
    300 ms."""
    leader = await served_by(c, [1, 2, 3], b"OK", "SET", "n", 0)
    await c.isolate(leader)
    for wait_ms, wanted in (1400, b"leader"), (500, b"follower"):
        await c.sleep(wait_ms)
        role = (await c.cmd(leader, "STATUS"))[1]
        c.check(role == wanted, expected=str(wanted), observed=str(role))


@test("A node waits for Recall", points=1, nodes=3, config=SETTINGS)
async def waits_for_recall(c):
    """A restarted follower's Recall is not answered. It must wait for two RPC
    timeouts before it trusts its directory and follows the leader."""
    leader = await served_by(c, [1, 2, 3], b"OK", "SET", "n", 0)
    follower = leader % 3 + 1
    await c.link(follower, leader, withheld=RECALL)
    await c.restart(follower)
    for wait_ms, wanted in (800, -1), (500, leader):
        await c.sleep(wait_ms)
        status = await c.status(follower)
        c.check(status["leader"] == wanted, expected=f"leader {wanted}",
                observed=str(status))


class DistantNodes(unittest.TestCase):
    def test_the_store_with_and_without_leases(self):
        holds(self, "kv", commits_and_fails_over, SEEDS)
        holds(self, "lease", commits_and_fails_over, SEEDS,
              replaced=("confirmed",))

    def test_shards_and_transactions(self):
        holds(self, "transactions", moves_and_transactions, SEEDS)

    def test_the_long_timeout_does_not_delay_check_quorum(self):
        holds(self, "kv", steps_down, SEEDS)

    def test_a_short_timeout_shortens_check_quorum(self):
        holds(self, "kv", steps_down_sooner, SEEDS)

    def test_a_starting_node_waits_for_distant_peers(self):
        holds(self, "kv", waits_for_recall, SEEDS)
