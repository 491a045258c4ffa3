"""The reference has full marks in both worlds, and under sanitizers; skeletons
that somebody has begun give nothing, quietly."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

from graded import ROOT, complaints, results

SLOW = 400


class Thorough(unittest.TestCase):
    def test_reference_with_all_seeds_in_both_modes(self):
        self.assertEqual(complaints("--solution"), [])

    def test_reference_under_sanitizers(self):
        """Explorations with a tenth of their schedules: each is dear here."""
        self.assertEqual(complaints("--solution", "--world", "sim", "--seeds",
                                    "10%", FLAVOUR="asan"), [])

    def test_skeletons_give_nothing(self):
        with tempfile.TemporaryDirectory() as empty:
            subprocess.run([sys.executable, ROOT / "grader" / "skeleton.py",
                            "--into", empty], check=True)
            for path in pathlib.Path(empty).glob("*/*.c"):
                path.write_text(path.read_text() + "\nstruct begun;\n")
            self.assertEqual([(one["name"], one["status"], one["score"])
                              for one in results("--submission", empty)
                              if one["score"] or one["status"] != "failed"],
                             [])
