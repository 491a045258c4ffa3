"""Reuse and early memory checks, with the real grader."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from paths import ROOT

SLOW = 10
TESTS = "election/grants_a_vote", "election/one_vote_a_term", "rpc/echo"
LEAK = "{ void *volatile lost = __builtin_malloc(24); lost = 0; (void)lost;"


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Grades(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-"))
        self.addCleanup(shutil.rmtree, self.top)
        for name in "1-rpc", "2-election":
            shutil.copytree(ROOT / "solution" / name, self.top / name)

    def grade(self, *args):
        """The report, and the names of the tests that were reused."""
        path = self.top / "result.json"
        done = subprocess.run(
            [ROOT / "grader" / "grade", *TESTS, "--submission", self.top,
             "--world", "sim", "--json", path, *args], text=True,
            env={**os.environ, "CONCLAVE_REUSE": "1",
                 "CONCLAVE_MEMORY_CHECKS": "1"},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout, {
            one["name"] for lab in json.loads(path.read_text())["labs"]
            for one in lab["tests"] if one["reused"]}

    def test_only_an_edited_lab_runs_again_and_its_warnings_stay(self):
        self.assertEqual(self.grade()[1], set())
        report, reused = self.grade()
        self.assertEqual(reused, set(TESTS))
        self.assertIn("Reused 3 passing results", report)
        self.assertNotIn("leak", report)

        source = self.top / "2-election" / "election.c"
        head, name, rest = source.read_text().partition(
            "election_start(void)\n")
        source.write_text(head + name + rest.replace("{", LEAK, 1))
        for wanted in {"rpc/echo"}, set(TESTS):
            report, reused = self.grade()
            self.assertEqual(reused, wanted)
            if "AddressSanitizer" not in report:  # It is optional.
                self.assertRegex(report, r"(?s)leak.*election\.c:\d+")
        self.assertEqual(self.grade("--no-reuse")[1], set())
