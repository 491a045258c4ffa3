"""An elective is graded when it is named, and told of when it is not."""

from __future__ import annotations

import io
import subprocess
import sys
import unittest
from unittest import mock

from paths import ROOT


from conclave import cli
from conclave.command import names
from conclave.course import discover
from conclave.reports.report import Report

COURSES = discover.load_all(ROOT / "labs")
ELECTIVES = [one.lab for one in COURSES if one.lab.elective]


def listed(*words: str) -> str:
    """What grader/grade --list prints."""
    return subprocess.run(
        [sys.executable, "-B", str(ROOT / "grader" / "grade"), *words,
         "--list"], stdout=subprocess.PIPE, check=True).stdout.decode()


@unittest.skipUnless(ELECTIVES, "this copy has no elective")
class Electives(unittest.TestCase):

    def test_the_course_is_worth_five_hundred_without_them(self):
        points = sum(test.points for one in COURSES if not one.lab.elective
                     for test in one.tests)
        self.assertEqual(points, 500)

    def test_the_list_has_the_tests_of_all_labs(self):
        said = listed()
        for lab in ELECTIVES:
            self.assertIn(f"\n{lab.title}: ", said)
        for course in COURSES:
            self.assertIn(f" {course.lab.name}/", said)

    def test_named_they_are_there(self):
        lab = ELECTIVES[0]
        said = listed(lab.name, "rpc")
        self.assertIn(f"  {lab.name}/", said)
        self.assertIn("  rpc/", said)
        self.assertNotIn("  kv/", said)

    def test_only_a_grade_of_the_whole_course_says_that_they_are_left_out(self):
        def notes(*names):
            report = Report(io.StringIO())
            with mock.patch.object(cli, "_grade_until_done", return_value=0):
                self.assertEqual(cli.main([*names, "--solution"], report), 0)
            return " ".join(report.notes)

        command = "grader/grade " + " ".join(lab.name for lab in ELECTIVES)
        self.assertIn(command, notes())
        self.assertNotIn(command, notes(ELECTIVES[0].name, "rpc"))

    def test_a_pattern_with_the_name_is_enough(self):
        lab = ELECTIVES[0]
        said = listed("--only", f"{lab.name}/A")
        self.assertIn(f"  {lab.name}/", said)
        self.assertNotIn("  rpc/", said)

    def test_a_pattern_without_it_is_not(self):
        lab = ELECTIVES[0]
        test = next(one.tests[0] for one in COURSES if one.lab is lab)
        chosen, named = names.choose(COURSES, [], [test.name])
        self.assertEqual(named, [])
        self.assertNotIn(lab, [one.lab for one in chosen])

    def test_a_replay_names_its_lab(self):
        lab = ELECTIVES[0]
        test = next(one.tests[0] for one in COURSES if one.lab is lab)
        chosen, _, _ = names.replayed(COURSES, [], f"{lab.name}/{test.name}:1")
        self.assertEqual(chosen.lab, lab)
