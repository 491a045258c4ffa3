"""Several replica groups in one cluster: each elects, commits and is judged for
itself, with the stages of labs 1 to 5 as they are."""

import unittest

from conclave import test
from sim_world import holds

GROUPS = {1: [1, 2, 3], 2: [4, 5, 6], 3: [7]}


@test("Each group keeps its data when leaders fail", points=1,
      groups=GROUPS)
async def side_by_side(c):
    """Each group stores a different value for the same key. Then the leaders
    of two groups are killed."""
    async def writes(group, value):
        async def is_done():
            for node in filter(c.alive, GROUPS[group]):
                if await c.cmd(node, "SET", "key", value) == b"OK":
                    return True
            return False
        await c.until(is_done, f"group {group} writes {value}")

    for group in GROUPS:
        await writes(group, f"of {group}")
    for group in (1, 2):
        leader, _ = await c.wait_for_leader(group=group)
        await c.kill(leader)
    for group in GROUPS:
        await writes(group, f"of {group}, again")
    for group in GROUPS:
        said = [await c.cmd(node, "GET", "key")
                for node in filter(c.alive, GROUPS[group])]
        c.check(f"of {group}, again".encode() in said,
                expected=f"group {group} keeps its own value", observed=said)


class Groups(unittest.TestCase):
    def test_holds_in_the_simulated_world(self):
        holds(self, "kv", side_by_side, range(1, 11))
