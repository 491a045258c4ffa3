"""Tests of a change that a lab asks for in the earlier labs.

Such a test must pass with the student's own earlier labs (scoring.py). A lab
that the course has supplied counts as the student's own. If another lab is
missing, the test fails, so that leaving a lab out never earns points.
"""

from __future__ import annotations

from typing import Iterable, Sequence

from ..common.failure import FAILED
from .results import TestResult
from .spec import Lab
from .verdicts import Evidence, Verdict


def without_own_run(result: TestResult, reason: str) -> TestResult:
    """What a result on the reference solution counts as, if the student's own
    earlier labs cannot be run."""
    if not (result.own and (result.passed or result.held)):
        return result
    verdict = Verdict(
        FAILED, rule="this test checks a change to your own earlier labs",
        expected="your submission contains all earlier labs, and they build",
        observed=f"not run with your own earlier labs: {reason}",
        was_run=False, own=True)
    evidence = Evidence(hint=(
        "Put every earlier lab that your course has not supplied into your "
        "submission, and make sure that it builds."))
    return result.with_records(verdict, evidence).with_execution(worlds={})


def warnings(lab: Lab, tests: Iterable[str], lacking: Sequence[str]
             ) -> list[str]:
    """Warns an instructor whose students may not have written some labs."""
    below = ", ".join(name for name in lab.stages[:-1] if name in lacking)
    return [f"{lab.name}/{test} needs each student's own earlier "
            f"labs. Students who have not written {below} cannot pass it: "
            "list each solution that they have in `supply`, or drop the test"
            for test in tests if below]
