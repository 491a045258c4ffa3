"""The reference has full marks in both worlds, and under sanitizers; skeletons
that somebody has begun give nothing, quietly.

CI gives the core labs' randomized tests a quarter of their seeds, and the
electives a twentieth. It takes a few labs for the sanitizers and the
skeletons.
"""

import pathlib
import subprocess
import sys
import tempfile
import unittest

from conclave.course import discover
from conclave.course.spec import EXPLORATION
from full_run import IS_FULL
from graded import LABS, ROOT, complaints, results

SLOW = 201
REQUIRED = "rpc", "election", "replication", "persistence", "kv"


class Thorough(unittest.TestCase):
    def test_core_labs_in_both_modes(self):
        """CI leaves the simulated scripted tests to test_reference.py."""
        worlds = [] if IS_FULL else ["--world", "real"]
        self.assertEqual(complaints("--solution", *worlds, labs=REQUIRED), [])

    def test_randomized_core_tests_with_more_seeds(self):
        names = [f"{course.lab.name}/{test.name}"
                 for course in discover.load_all(ROOT / "labs", REQUIRED)
                 for test in course.tests if test.kind == EXPLORATION]
        self.assertEqual(complaints("--solution", "--world", "sim", "--seeds",
                                    "25%", labs=names), [])

    def test_electives_in_both_modes(self):
        seeds = [] if IS_FULL else ["--seeds", "5%"]
        labs = [lab for lab in LABS if lab not in REQUIRED]
        self.assertEqual(complaints("--solution", *seeds, labs=labs), [])

    def test_reference_under_sanitizers(self):
        """Explorations with a tenth of their schedules: each is dear here."""
        labs = LABS if IS_FULL else ["kv"]
        self.assertEqual(complaints("--solution", "--world", "sim", "--seeds",
                                    "10%", labs=labs, FLAVOUR="asan"), [])

    def test_skeletons_give_nothing(self):
        with tempfile.TemporaryDirectory() as empty:
            subprocess.run([sys.executable, ROOT / "grader" / "skeleton.py",
                            "--into", empty], check=True)
            for path in pathlib.Path(empty).glob("*/*.c"):
                path.write_text(path.read_text() + "\nstruct begun;\n")
            labs = LABS if IS_FULL else REQUIRED[:2]
            found = results("--submission", empty, labs=labs)
            self.assertEqual([(one["name"], one["status"], one["score"])
                              for one in found
                              if one["score"] or one["status"] != "failed"],
                             [])
