"""A handover does not wait for the voters' lease promises, and does not weaken
the promises that they make to the next leader."""

import unittest

from conclave import test
from sim_world import holds

CONFIG = {"heartbeat_ms": 100, "election_min_ms": 600,
          "election_max_ms": 1200, "rpc_timeout_ms": 90, "pre_vote": 1}
METHOD_RELEASE = 8


async def serving(c, nodes):
    """(the node that answers reads, its term)"""
    while True:
        for node in nodes:
            if await c.cmd(node, "DBSIZE") == 0:
                return node, (await c.status(node))["term"]
        await c.sleep(5)


@test("The chosen follower is elected at once", points=1, nodes=5,
      config=CONFIG)
async def elected_at_once(c):
    """The leader gets SIGTERM, three times."""
    for _ in range(3):
        await serving(c, c.nodes)
        await c.sleep(1500)
        old, term = await serving(c, c.nodes)
        began_ms = c.now_ms()
        await c.terminate(old)
        others = [node for node in c.nodes if node != old]
        _, new_term = await serving(c, others)
        took_ms = c.now_ms() - began_ms
        c.check(new_term == term + 1 and took_ms < 300,
                f"a leader of term {term + 1} before any timeout",
                f"term {new_term} after {took_ms} ms")
        await c.exited(old)
        await c.restart(old)


@test("A leader is sent its log again", points=1, nodes=5, config=CONFIG)
async def renewed_at_once(c):
    """A follower loses its disk, so the leader starts a new term."""
    leader, _ = await serving(c, c.nodes)
    await c.sleep(1500)
    lost = leader % 5 + 1
    await c.kill(lost)
    await c.disk.restore(lost, {})
    await c.restart(lost)
    await c.until(lambda: any(frame.method == METHOD_RELEASE
                              for frame in c.frames), "the leader resigns")
    await c.sleep(300)
    role = (await c.status(leader))["role"]
    c.check(role == "leader", "it leads again before any timeout", role)


class HandoverUnderLeases(unittest.TestCase):
    def test_no_timeout_passes(self):
        for function in elected_at_once, renewed_at_once:
            holds(self, "lease", function, range(1, 6),
                  replaced=("confirmed",))
