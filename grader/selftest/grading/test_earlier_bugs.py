"""A bug in an earlier lab that only a later lab exposes is charged once."""

import dataclasses
import unittest

from conclave.course import discover, results
from conclave.course.discover import Course
from conclave.engine.verdict import charge_earlier_bugs, settle
from paths import ROOT

COURSES = {one.lab.name: one for one in discover.load_all(ROOT / "labs")}


def run(lab, stack, failing=(), **fields):
    """A run in which the tests at the positions `failing` fail."""
    fields = {"status": "failed", "world": "sim", **fields}
    tests = [results.TestResult(f"{lab}/{one.name}", "", one.part, one.kind,
                                stack, one.points, 1, "", status="passed")
             for one in COURSES[lab].tests]
    for at in failing:
        tests[at] = dataclasses.replace(tests[at], **fields)
    return results.Run(stack, tests)


def exposing(lab, failing=(0, 1, 2), **fields):
    """A lab that fails only on the submission's own earlier labs."""
    return results.LabResult(lab, "", {}, [run(lab, "own", failing, **fields),
                                           run(lab, "reference")])


def cheapest(lab):
    return min(one.points for one in COURSES[lab].tests[:3])


class Charge(unittest.TestCase):
    def lost(self, *labs, failing_elsewhere=(), chosen=None):
        """The points that each lab loses."""
        self.probed = []

        def run_own(course):
            name = course.lab.name
            self.probed.append(name)
            return run(name, "own", [0] * (name in failing_elsewhere)).tests

        charge_earlier_bugs(results.Grade(list(labs), 1, ""),
                            chosen or [COURSES[lab.name] for lab in labs],
                            lambda: list(COURSES.values()), run_own)
        for lab in labs:
            settle(lab)
        return [lab.max_score - lab.score for lab in labs]

    def test_every_lab_with_earlier_code_charges_its_cheapest_test(self):
        for name, course in COURSES.items():
            if len(course.lab.stages) < 2:
                continue
            with self.subTest(name):
                lab = exposing(name)
                self.assertEqual(self.lost(lab), [cheapest(name)])
                self.assertLessEqual({*course.lab.stages[:-1]}, {*self.probed})
                (failed,) = [one for one in lab.counted.tests
                             if not one.passed]
                self.assertIn("look for the bug there", failed.hint)

    def test_only_the_first_lab_that_exposes_it_charges(self):
        for first, second in ("persistence", "kv"), ("membership", "sharding"):
            self.assertEqual(self.lost(exposing(first), exposing(second)),
                             [cheapest(first), 0])
            self.assertEqual(
                self.lost(exposing(second), failing_elsewhere=[first]), [0],
                "a lab's score must not depend on which labs are named")

    def test_a_bug_that_its_own_lab_catches_is_not_charged_again(self):
        self.assertEqual(
            self.lost(exposing("kv"), failing_elsewhere=["election"]), [0])

    def test_a_correct_submission_runs_no_other_lab(self):
        self.assertEqual(self.lost(exposing("kv", ())), [0])
        self.assertEqual(self.probed, [])

    def test_only_a_replayable_public_failure_is_charged(self):
        for fields in ({"world": "real"}, {"hidden": True}, {"was_run": False},
                       {"status": "not built"}):
            with self.subTest(fields):
                self.assertEqual(self.lost(exposing("kv", **fields)), [0])

    def test_a_bug_in_the_lab_itself_is_not_taken_for_a_second_one(self):
        for rule, extra in (("", 0), ("durable", 0),
                            ("log-check", cheapest("kv"))):
            lab = exposing("kv", broken=rule)
            lab.runs[0].tests[5].status = "failed"
            lab.runs[1] = run("kv", "reference", [5], broken="durable")
            self.assertEqual(self.lost(lab),
                             [COURSES["kv"].tests[5].points + extra])

    def test_older_kits_and_partial_grades_are_not_charged(self):
        course = COURSES["kv"]
        older = tuple(dataclasses.replace(one, kit="1.2")
                      for one in course.tests)
        for tests in older, course.tests[:3]:
            self.assertEqual(self.lost(
                exposing("kv"), chosen=[Course(course.lab, tests)]), [0])
            self.assertEqual(self.probed, [])
