"""The puzzles in `make learn`, on a solution that is done only in part."""

import os
import types
import unittest
from unittest import mock

from conclave.learn import puzzles
from conclave.puzzles import catalog
from learner import Workspace
from paths import ROOT
from shared_objects import share_objects

SLOW = 19


class Puzzles(unittest.TestCase):
    @mock.patch.dict(os.environ, CONCLAVE_MAKE="grader/container")
    def test_a_container_names_the_command_that_publishes_a_port(self):
        keys = puzzles.Puzzles(types.SimpleNamespace(
            step=None, progress=types.SimpleNamespace(
                submission=ROOT / "labs", has_plain_grade=False)))
        self.addCleanup(keys.close)
        with mock.patch.object(puzzles, "harm",
                               lambda _: catalog.puzzles()["double-vote"]):
            self.assertIn("run: grader/container play HARM=double-vote",
                          keys.watch())
        self.assertEqual(keys.files(), [])

    def test_a_harm_comes_first_and_a_puzzle_later(self):
        kit = Workspace(self.addCleanup, "FROM=2")
        share_objects(kit.home)
        kit.solve("2-election", "2", lambda text: text.replace(
            "raft.voted_for == NO_NODE", "true"))
        screen = kit.run("grader/learn", "election/2")
        self.assertIn("Why it matters: A node that votes twice", screen)
        self.assertIn("make play HARM=double-vote\n", screen)
        self.assertNotIn("uzzle", screen)

        kit.solve("2-election", "5a")
        source = kit.home / "labs/2-election/election.c"
        before = source.read_text()
        screen = kit.run("grader/learn", "election/5a")
        self.assertRegex(screen, r"Elect two leaders in one term\.\n"
                                 r"  labs/2-election/election.c:\d+  may_vote")
        self.assertIn("make play PUZZLE=double-vote\n", screen)
        self.assertNotIn("Why it matters", screen)

        kit.save("my-tests/2-election/puzzle_double_vote.scenario", "step\n")
        rows = kit.run("grader/learn", "--puzzles").splitlines()
        self.assertEqual([row.split()[0] for row in rows[:20]],
                         ["solved", *["open"] * 4, *["later"] * 15])
        _, _, place, _ = rows[1].split()
        self.assertIn("majority(", before.splitlines()[
            int(place.partition(":")[2]) - 1])
        self.assertEqual(source.read_text(), before)
