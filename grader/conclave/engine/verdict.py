"""Verdicts and points: what went wrong in a run, what a test came to in its
worlds, and what its lab gives.

Rules are judged in every test, so one mistake can break one in most of a
lab's tests. It costs their points those that are about the rule (`about`, in
spec.py). Any other test notes it and goes on. If all that it asks for comes
about, it has held, and keeps its points when another test has lost its own for
that rule.
"""

from __future__ import annotations

import traceback
from dataclasses import replace
from typing import Any, Dict, List, Optional, Sequence

from ..common import surroundings
from ..common.failure import (CRASHED, GRADER_ERROR, NOT_BUILT, PASSED,
                              Failure, GraderError)
from ..course.results import (BOTH, ON_REFERENCE, OWN, Grade, LabResult,
                              TestResult)
from ..course.spec import Test

EXIT_FULL_MARKS = 0
EXIT_POINTS_LOST = 1
EXIT_USAGE = 2
EXIT_NOT_BUILT = 3
EXIT_GRADER = 4
EXIT_INTERRUPTED = 130  # as shells say it of SIGINT

_OWED = ("This was seen on your own stages below. It counts on the "
         "reference's too, since this lab asks you to change them.")


def judge(spec: Test, result: TestResult, error: Optional[BaseException]
          ) -> None:
    """Turns what went wrong into a verdict."""
    result.rule = spec.rule
    _note_beside_rules(result, error)
    if error is None:
        result.status = PASSED
        return
    if isinstance(error, Failure):
        result.status = error.status
        result.rule = error.rule or spec.rule
        result.expected = error.expected
        result.observed = error.observed
        result.hint = error.hint or \
            ("" if error.status == CRASHED else spec.hint)
        result.at_start = error.at_start
        result.broken = error.broken
        return
    result.status = GRADER_ERROR
    result.rule = ""
    result.lacked = surroundings.cause_of(error)
    if result.lacked:
        result.observed = f"not run, because {result.lacked}"
        return
    result.expected = "the grader does its work"
    result.observed = f"the grader failed: {error}" if \
        isinstance(error, GraderError) else f"the test raised {error!r}"
    if not isinstance(error, GraderError):
        result.hint = "".join(traceback.format_exception(
            type(error), error, error.__traceback__)[-4:]).strip()


def close(result: TestResult, error: Optional[BaseException]) -> None:
    """The end of a run in which a rule was noted, and judged: the test has
    held if nothing else went wrong."""
    result.held = error is None
    _note_beside_rules(result, error)


def _note_beside_rules(result: TestResult, error: Optional[BaseException]
                       ) -> None:
    """What is kept of a failure that is no broken rule."""
    result.also, result.own = "", False
    if isinstance(error, Failure) and not error.broken:
        result.also, result.own = error.status, error.own


def combine(sim: Optional[TestResult], last: TestResult) -> TestResult:
    """A test's result over its worlds: the last one's verdict, for it is run
    in the next world only when it has passed in the one before, or held."""
    if sim is None or sim is last:
        last.worlds = {last.world: _summary(last)}
        return last
    worlds = {sim.world: _summary(sim), last.world: _summary(last)}
    seconds = sim.seconds + last.seconds
    if (last.passed or last.held) and sim.held:
        last = sim
    last.worlds = worlds
    if last.passed:
        last.world = BOTH
    last.seconds = seconds
    last.virtual_seconds = sim.virtual_seconds
    last.trace_hash = sim.trace_hash
    last.advice = sim.advice
    return last


def _summary(result: TestResult) -> Dict[str, Any]:
    return {"status": result.status, "seconds": round(result.seconds, 3)}


def settled(tests: Sequence[TestResult]) -> List[TestResult]:
    """When all have ended: a test that has held passes, if another one has
    lost its points for the same rule. If none has, the dearest of them
    does."""
    payers = {one.broken: one for one in sorted(
        tests, key=lambda one: (not one.held, one.max_score))}
    return [replace(one, status=PASSED, advice=[*one.advice, (
                "all that it asks for came about, so it keeps its points; a "
                "rule was broken in it that costs others theirs: "
                f"{payers[one.broken].rule}")])
            if one.held and one is not payers[one.broken] else one
            for one in tests]


def settle(lab: LabResult) -> None:
    """When all of a lab's tests have ended, on each stack. What the lab asks
    of the stages below (own_stages) is not made good by the reference's."""
    for run in lab.runs:
        run.tests = settled(run.tests)
    own, other = lab.run(OWN), lab.run(ON_REFERENCE)
    if own and other:
        owed = {one.name: one for one in own.tests if one.own}
        other.tests = [
            replace(owed[one.name], stack=ON_REFERENCE, hint=" ".join(
                filter(None, (owed[one.name].hint, _OWED))))
            if one.passed and one.name in owed else one for one in other.tests]


def exit_status(grade: Grade) -> int:
    """What the shell is told."""
    if grade.interrupted:
        return EXIT_INTERRUPTED
    tests = grade.all_tests()
    if any(test.status == GRADER_ERROR for test in tests):
        return EXIT_GRADER
    if all(test.status == NOT_BUILT for test in tests):
        return EXIT_NOT_BUILT
    return EXIT_FULL_MARKS if grade.score == grade.max_score \
        else EXIT_POINTS_LOST
