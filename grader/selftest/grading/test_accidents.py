"""Whatever happened to a workspace, its verdict is that of a clean build.

ACCIDENTS=1000 and ACCIDENT_SEED=2 in the environment choose another run.
"""

import os
import pathlib
import tempfile
import unittest

import accidents
from full_run import IS_FULL

SLOW = 16
COUNT = int(os.environ.get("ACCIDENTS") or (100 if IS_FULL else 1))
SEED = int(os.environ.get("ACCIDENT_SEED") or 1)


class Accidents(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        top = tempfile.TemporaryDirectory(prefix="cv-test-")
        cls.addClassCleanup(top.cleanup)
        cls.laptop = accidents.Laptop(pathlib.Path(top.name).resolve())

    def test_every_verdict_equals_that_of_a_clean_build(self):
        self.assertEqual(self.laptop.expected(), (0, []))
        for step in "-c", "-shared":
            self.laptop.suffer(accidents.build_dies_while_writing, step)
        self.assertEqual(self.laptop.counts["kills"], 2)
        accidents.run(self.laptop, SEED, COUNT)
