"""Course files of every kit open, and the key `kit` guards a term's grades.

Each line of stored_courses.jsonl has a kit's number, and generated sections
that this kit accepted.
"""

import collections
import contextlib
import io
import json
import os
import pathlib
import re
import tempfile
import unittest
from unittest import mock

from classroom import cli as grade_class
from conclave import cli as grade
from conclave.course import course_file, discover, kit, official
from packing import __main__ as packing
from packing import course
from paths import ROOT

RECORDS = pathlib.Path(__file__).with_name("stored_courses.jsonl")


class WithCourseFile(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name)
        self.path = self.top / "course.ini"


class Sections(WithCourseFile):
    def graded(self, text):
        """Each lab's tests, with their parts and points."""
        self.path.write_text(text)
        labs = course.graded(ROOT, course_file.read(self.path, ROOT),
                             discover.load_all(ROOT / "labs"), hidden=False)
        return {lab.lab.name: {test.name: (test.part, test.points)
                               for test in lab.tests if test.points}
                for lab in labs}

    def check_points(self, section, tests):
        numbers = {name: int(number) for name, number
                   in re.findall(r"(\w+): (\d+)", section)}
        for name in numbers.keys() & tests.keys():
            self.assertEqual(tests[name][1], numbers[name])
        totals = collections.Counter()
        for name in tests.keys() - numbers.keys():
            totals[tests[name][0]] += tests[name][1]
        for part in numbers.keys() & totals.keys():
            self.assertEqual(totals[part], numbers[part])

    def test_every_stored_section_keeps_its_numbers(self):
        records = RECORDS.read_text().splitlines()
        for number, sections in map(json.loads, records):
            with self.subTest(kit=number):
                labs = self.graded("".join(sections))
                for section in sections:
                    name = re.match(r"\[lab (\w+)", section)[1]
                    self.check_points(section, labs[name])

    def test_a_part_shares_its_points_without_a_named_test(self):
        for points in "A: 50, echo: 7", "echo: 7, A: 50":
            tests = self.graded(f"[lab rpc]\npoints = {points}\n")["rpc"]
            self.assertEqual(tests["echo"], ("A", 7))
            self.check_points(points, tests)

    def test_a_test_that_is_dropped_is_not_taken_for_a_retired_one(self):
        section = "[lab rpc]\ndrop = calls_itself\n"
        self.assertNotIn("calls_itself", self.graded(section)["rpc"])
        with self.assertRaisesRegex(Exception, "calls_itself' matches no"):
            self.graded(section + "points = calls_itself: 3\n")


class KitKey(WithCourseFile):
    def run_command(self, main, *args):
        output = io.StringIO()
        with mock.patch.dict(os.environ, CONCLAVE_COURSE=str(self.path)), \
                contextlib.redirect_stdout(output), \
                contextlib.redirect_stderr(output):
            status = main(list(args))
        return status, " ".join(output.getvalue().split())

    def test_another_kit_refuses_and_names_both_remedies(self):
        self.path.write_text("[course]\nkit = 1.22\n[lab rpc]\n")
        out = str(self.top / "out")
        for main, *args in (
                (grade.main, "rpc/echo", "--solution"),
                (grade_class.main, str(ROOT / "solution"), "--lab", "rpc",
                 "--out", out),
                (packing.main, "handout", "--out", out)):
            with self.subTest(args):
                status, output = self.run_command(main, *args)
                self.assertNotEqual(status, 0)
                self.assertIn("use a checkout of kit 1.22", output)
                self.assertIn(f"set kit = {kit.number(ROOT)}", output)
                self.assertFalse(os.path.exists(out))

    def test_an_update_keeps_the_official_seeds(self):
        """The number is what kit 1.22 derived from this secret."""
        for number in "1.22", kit.number(ROOT), "2.0":
            seeds = official.SecretSeeds(b"s" * 32, number)
            self.assertEqual(seeds.first("rpc/echo"), 41407772074495)
