"""The tests of labs 2 to 5 declare which rules they are about."""

import dataclasses
import re
import unittest

from conclave import Failure, test as scenario
from conclave.course import discover, safety, tasks
from conclave.engine import trial, verdict
from made_results import changed
from paths import ROOT


class Declarations(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.courses = discover.load_all(ROOT / "labs", ["kv"])

    def test_each_safety_rule_has_a_scripted_test_in_a_step_with_code(self):
        declared = set()
        for course in self.courses:
            for test in course.lab.with_checks(course.tests):
                step = tasks.step_of(ROOT / "labs" / course.lab.folder, test)
                if step.code and not (step.optional or test._is_generated):
                    declared.update(test.about, test.explains)
        rules = {rule for course in self.courses
                 for rule in safety.rules_of(course.lab)}
        self.assertGreater(len(rules), 20)
        self.assertEqual(rules - declared, set())

    def test_each_declared_rule_exists(self):
        source = (ROOT / "grader/rules/rule.c").read_text()
        known = set(re.findall(r'(?m)^    \{(?:SAFETY\()?"([\w-]+)"', source))
        for course in self.courses:
            known.update(rule.name for rule in course.lab.rules)
            for test in course.lab.with_checks(course.tests):
                self.assertLessEqual({*test.about, *test.explains}, known,
                                     test.name)


@scenario("A claim", points=1, explains="vote-once")
async def declares(c):
    """It is never run."""


class Scoring(unittest.TestCase):
    def judged(self, spec):
        made = trial.Trial(spec, "election/declares", "own", ROOT, ROOT, 1, "",
                           raft=True, sanitized=False, trace=False)
        self.assertFalse(made.ends_with("vote-once"))
        result = verdict.judged(
            spec, trial.blank(made),
            Failure("", "", rule="A rule", broken="vote-once"))
        return verdict.closed(spec, result, None)

    def test_explains_changes_the_report_but_not_the_result(self):
        declared = self.judged(declares.conclave_test)
        plain = self.judged(
            dataclasses.replace(declares.conclave_test, explains=()))
        self.assertEqual(changed(declared, rules=()).as_json(),
                         plain.as_json())
        self.assertTrue(declared.held)
        self.assertTrue(plain.evidence.is_off_topic)
        self.assertFalse(declared.evidence.is_off_topic)
