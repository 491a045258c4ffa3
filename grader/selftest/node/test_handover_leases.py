"""A handover does not wait for the voters' lease promises, and does not weaken
the promises that they make to the next leader."""

import unittest

from conclave import sit, test
from sim_world import holds

SLOW = 2
CONFIG = {"heartbeat_ms": 100, "election_min_ms": 600,
          "election_max_ms": 1200, "rpc_timeout_ms": 90, "pre_vote": 1}
METHOD_RELEASE = 8


async def serving(c, nodes):
    """(the node that answers reads, its term)"""
    while True:
        for node in nodes:
            status = await c.status(node)
            if status["role"] == "leader" and await c.cmd(node, "DBSIZE") == 0:
                return node, status["term"]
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


@test("A leader renews its term at once", points=1, nodes=5, config=CONFIG)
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


@test("Only its own leader releases a voter", points=1, peers=[2, 3],
      config={**CONFIG, "election_min_ms": 60000, "election_max_ms": 120000})
async def promises_are_kept(c):
    """The test scripts nodes 2 and 3, which take turns as leader."""
    two, three = await sit(c, 2, 3)

    async def release(seat, term):
        await seat.outcome_of(await seat.send(
            METHOD_RELEASE, body=term.to_bytes(8, "little")))

    async def expect(seat, term, is_granted, when):
        reply = await seat.ask_vote(term, 99, term - 1)
        c.check(reply["granted"] == is_granted,
                f"granted={is_granted} {when}", str(reply))

    await two.append(3, 0, 0)
    await release(three, 3)
    await expect(three, 4, False, "after a release by another node")
    await release(two, 2)
    await expect(three, 4, False, "after a release of an older term")
    await release(two, 3)
    await expect(three, 4, True, "after the leader's release")
    await three.append(4, 0, 0)
    await expect(two, 5, False, "once the next leader has spoken")
    await release(two, 3)
    await expect(two, 5, False, "after a duplicate of the old release")


class HandoverUnderLeases(unittest.TestCase):
    def test_promises_to_other_leaders_are_kept(self):
        holds(self, "lease", promises_are_kept, [1], replaced=("promise",))

    def test_no_timeout_passes(self):
        for function in elected_at_once, renewed_at_once:
            holds(self, "lease", function, range(1, 6),
                  replaced=("confirmed", "silence", "promise"))
