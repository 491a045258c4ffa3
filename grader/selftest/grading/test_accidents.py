"""Whatever happened to a workspace, its verdict is that of a clean build.

ACCIDENTS=1000 and ACCIDENT_SEED=2 in the environment choose another run.
"""

import os
import pathlib
import tarfile
import tempfile
import unittest

import accidents
from full_run import IS_FULL

SLOW = 10
COUNT = int(os.environ.get("ACCIDENTS") or (100 if IS_FULL else 1))
SEED = int(os.environ.get("ACCIDENT_SEED") or 1)


class Accidents(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        top = tempfile.TemporaryDirectory(prefix="cv-test-")
        cls.addClassCleanup(top.cleanup)
        cls.laptop = accidents.Laptop(pathlib.Path(top.name).resolve())

    def test_a_submission_is_packed_and_its_problems_are_named(self):
        laptop = self.laptop
        tests = laptop.read("labs/1-rpc/tests/warmup.py")
        with laptop.meanwhile({
                "labs/1-rpc/names.inc": b"",
                "labs/1-rpc/tests/warmup 2.py": tests,
                accidents.HELPER: b'#include "names.inc"\n#include "Co.h"\n'}):
            status, output = laptop.finish(
                laptop.start(["make", "submission"]))
        self.assertEqual(status, 0, output)
        for text in ("1-rpc/util.c:1 includes names.inc",
                     "1-rpc/util.c:2 includes Co.h", "util.c was left out",
                     "labs/1-rpc/tests/warmup 2.py was left out"):
            self.assertIn(text, " ".join(output.split()))
        self.assertNotIn("cv-run-", output)
        with tarfile.open(laptop.home / "build/submission.tar.gz") as archive:
            self.assertIn("1-rpc/util.c", archive.getnames())

    def test_every_verdict_equals_that_of_a_clean_build(self):
        self.assertEqual(self.laptop.expected(), (0, []))
        for step in "-c", "-shared":
            self.laptop.suffer(accidents.build_dies_while_writing, step)
        self.assertEqual(self.laptop.counts["kills"], 2)
        accidents.run(self.laptop, SEED, COUNT)
