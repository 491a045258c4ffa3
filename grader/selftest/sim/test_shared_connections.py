"""The connections that `c.cmd` reuses never cost a correct node its points."""

import unittest

from conclave import test
from sim_world import holds


@test("A follower keeps redirecting a test's commands", points=1, nodes=3)
async def many_redirects(c):
    """A node closes one connection that it redirects 100 times in over a
    second."""
    kv = c.kv.client()
    await kv.set("x", "1")
    follower = next(node for node in c.ids if node != kv.found)
    for _ in range(250):
        await c.sleep(15)
        reply = await c.cmd(follower, "GET", "x")
        c.check(str(reply).startswith("MOVED"), expected="MOVED",
                observed=repr(reply))


class SharedConnections(unittest.TestCase):
    def test_redirects_do_not_add_up_to_a_flood(self):
        holds(self, "kv", many_redirects, range(1, 3))
