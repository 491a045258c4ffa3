"""Chooses the failures that a report explains in full."""

from __future__ import annotations

from typing import NamedTuple

from ..common.failure import NOT_BUILT
from ..course import causes
from ..course.results import ON_REFERENCE, OWN, Grade, LabResult, TestResult
from ..explain.telling import did_fail, is_problem, most_telling
from .workspace import Workspace

MAX_OFFICIAL = 5  # failures of a lab, for those who grade others


class Failure(NamedTuple):
    lab: LabResult
    test: TestResult
    passes_on_reference: bool = False  # in this grade's second run


def has_build_errors(lab: LabResult) -> bool:
    """Such errors replace the lab's failures in a report."""
    run = lab.counted
    return bool(run.compile_errors
                or run.tests and run.tests[0].status == NOT_BUILT)


def last(grade: Grade, workspace: Workspace) -> Failure | None:
    """The failure that ends the report, unless another problem does."""
    if grade.official or any(map(has_build_errors, grade.labs)):
        return None
    found = [failure for lab in grade.labs if not workspace.blocks(lab)
             for failure in of_lab(lab, False)]
    found.sort(key=lambda one: (not one.test.counts, one.passes_on_reference))
    return found[0] if found else None


def of_lab(lab: LabResult, is_official: bool) -> list[Failure]:
    """An instructor must defend every point, and gets one of each kind. A bug
    in an earlier lab may cost this lab nothing, but its first failure is
    listed."""
    first = most_telling(lab, safety_first=is_official) or next(
        (test for test in lab.counted.tests if test.own and did_fail(test)
         and not test.unwritten), None)
    tests = [first] if first else []
    if is_official:
        tests += _other_examples(lab, first)[:MAX_OFFICIAL - 1]
    own = lab.run(OWN)
    other = lab.run(ON_REFERENCE) or lab.counted
    passed = {test.name for test in other.tests if test.passed}
    earlier = [Failure(lab, test, True) for test in (own.tests if own else ())
               if test.name in passed and is_problem(lab, test)]
    if own is lab.counted and not lab.stopped_by:
        earlier = []
    return [Failure(lab, test) for test in tests
            if not (earlier and earlier[0].test is test)] + earlier[:1]


def _other_examples(lab: LabResult, first: TestResult | None
                    ) -> list[TestResult]:
    """One test of each other cause, and those in which the grader failed."""
    examples = {
        cause.example
        for cause in causes.of({"labs": [lab.as_json()]}, with_checks=True)
        if not first or first.name not in dict(cause.tests)}
    return [test for test in lab.counted.tests if test is not first and (
        test.name in examples or did_fail(test) and not test.counts)]
