"""The commands `time` and `unsafe` of grader/selftest/steps, on a sample."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from full_run import IS_FULL
from paths import ROOT

SLOW = 6


def steps(*args, course=""):
    done = subprocess.run([ROOT / "grader/selftest/steps", *args], text=True,
                          env={**os.environ, "CONCLAVE_COURSE": str(course)},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


class Time(unittest.TestCase):
    def test_an_unwritten_step_soon_gets_its_verdict(self):
        every = [[path.parent.name] for path in ROOT.glob("labs/*/tasks.ini")]
        for args in every if IS_FULL else [["persistence", "13d"]]:
            with self.subTest(args):
                status, output = steps("time", *args)
                self.assertEqual(status, 0, output)
                self.assertIn("fails before its code is written", output)


class Unsafe(unittest.TestCase):
    def test_a_bug_escapes_only_if_the_course_leaves_out_its_tests(self):
        with tempfile.TemporaryDirectory() as work:
            course = pathlib.Path(work, "course.ini")
            course.write_text("[lab election]\nparts = A\n")
            status, output = steps(
                "unsafe", "election", "--secrets=2", "--only=votes-twice,"
                "half-is-majority,stale-vote-without-retries", course=course)
        self.assertEqual(status, 1, output)
        for text in ("votes-twice: loses the share in election/one_vote_a",
                     "stale-vote-without-retries does not apply",
                     "1 of 2 unsafe bugs lose the share for safety with 2 of"):
            self.assertIn(text, output)
        self.assertEqual(re.findall(r"ERROR: ([^;\n]*)", output),
                         ["half-is-majority: keeps the share with secret 1"])
