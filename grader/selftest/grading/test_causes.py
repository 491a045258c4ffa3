"""Every lost point has exactly one stated cause, in every form of a grade,
and every platform displays the grade's score."""

import base64
import json
import random
import re
import unittest

from adapters import (autolab, classroom50, common, github, gradescope,
                      markdown, prairielearn, shown, text)
from classroom.results import for_student
from conclave.common.failure import Failure
from conclave.course import causes, results, scoring
from conclave.course.verdicts import Check, Verdict
from conclave.reports import index_page
from made_results import made_result

CASES = 80
STACKS = scoring.OWN, scoring.ON_REFERENCE


def random_result(rng, lab, number, points, stack, is_hidden):
    earlier = f"{lab}/t{rng.randrange(number + 1)}"
    rule = rng.choice(("vote-once", "durable"))
    violation = {"status": "failed", "broken": rule, "expected": rule}
    own = f"check {'abcd'[number % 4]}"
    other = rng.choice(("crashed", "not_built", "not_run", "grader_error"))
    verdict = rng.choice([
        {"status": "passed"}, {"status": "passed"}, violation,
        {**violation, "held": True}, {**violation, "held": True},
        {**violation, "check": Check("failed", "", own, "seen")},
        {"status": "failed", "expected": own, "own": rng.random() < 0.3},
        {"status": "failed", "expected": own, "symptom_of": earlier},
        {"status": "failed", "expected": own, "needs": earlier,
         "was_run": False},
        {"status": "failed", "expected": own, "earned": points - 1},
        {"status": other, "expected": "it runs"}])
    return made_result(
        f"{lab}/t{number}", "A claim", "A", "peer", stack, points, 1, "",
        hidden=is_hidden, observed="seen", **verdict)


def random_grades():
    for seed in range(CASES):
        rng, labs = random.Random(seed), []
        for lab in ("rpc", "kv")[:rng.randint(1, 2)]:
            unit = rng.choice((1, 1, 2))
            tests = [(number, unit * rng.randint(1, 5), rng.random() < 0.15)
                     for number in range(rng.randint(1, 9))]
            labs.append(results.LabResult(lab, lab, {}, [
                results.Run(stack, [
                    random_result(rng, lab, number, points, stack, is_hidden)
                    for number, points, is_hidden in tests])
                for stack in STACKS[:rng.randint(1, 2)]]))
        yield rng, json.loads(json.dumps(results.Grade(labs, 1, "").as_json()))


def stated(report):
    """The points of each cause in a text."""
    return [-float(one)
            for one in re.findall(r"(?m)^ *([-+][\d.]+)  \S", report)]


class Verdicts(unittest.TestCase):
    def test_a_verdict_is_frozen_and_survives_json(self):
        rng = random.Random(1)
        for _ in range(CASES):
            result = random_result(rng, "rpc", 1, 2, scoring.OWN, False)
            data = json.loads(json.dumps(result.as_data()))
            again = results.TestResult.from_data(data)
            self.assertEqual(again.verdict, result.verdict)
            self.assertEqual(again.as_json(), result.as_json())
        for holder, name in ((result, "status"), (result, "hint"),
                             (result, "seed"), (result.verdict, "status"),
                             (result.evidence, "hint")):
            with self.assertRaises(AttributeError):
                setattr(holder, name, "passed")


class Causes(unittest.TestCase):
    def test_every_lost_point_belongs_to_exactly_one_cause(self):
        for _, grade in random_grades():
            for view in shown.look(grade), shown.look(grade, shown.STAFF):
                found = common.lost_points(view)
                lost = [(test["name"], common.max_score(test) - test["score"])
                        for test in common.tests_of(view)]
                self.assertCountEqual(
                    [one for cause in found for one in cause.tests],
                    [(name, points) for name, points in lost if points])
                points = [cause.points for cause in found]
                self.assertEqual(points, sorted(points, reverse=True))
                score, most = common.total(view)
                self.assertEqual(sum(points), most - score)
                for report in (text.render(view),
                               gradescope.results(view)["output"]):
                    self.assertEqual(stated(report), points)

    def test_the_stated_cause_is_the_leading_failure(self):
        for _, grade in random_grades():
            view = shown.look(grade, shown.STAFF)
            tests = {test["name"]: test for test in common.tests_of(view)}
            for cause in common.lost_points(view):
                for test in (tests[name] for name, _ in cause.tests):
                    if test["status"] == "failed" and \
                            not (test["needs"] or test["symptom_of"]):
                        self.assertEqual(dict(cause.details)["expected"],
                                         causes.leading(test)["expected"])

    def test_a_helper_does_not_merge_different_expectations(self):
        def says(command, wanted):
            return Failure(f"{command} returns {wanted}", "nil")

        reads = [says(f"GET {key}", 1) for key in "xy"]
        append = says("APPEND x", 2)
        tests = [made_result(
            f"a/t{number}", "", "A", "peer", "own", 1, 1, "", status="failed",
            expected=failure.expected, checked_at=failure.checked_at)
            for number, failure in enumerate([*reads, append])]
        lab = results.LabResult("a", "A", {}, [results.Run("own", tests)])
        self.assertEqual(
            [(cause.claim, len(cause.tests))
             for cause in causes.of({"labs": [lab.as_json()]})],
            [("GET x returns 1", 2), ("APPEND x returns 2", 1)])

    def test_a_test_counts_under_its_leading_failure(self):
        own = Check("failed", "", "entry 2 is not applied", "it is")
        later = Verdict("failed", "", own.expected, own.observed)
        tests = [made_result(f"a/{name}", "", "A", "peer", "own", 1, 1, "",
                             status="failed", broken="durable", **more)
                 for name, more in (
                     ("first", {}),
                     ("unsafe", {"check": own, "violated": "durable"}),
                     ("later", {"check": own, "headline": later}))]
        lab = results.LabResult("a", "A", {}, [results.Run("own", tests)])
        stored = lab.as_json()
        for _ in "this kit", "kit 1.23":
            self.assertEqual(
                [[name for name, _ in cause.tests]
                 for cause in causes.of({"labs": [stored]})],
                [["a/first", "a/unsafe"], ["a/later"]])
            for test in stored["tests"]:
                test.pop("leading", None)

    def test_no_cause_quotes_a_node_that_ran_on_the_reference(self):
        for _, grade in random_grades():
            for lab in grade["labs"]:
                for test in (*lab["tests"], *lab["other_tests"]):
                    if test["stack"] != scoring.OWN and test["check"]:
                        test["check"]["observed"] = "the solution"
            self.assertNotIn('"the solution',
                             json.dumps(shown.look(grade).result))

    def test_a_skipped_test_shares_the_cause_of_its_prerequisite(self):
        failed = {"name": "a/b", "title": "B", "status": "failed", "score": 0,
                  "max_score": 2, "expected": "yes", "observed": "no"}
        for skipped in ({"needs": "a/b"},  # Kit 1.4 wrote only the sentence.
                        {"observed": "not run: it needs a/b, which failed"}):
            test = {**failed, "name": "a/c", "expected": "", **skipped}
            (cause,) = causes.of(
                {"labs": [{"title": "A", "tests": [test, failed]}]})
            self.assertEqual((cause.points, dict(cause.details)["actual"]),
                             (4, "no"))

    def test_tests_that_kept_their_points_are_one_line(self):
        count = 0
        for _, grade in random_grades():
            view = shown.look(grade, shown.STAFF)
            labs = [{**lab, "other_tests": []} for lab in grade["labs"]]
            page = index_page.index({**grade, "labs": labs}, "", ())
            reports = text.render(view), markdown.render(view), page
            for test in common.tests_of(view):
                if test["held"] and test["score"]:
                    count += 1
                    for report in reports:
                        (line,) = [one for one in report.splitlines()
                                   if test["name"] in one]
                        self.assertIn(causes.KEPT_BECAUSE, line)
        self.assertGreater(count, CASES // 3)

    def test_the_causes_add_up_after_the_instructors_decisions(self):
        for rng, grade in random_grades():
            tests = {}
            for lab in grade["labs"]:
                for test in lab["tests"]:
                    most = rng.choice((test["max_score"], 2.5))
                    if rng.random() < 0.3:
                        tests[test["name"]] = (rng.uniform(0, 1) * most, most)
            score, most = round(rng.uniform(0, 90), 2), 90
            total = f"{score:g} of {most} points"
            view = shown.look(for_student.adjusted(grade, for_student.Final(
                total, score, most, rng.choice((0, 3.5)), ["a reason"],
                {lab["name"]: (1, 2) for lab in grade["labs"]}, tests)))
            report = text.render(view)
            self.assertEqual(report.splitlines()[0], f"Total: {total}")
            self.assertAlmostEqual(sum(stated(report)), most - score)
            self.assertIn(f"<h1>Conclave: {total}<",
                          index_page.index(view.result, "", ()))
            self.assertEqual(view.result["score"], score)


class Platforms(unittest.TestCase):
    """Each function computes the numbers that a platform displays."""

    def github(self, view):
        """autograding-grading-reporter: getTestScore, and NotifyClassroom."""
        data = github.render(view).partition("=")[2]
        found = json.loads(base64.b64decode(data))
        passed = [test["status"] == "pass" for test in found["tests"]]
        return [sum(passed) / max(len(passed), 1) * found["max_score"],
                sum(test["score"] for test in found["tests"])]

    def gradescope(self, view):
        """Its specification: the top-level score overrides the tests' sum."""
        found = json.loads(gradescope.render(view))
        return [found["score"], sum(test["score"] for test in found["tests"])]

    def prairielearn(self, view):
        """Its results element shows a percentage, and the tests' sum."""
        found = json.loads(prairielearn.render(view))
        tests = found.get("tests", ())
        most = sum(test["max_points"] for test in tests)
        return [found.get("score", 0) * most,
                sum(test["points"] for test in tests)]

    def autolab(self, view):
        """parseAutoresult: the last line, after bare keys are quoted."""
        line = autolab.render(view).splitlines()[-1]
        found = json.loads(re.sub(r"([a-zA-Z0-9]+):", r'"\1":', line))
        return [sum(found["scores"].values()), found["scoreboard"][-1]]

    def classroom50(self, view):
        found = json.loads(classroom50.render(view))
        return [found["score"], sum(test["score"] for test in found["tests"])]

    def test_every_platform_displays_the_score(self):
        for _, grade in random_grades():
            view = shown.look(grade)
            for platform in (self.github, self.gradescope, self.prairielearn,
                             self.autolab, self.classroom50):
                for number in platform(view):
                    self.assertAlmostEqual(number, grade["score"],
                                           msg=platform.__name__)

    def test_github_refuses_more_points_than_it_can_show(self):
        test = {"name": "a/b", "title": "B", "status": "passed", "seconds": 0}
        view = shown.look({"labs": [{"name": "a", "tests": [
            {**test, "score": points, "max_score": points}
            for points in (1, 5000)]}]})
        with self.assertRaisesRegex(common.BadResult, "5001 points are too"):
            github.render(view)
