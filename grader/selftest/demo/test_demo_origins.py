"""The demo runs supplied labs among a student's own, and says so."""

import pathlib
import shutil
import tempfile
import unittest

from conclave.course.discover import load_all
from conclave.demo import origins
from conclave.submissions.submission import BadSubmission, Submission
from paths import ROOT

LABS = {found.lab.name: found.lab for found in load_all(ROOT / "labs")}


class Origins(unittest.TestCase):
    def setUp(self):
        """She has written labs 1 to 3, and was given labs 2, 3 and 4."""
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = pathlib.Path(directory.name)
        for name in "1-rpc", "2-election", "3-replication":
            shutil.copytree(ROOT / "solution" / name,
                            self.root / "labs" / name)
        for name in "2-election", "3-replication", "4-persistence":
            shutil.copytree(ROOT / "solution" / name,
                            self.root / "reference" / name)

    def mix(self, text, lab="persistence"):
        submission = Submission(self.root / "labs", ROOT,
                                list(LABS.values()), [lab])
        requested = origins.parse(self.root, LABS[lab], LABS, text)
        return origins.choose(self.root, LABS[lab], LABS, submission,
                              requested)

    def test_only_named_and_unstarted_labs_are_replaced(self):
        for text, given, hint in (
                ("", ["persistence"], "election,replication"),
                ("lab3", ["replication", "persistence"],
                 "replication,election"),
                ("3-replication, 2",
                 ["election", "replication", "persistence"], "")):
            mix = self.mix(text)
            self.assertEqual(mix.given, given)
            self.assertEqual(mix.notices[-1].partition("REFERENCE=")[2], hint)
            for name in LABS["persistence"].stages:
                self.assertEqual(LABS[name].folder in mix.notices[0],
                                 name not in given)
        self.assertEqual(mix.title, "labs/ (reference: lab 2, 3, 4)")

    def test_a_supplied_lab_is_not_called_unstarted(self):
        self.assertIn("using the supplied solution of 4-persistence",
                      self.mix("").notices)
        (self.root / "solution").symlink_to(ROOT / "solution")
        self.assertIn("not started", self.mix("").notices[1])

    def test_a_solution_that_cannot_run_is_refused(self):
        for text, lab, error in (
                ("rpc", "persistence", "reference/1-rpc holds no solution"),
                ("kv", "persistence", "'kv', which is not a lab of this demo"),
                ("", "kv", "5-kv is still unchanged from the skeleton")):
            with self.assertRaisesRegex(BadSubmission, error):
                self.mix(text, lab)
