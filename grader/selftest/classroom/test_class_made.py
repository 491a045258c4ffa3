"""Proves that the made-up class, as each platform hands it out, arrives whole:
with its people, and with a sentence for whoever cannot be graded."""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from paths import ROOT, SELFTEST

SLOW = 11
REFUSED = ["dora", "egon", "farida", "jan", "ulf", "vera"]


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Made(unittest.TestCase):
    def look(self, *words):
        with tempfile.TemporaryDirectory(prefix="cv-test-") as name:
            folder = pathlib.Path(name)
            people = folder / "people.csv"
            subprocess.run([sys.executable, "-B", SELFTEST / "make_class.py",
                            str(folder / "class"), "--people", str(people),
                            *words], check=True, stdout=subprocess.DEVNULL)
            done = subprocess.run(
                [sys.executable, "-B", str(ROOT / "grader/grade-class"),
                 str(folder / "class"), "--look", "--lab", "rpc", "--roster",
                 str(people)], stdout=subprocess.PIPE, check=False,
                stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, 1, done.stdout.decode())
        return done.stdout.decode()

    def test_every_platform_hands_out_the_same_class(self):
        for words in ((), ("--platform", "moodle"), ("--platform", "canvas")):
            with self.subTest(words):
                text = self.look(*words)
                names = text.rpartition("cannot be graded: ")[2].split(", ")
                self.assertEqual([re.sub(r"-?\d*\s*$", "", name)
                                  for name in names], REFUSED, text)
                self.assertIn("and they differ", text)
                self.assertRegex(text, "no submission from .*Nobody, Nora")
                self.assertNotIn("not listed in people.csv", text)
