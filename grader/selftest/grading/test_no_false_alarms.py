"""Correct code gets no memory warning.

CI grades the reference solution of two labs, and a correct variant of labs 1
and 2. The full run grades every lab and variant.
"""

import os
import pathlib
import subprocess
import tempfile
import unittest

from conclave.bugs import planted
from conclave.course import discover
from full_run import IS_FULL
from paths import ROOT

SLOW = 40
SAMPLE = "rpc", "kv"  # The node of lab 5 runs the code of all required labs.


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
class CorrectCode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.courses = discover.load_all(ROOT / "labs")
        cls.labs = [one.lab for one in cls.courses][:None if IS_FULL else 2]

    def check(self, lab, folder):
        done = subprocess.run(
            ["grader/grade", lab.name, "--submission", folder, "--world",
             "sim", "--seeds", "2"], cwd=ROOT, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env={**os.environ, "CONCLAVE_MEMORY_CHECKS": "1"})
        if "has no AddressSanitizer" in done.stdout:
            self.skipTest("the compiler has no AddressSanitizer")
        ending = done.stdout[-2000:]
        self.assertEqual(done.returncode, 0, ending)
        self.assertNotRegex(ending, "Memory warning|leaks were not checked")

    def test_the_reference_solution(self):
        for lab in (one.lab for one in self.courses
                    if IS_FULL or one.lab.name in SAMPLE):
            with self.subTest(lab.name):
                self.check(lab, ROOT / "solution")

    def test_correct_variants(self):
        known = {one.name: one for one
                 in planted.load_all(ROOT / "solution", self.courses)}
        for lab in self.labs:
            paths = sorted(ROOT.glob(f"solution/right/{lab.folder}/*.patch"))
            self.assertTrue(paths, lab.folder)
            for path in paths if IS_FULL else paths[:1]:
                with self.subTest(path.stem), \
                        tempfile.TemporaryDirectory() as folder:
                    planted.plant(known[path.stem], ROOT, pathlib.Path(folder))
                    self.check(lab, folder)
