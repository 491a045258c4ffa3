"""Grades a sample of the seeded bugs and correct variants.

The whole table (`grader/grade --bug all`) takes an hour. The sample depends on
the commit, so that successive CI runs cover different ones.
"""

import random
import subprocess
import sys
import unittest

from conclave.bugs import planted
from conclave.course import discover, kit
from paths import ROOT

SLOW = 150
BUGS, VARIANTS = 30, 6


def commit():
    """Its content, so that a rebase or a new message keeps the sample. Outside
    a git clone, the digest of the kit stands in for it."""
    if not (ROOT / ".git").exists():
        return kit.version(ROOT)
    return subprocess.run(["git", "rev-parse", "HEAD^{tree}"], cwd=ROOT,
                          check=True, capture_output=True,
                          text=True).stdout.strip()


class Sample(unittest.TestCase):
    def check(self, kind, count, summary, *options):
        names = [one.name for one in planted.load_all(
                     ROOT / "solution", discover.load_all(ROOT / "labs"))
                 if isinstance(one, kind) and one.changes]
        sample = ",".join(random.Random(commit()).sample(names, count))
        done = subprocess.run(
            [sys.executable, "grader/grade", "--bug", sample,
             "--world", "sim", *options], cwd=ROOT, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertIn(f"{count} of {count} {summary}", done.stdout)

    def test_seeded_bugs_are_caught(self):
        self.check(planted.Bug, BUGS, "bugs are caught")

    def test_correct_variants_get_full_points(self):
        self.check(planted.Design, VARIANTS, "correct variants",
                   "--seeds", "25%")
