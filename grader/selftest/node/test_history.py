"""The comparison of histories stops no node of a cluster that has only crashed
and lost messages. test_backup_faults.py has the real contradictions."""

import asyncio
import os
import unittest

from conclave import test
from sim_world import holds

SEEDS = int(os.environ.get("HISTORY_SEEDS", "3"))
CONFIG = {"heartbeat_ms": 50, "election_min_ms": 150, "election_max_ms": 300,
          "rpc_timeout_ms": 40, "pre_vote": 1, "snapshot_log_bytes": 1024}


async def write_to_leaders(c, nodes, writes):
    """Leaders that are cut off take entries too, and never commit them."""
    for node in nodes:
        if (await c.status(node))["role"] == "leader":
            client = await c.client(node)
            writes.append(asyncio.ensure_future(client.cmd(
                "SET", "key", "x" * c.rng.randrange(400))))


@test("No node exits under random faults", points=1, nodes=5, config=CONFIG)
async def survives(c):
    """Writes are mixed with partitions, crashes and power failures."""
    up, writes = set(c.nodes), []
    for _ in range(40):
        node = c.rng.choice(list(c.nodes))
        fault = c.rng.choice(["partition", "heal", "kill", "power_cut", ""])
        if node not in up:
            await c.restart(node)
            up.add(node)
        elif fault == "partition":
            order = c.rng.sample(list(c.nodes), 5)
            await c.partition(order[:2], order[2:])
        elif fault == "heal":
            await c.heal()
        elif fault and len(up) > 3:
            await getattr(c, fault)(node)
            up.remove(node)
        await write_to_leaders(c, sorted(up), writes)
        await c.sleep(c.rng.choice([1, 30, 200, 500]))
    await c.heal()
    for node in sorted(set(c.nodes) - up):
        await c.restart(node)
    await c.sleep(3000)
    for write in writes:
        write.cancel()
    await asyncio.gather(*writes, return_exceptions=True)
    applied = {(await c.status(node))["applied"] for node in c.nodes}
    c.check(len(applied) == 1 and min(applied) > 1,
            "all nodes have applied the same entries", str(applied))


class History(unittest.TestCase):
    def test_faults_alone_are_no_contradiction(self):
        holds(self, "kv", survives, range(1, SEEDS + 1))
