"""A check that correct code can fail is advice, and never costs a point."""

import unittest

from conclave.bugs import planted
from conclave.course import discover
from paths import ROOT


def tests_by_lab():
    return {course.lab.name: {test.name: test
                              for test in course.lab.with_checks(course.tests)}
            for course in discover.load_all(ROOT / "labs")}


class Advice(unittest.TestCase):
    def test_a_correct_variant_fails_only_advisory_checks(self):
        labs = tests_by_lab()
        failed = [(variant, name)
                  for path in sorted(ROOT.glob("solution/right/*/*.patch"))
                  for variant in [planted.load_design(path)]
                  for name in variant.failed_checks]
        self.assertTrue(failed)
        for variant, name in failed:
            with self.subTest(variant=variant.name, check=name):
                self.assertTrue(labs[variant.stage][name].advisory,
                                "mark the check with advisory=True")

    def test_only_advice_needs_advice(self):
        for lab, tests in tests_by_lab().items():
            advice = {name for name, test in tests.items() if test.advisory}
            for name, test in tests.items():
                with self.subTest(lab=lab, test=name):
                    if test.advisory:
                        self.assertFalse(test.graded or test.safety)
                    else:
                        self.assertFalse(advice.intersection(test.needs))
