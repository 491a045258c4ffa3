"""A file that a colleague cannot use is named, with its owner and a remedy."""

import os
import pathlib
import re
import unittest
from unittest import mock

from intake_class import SCORES
from paths import ROOT
from staff_server import (ASSISTANT, CLOSED, EVERYONE, INSTRUCTOR, LABS,
                          PRIVATE, STAFF, Server, make_directory)

SLOW = 4


class Source(unittest.TestCase):
    def test_no_check_of_results_hides_a_permission_error(self):
        for path in (ROOT / "grader/classroom").rglob("*.py"):
            self.assertEqual(re.findall(  # A member is in a zip file.
                r".*(?<!member)\.(?:exists|is_dir|is_file)\(\)",
                path.read_text()), [], f"{path} must use basics.on_disk")


class Unreadable(Server):
    def assert_unreadable(self, output, name):
        self.assertRegex(output, f"{name} is unreadable: .* belongs to user "
                         f"{INSTRUCTOR}; ask user {INSTRUCTOR} to name you")
        self.assertNotRegex(output, "no longer exists|not exist|--withdraw")

    def test_a_colleagues_input_file_still_counts(self):
        make_directory("home", 0o700)
        path = self.write("home/o.json", [
            {"student": "101", "total": 3, "reason": "Regrade"}])
        os.chown(path, INSTRUCTOR, EVERYONE)
        self.grade(INSTRUCTOR)
        self.run_as(INSTRUCTOR, f"--report rpc/results --overrides {path}")
        for directory_mode, mode in (0o700, 0o644), (0o755, 0o600):
            os.chmod("home", directory_mode)
            path.chmod(mode)
            for command in "--report", "--inputs":
                self.assert_unreadable(
                    self.run_as(ASSISTANT, f"{command} rpc/results"), "o.json")
            self.assertEqual(self.table("rpc/results/marks.csv", "id")
                             ["101"]["final"], "3")
        self.assert_unreadable(self.run_as(
            ASSISTANT, f"--report rpc/results --overrides {path}", 0, [2]),
            "o.json")
        path.chmod(0)
        self.assertIn(f"chmod u+rX {path.resolve()}",
                      self.run_as(INSTRUCTOR, "--report rpc/results"))

    def test_a_stale_copy_is_accepted_only_after_a_review(self):
        path = pathlib.Path(f"{ASSISTANT}/course.ini")
        path.write_text(path.read_text().replace(
            "[late]", "require_accept = on\n[late]"))
        for lab in LABS:
            self.grade(ASSISTANT, lab)
        os.chown("rpc-times.csv", INSTRUCTOR, EVERYONE)
        os.chmod("rpc-times.csv", 0o600)
        for lab in "rpc", "rpc", "election":  # Its times decide slip days.
            edited = os.path.getmtime("rpc-times.csv") + 1
            os.utime("rpc-times.csv", (edited, edited))
            line = f"--report {lab}/results --accept"
            output = self.run_as(ASSISTANT, line)
            self.assert_unreadable(output, "warning: .*rpc-times.csv")
            self.assertNotIn("Accepted", output)
            code = output.partition("--reviewed ")[2][:6]
            self.assertIn("Accepted",
                          self.run_as(ASSISTANT, f"{line} --reviewed {code}"))

    def test_results_that_are_read_only(self):
        self.grade(INSTRUCTOR)
        for path in pathlib.Path("rpc").rglob("*"):
            path.chmod(path.stat().st_mode & ~0o020)
        self.assertRegex(
            self.run_as(ASSISTANT, "--report rpc/results", statuses=[2]),
            f"is read-only: it belongs to user {INSTRUCTOR}; ask")

    def test_an_export_leaves_out_no_unreadable_directory(self):
        self.grade(INSTRUCTOR)
        next(pathlib.Path("rpc").glob("**/labs/1-rpc")).chmod(0o700)
        self.assert_unreadable(self.run_as(
            ASSISTANT, "rpc/results --export moss --out rpc/e", statuses=[2]),
            "1-rpc")

    def test_results_and_the_course_file(self):
        self.grade(INSTRUCTOR)
        self.write("rpc/results/overrides.json", [])
        for name in ("rpc/results/inputs.json", "rpc/results/marks.csv",
                     "rpc/results/overrides.json",
                     f"{ASSISTANT}/course.ini"):
            os.chown(name, INSTRUCTOR, STAFF)
            os.chmod(name, 0o600)
            self.assert_unreadable(
                self.run_as(ASSISTANT, "--report rpc/results", 0, [2]), name)
            os.chmod(name, 0o660)

    def test_files_that_were_given_for_a_student(self):
        self.grade(INSTRUCTOR)
        make_directory("rpc/results/given", 0o700)
        self.assert_unreadable(self.run_as(
            ASSISTANT, "rpc.zip --lab rpc", statuses=[2]), "given")

    def test_another_lab(self):
        self.start(CLOSED, PRIVATE)
        for lab in LABS:
            self.grade(INSTRUCTOR, lab)
        os.chmod("election/results", 0o700)
        self.assert_unreadable(self.run_as(ASSISTANT, "--report rpc/results"),
                               "election/results/marks.csv")

    def test_an_earlier_lab_does_not_return_its_free_days(self):
        self.grade(INSTRUCTOR)
        os.chmod("rpc/results", 0o700)
        with mock.patch.multiple(  # as in Python 3.14
                pathlib.Path, exists=lambda path: os.path.exists(path),
                is_dir=lambda path: os.path.isdir(path),
                is_file=lambda path: os.path.isfile(path)):
            for line in "election.zip --lab election", "--term --out t.csv":
                self.assert_unreadable(
                    self.run_as(ASSISTANT, line, 0, [2]), "rpc/results/.*")

    def test_a_clones_history(self):
        self.code("class/ds-rpc-ann/1-rpc/a.c", 5)
        self.write("class/scores.csv", SCORES + "ann,Ann,Alder,,,,,,,,,,\n")
        os.mkdir("class/ds-rpc-ann/.git")
        make_directory("class/ds-rpc-ann/.git/objects", 0o700)
        self.assert_unreadable(
            self.run_as(ASSISTANT, "class --look --lab rpc"), "objects")

    def test_a_submission(self):
        for name in "ann/1-rpc/a.c", "bob/a.c", "cat/a.c":
            self.code(f"class/{name}", 5)
        os.mkdir("class/ann/build", 0o700)  # These are never read.
        self.write("class/cat/.DS_Store", "").chmod(0o600)
        for name in "class/ann/1-rpc", "class/bob/a.c":
            os.chown(name, INSTRUCTOR, EVERYONE)
            os.chmod(name, 0o700)
        output = self.run_as(ASSISTANT, "class --look --lab rpc")
        for name in "ann/1-rpc", "bob/a.c":
            self.assert_unreadable(output, name)
        self.code("class/ann/a.c", 5)
        output = self.run_as(ASSISTANT, "class --lab rpc")
        self.assert_unreadable(output, "warning: .*ann/1-rpc")
        self.assertNotRegex(output, "ann/build|DS_Store")
        marks = self.table("rpc/results/marks.csv", "student")
        self.assertEqual([marks[name]["final"] for name in ("ann", "bob")],
                         ["", ""])
        self.assertNotEqual(marks["cat"]["final"], "")

    def test_a_directory_that_hides_its_files(self):
        self.code("class/rpc-ann/a.c", 5)
        for name in "class/rpc-ann", "class":
            os.chown(name, INSTRUCTOR, EVERYONE)
            os.chmod(name, 0o744)
            self.assert_unreadable(self.run_as(
                ASSISTANT, "class --lab rpc", statuses=[2]), "class.*")
