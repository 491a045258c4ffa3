"""Proves that a simulated cluster can hold nodes of several authors: each runs
its own code, at both levels, and the seed decides who has the majority."""

import re
import subprocess
import unittest

from sim_world import ROOT, Base, World, reference


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Guests(Base):
    """The reference, and the rogue as another author's node."""

    def mixed(self, *flags):
        world = World(self.sim, reference()[1], 3, 1,
                      (*flags, "--with", str(self.rogue)))
        self.addCleanup(world.process.wait)
        self.addCleanup(world.process.kill)
        self.addCleanup(world.process.stdout.close)
        return world

    def test_each_node_runs_its_authors_code_in_every_life(self):
        hashes = []
        for flags in (), ("--processes",):
            world = self.mixed(*flags)
            world("codes", 0, 1, 0)
            world("disk", 2, "through=1")  # nothing has to be synced
            world("start", "*")
            for life in 1, 2:  # only the rogue knows the command
                with self.subTest(flags, life=life):
                    world.ask(2, "D.APPEND", "log", "x")
                    self.assertEqual(world.ask(2, "D.READ", "log"), "x" * life)
                    self.assertIn("ERR", world.ask(1, "D.READ", "log"))
                world("kill", "*")
                world("start", "*")
            world.run(1000)
            self.assertIn(world("leader")[0], ("1", "3"))
            hashes.append(world("hash"))
        self.assertEqual(*hashes)

    def test_an_author_who_is_not_there_is_refused(self):
        world = self.mixed()
        for numbers in (0, 2, 0), (0, 1):
            with self.assertRaisesRegex(ValueError, "node [23] has no code"):
                world("codes", *numbers)

    def test_the_seed_decides_who_has_the_majority(self):
        shown = subprocess.run(
            [self.sim, "--with", self.rogue, "explore", reference()[1],
             "nodes=3", "seeds=20", "show=1"], stdout=subprocess.PIPE,
            text=True, check=True).stdout
        found = re.findall("^# seed=.* authors=(.*)", shown, re.MULTILINE)
        self.assertEqual(len(found), 20)
        self.assertEqual(set(found), {"0,1,0", "1,0,1"})
