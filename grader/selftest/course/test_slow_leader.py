"""A busy machine can depose a correct leader at any time. A test that names
the winner of an election must accept that."""

import dataclasses
import unittest

from conclave.course import discover, official
from paths import ROOT
from sim_world import holds


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class SlowLeader(unittest.TestCase):
    def test_an_updated_follower_may_succeed_the_only_electable_node(self):
        courses = official.with_hidden(ROOT / "solution" / "hidden",
                                       discover.load_all(ROOT / "labs"))
        spec, = (test for course in courses for test in course.tests
                 if test.name == "two_authors_commit")
        successors = []

        async def stalled(c):
            commit = c.log.commit

            async def stall_and_commit(data, among=()):
                if 3 not in among:
                    return await commit(data, among or None)
                leader, _ = await c.wait_for_leader(among)
                await c.sleep(300)
                await c.pause(leader)
                await c.sleep(400)
                await c.resume(leader)
                made = await commit(data, among)
                successors.append(made.node)
                return made

            c.log.commit = stall_and_commit
            await spec.function(c)

        stalled.conclave_test = dataclasses.replace(spec, function=stalled,
                                                    guests=())
        holds(self, "replication", stalled, range(5))
        self.assertTrue({3, 4} & set(successors), successors)
