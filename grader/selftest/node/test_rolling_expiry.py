"""A rolling restart of an idle store does not change when a key expires."""

import unittest

from conclave import test
from full_run import IS_FULL
from sim_world import holds

CONFIG = {"heartbeat_ms": 100, "election_min_ms": 600,
          "election_max_ms": 1200, "rpc_timeout_ms": 90, "pre_vote": 1}
TTL_MS = 600_000


async def ask(c, *words):
    """Waits for a leader, and returns its reply."""
    while True:
        for node in c.ids:
            if c.node(node).alive and \
                    (await c.status(node))["role"] == "leader":
                return await c.cmd(node, *words)
        await c.sleep(20)


@test("A key keeps its expiry time", points=1, nodes=3, config=CONFIG)
async def rolling_restart(c):
    """Each node in turn stops or crashes, and is down for an election."""
    await ask(c, "EXISTS", "lock")
    before_ms = c.now_ms()
    await ask(c, "SET", "lock", "me", "PX", TTL_MS)
    await c.sleep(c.rng.randrange(3000, 9000))
    for node in c.rng.sample(list(c.ids), 3):
        if c.rng.random() < 0.5:
            await c.terminate(node)
            await c.exited(node)
        else:
            await c.kill(node)
        await ask(c, "EXISTS", "lock")
        await c.start(node)
        await c.sleep(300)
    asked_ms = c.now_ms()
    left_ms = await ask(c, "PTTL", "lock")
    c.check(before_ms + TTL_MS - 2 <= c.now_ms() + left_ms
            and asked_ms + left_ms <= before_ms + TTL_MS + 1000,
            expected="the key expires on time, or within a second after that",
            observed=f"it gained {asked_ms + left_ms - before_ms - TTL_MS} ms")


class RollingRestart(unittest.TestCase):
    def test_a_key_keeps_its_expiry_time(self):
        holds(self, "kv", rolling_restart, range(100 if IS_FULL else 10))
