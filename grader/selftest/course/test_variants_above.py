"""Correct variants pass the tests of later labs.

`grader/grade --bug above` runs every pair of a variant and a later lab, which
takes too long for a self-test. Each pair here has a design that the later
lab's tests can easily mistake for a bug. Each commit grades a sample of them:

    ALL_PAIRS=1 make test ARGS=variants_above     grades all of these pairs
"""

import os
import random
import subprocess
import sys
import unittest

from paths import ROOT
from test_bug_sample import commit

SLOW = 30
SAMPLE = 3
PAIRS = (
    "links-made-at-start-under-election",
    "links-made-at-start-under-register",
    "links-made-at-start-under-failover",
    "needs-its-start-under-persistence",
    "needs-its-start-under-sharding",
    "needs-its-start-under-transactions",
    "one-append-at-a-time-under-persistence",
    "remembers-what-the-leader-said-under-persistence",
    "the-rest-a-moment-later-under-persistence",
    "timeouts-in-steps-under-lease",
    "the-rest-a-moment-later-under-lease",
    "reads-the-last-entry-under-lease",
    "applies-after-a-rest-under-membership",
    "slow-follower-under-membership",
    "leader-checks-its-quorum-under-membership",
    "a-file-for-each-batch-under-membership",
    "syncs-twice-under-sharding",
    "last-come-first-served-under-transactions",
    "looks-before-and-after-under-transactions",
    "applies-after-a-rest-under-transactions",
    "slow-follower-under-transactions",
)


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class VariantsAbove(unittest.TestCase):
    def test_each_pair_gets_full_points(self):
        count = len(PAIRS) if os.environ.get("ALL_PAIRS") else SAMPLE
        for pair in random.Random(commit()).sample(PAIRS, count):
            with self.subTest(pair):
                done = subprocess.run(
                    [sys.executable, "grader/grade", "--bug", pair,
                     "--world", "sim", "--seeds", "25%"], cwd=ROOT, text=True,
                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
                self.assertEqual(done.returncode, 0, done.stdout)
                self.assertIn(f"{pair}: full points", done.stdout)
