"""The scoring rule, and its properties on seeded random results."""

import dataclasses
import json
import pathlib
import random
import tempfile
import unittest
from unittest import mock

from adapters import common, shown
from classroom.common.trouble import Trouble
from classroom.grading import retries
from classroom.grading.cache import Options
from classroom.marks import overrides
from classroom.results import lost, store
from conclave.common.failure import own_stages
from conclave.course import causes, results, scoring
from conclave.engine import workers
from conclave.reports import summary
from made_results import made_result

SLOW = 3
CASES = 200
VERDICTS = ("passed", "held", "failed")  # from best to worst
OWN, REFERENCE = scoring.OWN, scoring.ON_REFERENCE


def result(name, points, verdict="passed", stack=OWN, **more):
    return made_result(
        f"lab/{name}", "A claim", "A", "peer", stack, points, 1, "",
        status="failed" if verdict == "held" else verdict,
        held=verdict == "held", **more)


def lab_of(tests):
    return results.LabResult("lab", "Lab", {"A": "all"}, [
        results.Run(stack, [one for one in tests if one.stack == stack])
        for stack in dict.fromkeys(one.stack for one in tests)])


def points(*tests):
    return [one["score"] for one in lab_of(tests).as_json()["tests"]]


def grade_of(tests):
    return json.loads(
        json.dumps(results.Grade([lab_of(tests)], 1, "").as_json()))


def random_labs():
    """Seeded lists of results, with one stack or two, and many ties."""
    for seed in range(CASES):
        rng = random.Random(seed)
        tests = [(number, rng.randint(1, 4), rng.random() < 0.2)
                 for number in range(rng.randint(1, 6))]
        proofs = " ".join(f"lab/{number}" for number, _, _ in tests[-2:])
        waiting = range(rng.randint(0, 2) if seed % 2 else 6, 6)
        yield rng, [
            result(number, worth, rng.choice((*VERDICTS, "passed", "crashed")),
                   stack, own=is_own and rng.random() < 0.7,
                   pays_for="lab/2", new_work=proofs * (number in waiting))
            for stack in (OWN, REFERENCE)[:rng.randint(1, 2)]
            for number, worth, is_own in tests]


def graded(result):
    row = store.Graded.of("ada", pathlib.Path(), {})
    return dataclasses.replace(row, result=result)


class Rule(unittest.TestCase):
    def test_the_example_of_the_student_guide(self):
        self.assertEqual(
            points(result("a", 4, "failed"), result("b", 2, "held"),
                   result("c", 3, "held"), result("d", 6, "held")),
            [0, 2, 3, 0])

    def test_a_failure_worth_as_much_pays_for_the_held_tests(self):
        self.assertEqual(
            points(result("a", 3, "failed"), result("b", 3, "held")), [0, 3])
        self.assertEqual(points(result("a", 3), result("b", 1, "held")),
                         [3, 0])

    def test_a_grader_error_neither_costs_points_nor_pays(self):
        lab = lab_of([result("a", 5, "grader_error"), result("b", 2, "held"),
                      result("c", 1)])
        self.assertEqual((lab.score, lab.max_score), (1, 3))

    def test_a_bug_in_an_earlier_lab_costs_nothing_and_gets_advice(self):
        grade = grade_of(
            [result("a", 2, "failed"),
             result("a", 2, stack=REFERENCE)])
        self.assertEqual(grade["labs"][0]["stacks"], {OWN: 0, REFERENCE: 2})
        self.assertEqual(grade["score"], 2)
        self.assertIn("lab/a passes with the reference solution's code",
                      " ".join(common.notes(shown.look(grade))))

    def test_a_required_change_to_an_earlier_lab_counts_on_both_stacks(self):
        lab = lab_of([result("a", 2, "crashed"), result("b", 3, "failed"),
                      result("a", 2, stack=REFERENCE, own=True),
                      result("b", 3, stack=REFERENCE)])
        lab = dataclasses.replace(lab, runs=results.award(lab.runs))
        self.assertEqual((lab.counted.stack, lab.score), (REFERENCE, 3))
        self.assertEqual([(one.stack, one.status)
                          for one in lab.counted.tests],
                         [(OWN, "crashed"), (REFERENCE, "passed")])

    def test_only_a_test_that_enters_own_stages_checks_the_own_labs(self):
        def run(trial):
            with own_stages():
                return result("a", 1)

        trial = mock.Mock(**{"spec.own_labs": False, "spec.lacks_own_run": ""})
        with mock.patch.object(workers, "_run", run):
            self.assertTrue(workers.run(trial).own)
        with mock.patch.object(workers, "_run", lambda _: result("a", 1)):
            self.assertFalse(workers.run(trial).own)


class NewWork(unittest.TestCase):
    def step(self, first, second):
        return [result(name, worth, verdict, pays_for="lab/2",
                       new_work="lab/a lab/b")
                for name, worth, verdict in (("a", 1, first), ("b", 2, second),
                                             ("c", 4, "passed"))]

    def test_a_step_pays_unless_all_of_its_new_tests_fail(self):
        for verdict, expected in (("failed", 0), ("crashed", 0), ("held", 4),
                                  ("passed", 4), ("grader_error", 4)):
            self.assertEqual(points(*self.step(verdict, "failed"))[2],
                             expected, verdict)
        self.assertEqual(points(*self.step("failed", "failed")[1:]), [0, 4])

    def test_every_report_says_why_a_step_did_not_pay(self):
        lab = lab_of(self.step("failed", "failed"))
        lab = dataclasses.replace(lab, runs=results.award(lab.runs))
        grade = results.Grade([lab], 1, "")
        view = shown.look(grade.as_json())
        reason = ("The passed tests of lab/2 give their 4 points only after "
                  "your code passes lab/a or lab/b")
        for report in (" ".join(summary.remarks(grade)), common.opening(view),
                       lost.text(graded(grade.as_json()))):
            self.assertIn(reason, report)
        passed = common.tests_of(view)[2]
        self.assertFalse(common.is_good(passed))
        self.assertIn("passes lab/a or lab/b", common.output(passed))

    def test_every_lost_point_has_one_cause(self):
        for _, tests in random_labs():
            grade = grade_of(tests)
            self.assertEqual(sum(cause.points for cause in causes.of(grade)),
                             grade["max_score"] - grade["score"])


class Properties(unittest.TestCase):
    def test_a_worse_result_never_raises_the_score(self):
        for _, tests in random_labs():
            before = lab_of(tests).score
            for at, one in enumerate(tests):
                for verdict in VERDICTS[
                        1 + one.held:] if one.passed or one.held else ():
                    worse = one.with_verdict(status="failed",
                                             held=verdict == "held")
                    self.assertLessEqual(
                        lab_of([*tests[:at], worse, *tests[at + 1:]]).score,
                        before, (tests, at, verdict))

    def test_the_order_does_not_matter(self):
        for rng, tests in random_labs():
            outcomes = [scoring.outcome_of(one.as_json()) for one in tests]
            self.assertEqual(
                scoring.score(rng.sample(outcomes, len(outcomes))),
                scoring.score(outcomes))

    def test_only_a_run_without_any_failure_has_full_points(self):
        for _, tests in random_labs():
            lab = lab_of(tests).as_json()
            self.assertEqual(lab["score"] == lab["max_score"], all(
                one["status"] == "passed" for one in lab["tests"]))

    def test_the_report_and_the_json_agree_and_keep_every_verdict(self):
        for _, tests in random_labs():
            raw = {(one.name, one.stack): one.status for one in tests}
            lab = lab_of(tests)
            written = lab.as_json()
            for _ in range(2):
                lab = dataclasses.replace(lab, runs=results.award(lab.runs))
                self.assertEqual(lab.as_json(), written)
                self.assertEqual({run.stack: run.score for run in lab.runs},
                                 written["stacks"])
            self.assertEqual(written["score"],
                             sum(one["score"] for one in written["tests"]))
            self.assertEqual(raw, {
                (one["name"], one["stack"]): one["status"]
                for one in written["tests"] + written["other_tests"]})

    def test_an_automatic_retry_gives_the_grade_without_the_error(self):
        for rng, tests in random_labs():
            broken = rng.choice(tests)
            first = grade_of([
                one.with_verdict(status="grader_error", held=False)
                if one is broken else one for one in tests])
            after = retries.settle(first, lambda labs, names: grade_of(
                [one for one in tests if one.name in names]))
            self.assertEqual(_scores(after), _scores(grade_of(tests)))

    def test_a_new_worth_gives_the_grade_with_those_points(self):
        for rng, tests in random_labs():
            name, worth = rng.choice(tests).name, rng.randint(1, 9)
            entry = overrides.Override("*",
                                       "test",
                                       name,
                                       overrides.Score(),
                                       None,
                                       "why",
                                       "",
                                       worth,
                                       tests=(name, ))
            (after, ) = overrides.priced(
                [graded(grade_of(tests))],
                [entry])
            self.assertEqual(_scores(after.result), _scores(grade_of([
                dataclasses.replace(one, max_score=worth) if one.name == name
                else one for one in tests])))


def _scores(grade):
    return (grade["score"], grade["max_score"],
            {one["name"]: one["score"] for one in grade["labs"][0]["tests"]})


class Rerun(unittest.TestCase):
    def rerun(self, grade, name, grader):
        """The result after --rerun; `grader` maps options to results."""
        with tempfile.TemporaryDirectory() as top:
            folder = pathlib.Path(top, store.STUDENTS, "ada")
            folder.mkdir(parents=True)
            store.write_json(folder / store.RESULT, grade)
            store.write_json(folder / store.META, {"student": "ada"})
            with mock.patch.object(retries, "for_student"), mock.patch.object(
                    retries, "_grade",
                    lambda _, options, __: grade_of(grader(options))):
                retries.rerun(pathlib.Path(top), Options(), "ada", name,
                              folder)
            return store.read_json(folder / store.RESULT)

    def test_an_identical_rerun_changes_nothing(self):
        for rng, tests in random_labs():
            grade = grade_of(tests)
            after = self.rerun(grade, rng.choice(tests).name, lambda options: [
                one for one in tests if one.name in options.only])
            self.assertEqual(_scores(after), _scores(grade))

    def test_a_skipped_test_is_rerun_with_its_prerequisite(self):
        skipped = [result(name, 2, "failed", needs="lab/a")
                   for name in "bc"]
        grade = grade_of([result("a", 1, "failed"), *skipped,
                          result("d", 8, "failed")])
        for name in "lab/a", "lab/c":
            after = self.rerun(
                grade, name, lambda options: [
                    result(one[-1], 1 if one == "lab/a" else 2)
                    for one in options.only
                ])
            self.assertEqual(after["score"], 5)

    def test_an_official_result_of_another_kit_is_not_rerun(self):
        tests = [result("a", 4, "failed")]
        grade = {**grade_of(tests), "kit": "1.3+0123456789", "official": True}
        with self.assertRaisesRegex(Trouble, "in a checkout of that kit"):
            self.rerun(grade, "lab/a", lambda _: tests)
