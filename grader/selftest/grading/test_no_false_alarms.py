"""Correct code gets no memory warning.

By default this grades the reference solution of the required labs, which `make
grade` does not check, and two correct variants of labs 1 and 2.
CONCLAVE_VARIANTS=all grades every lab and variant, which is slow.
"""

import os
import pathlib
import subprocess
import tempfile
import unittest

from conclave.bugs import planted
from conclave.course import discover
from paths import ROOT

SLOW = 70
IS_ALL = os.environ.get("CONCLAVE_VARIANTS") == "all"
STRIDE = 20  # between the variants of a lab that are graded by default


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
class CorrectCode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.courses = discover.load_all(ROOT / "labs")
        cls.labs = [one.lab for one in cls.courses][:None if IS_ALL else 2]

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
                    if IS_ALL or not one.lab.elective):
            with self.subTest(lab.name):
                self.check(lab, ROOT / "solution")

    def test_correct_variants(self):
        known = {one.name: one for one
                 in planted.load_all(ROOT / "solution", self.courses)}
        for lab in self.labs:
            paths = sorted(ROOT.glob(f"solution/right/{lab.folder}/*.patch"))
            self.assertTrue(paths, lab.folder)
            for path in paths if IS_ALL else paths[::STRIDE][:2]:
                with self.subTest(path.stem), \
                        tempfile.TemporaryDirectory() as folder:
                    planted.plant(known[path.stem], ROOT, pathlib.Path(folder))
                    self.check(lab, folder)
