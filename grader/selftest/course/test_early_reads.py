"""Lab 10 works with a lab 5 that reads first and confirms its leadership
afterwards.

That design is not in solution/right/, because lab 11 asks students to change
it.
"""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from paths import ROOT

SLOW = 5
EDITS = (
    ("if (!lease_holds())", "if (false)"),
    ("    /* Reads have no effect",
     "    if (proposed == PROPOSED_OK)\n"
     "        proposed = await_leadership();\n"
     "    /* Reads have no effect"))


class EarlyReads(unittest.TestCase):
    def test_the_keys_of_an_arriving_shard_are_not_reported_as_missing(self):
        with tempfile.TemporaryDirectory() as scratch:
            for lab in (*ROOT.glob("solution/[1-5]-*"),
                        ROOT / "solution/10-sharding"):
                shutil.copytree(lab, pathlib.Path(scratch, lab.name))
            path = pathlib.Path(scratch, "5-kv/execute.c")
            for old, new in EDITS:
                self.assertIn(old, path.read_text())
                path.write_text(path.read_text().replace(old, new))
            done = subprocess.run(
                [sys.executable, "grader/grade", "sharding/swarm", "--seeds",
                 "20",
                 "--submission", scratch, "--no-memory-checks"],
                cwd=ROOT, text=True, capture_output=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertNotIn("FAILED", done.stdout)
