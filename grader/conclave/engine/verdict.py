"""Verdicts and points: what went wrong in a run, what a test came to in its
worlds, and what its lab gives.

Rules are judged in every test, so one mistake can break one in most of a
lab's tests. It costs their points those that are about the rule (`about`, in
spec.py). Any other test notes it and goes on. If all that it asks for comes
about, it has held, and keeps its points when another test has lost its own for
that rule.

A lab is graded on the submission's own earlier labs and on the reference
solution's, and the better run counts. A bug in an earlier lab that only this
lab exposes would then cost nothing, so it is charged to one test: see
charge_earlier_bugs.
"""

from __future__ import annotations

import traceback
from dataclasses import replace
from typing import Any, Callable, Dict, List, Optional, Sequence

from ..common import surroundings
from ..common.failure import (CRASHED, FAILED, GRADER_ERROR, NOT_BUILT, PASSED,
                              TIMEOUT, Failure, GraderError)
from ..course.discover import Course
from ..course.results import (BOTH, ON_REFERENCE, OWN, Grade, LabResult,
                              TestResult)
from ..course.spec import SIM, Lab, Test

EXIT_FULL_MARKS = 0
EXIT_POINTS_LOST = 1
EXIT_USAGE = 2
EXIT_NOT_BUILT = 3
EXIT_GRADER = 4
EXIT_INTERRUPTED = 130  # as shells say it of SIGINT

CHARGES_SINCE = "1.3"  # older kits promised that only the better run counts

_OWED = ("This failure occurred with your own code for the earlier labs. It "
         "counts even though the test passes with the reference solution's "
         "code, because this lab asks you to change that code.")
_EARLIER_BUG = ("This test passes with the reference solution's code for the "
                "earlier labs and fails with yours, so look for the bug there "
                "first. No earlier test exposes the bug, so it costs the "
                "points of this one test.")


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
        result.symptom_of = error.symptom_of
        return
    result.status = GRADER_ERROR
    result.rule = ""
    result.lacked = surroundings.cause_of(error)
    if result.lacked:
        result.observed = f"not run, because {result.lacked}"
        return
    result.expected = "the grader runs the test without an internal error"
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
                "this test's own checks passed, so it keeps its points; it "
                "also violated a rule for which another test lost points: "
                f"{payers[one.broken].rule}")])
            if one.held and one is not payers[one.broken] else one
            for one in tests]


def charge_earlier_bugs(grade: Grade, chosen: Sequence[Course],
                        all_courses: Callable[[], Sequence[Course]],
                        run_own: Callable[[Course], List[TestResult]]) -> None:
    """Marks one test of a lab as failed on both stacks if it exposes a bug in
    an earlier lab that has cost nothing so far. Call it before settle().

    A bug has cost nothing if the submission's own code passes every public
    test of every earlier lab in the simulator. So only the first lab that
    exposes a bug charges for it, whichever labs are graded together.

    chosen has the tests of this grade; a lab that is graded in part is never
    charged. run_own runs a lab that this grade lacks, and returns no result if
    the submission has not started that lab.
    """
    suspects = [(lab, test) for lab in grade.labs
                for test in [_exposes_earlier_bug(lab)] if test is not None]
    if not suspects:
        return
    courses = all_courses()
    complete = {one.lab.name for one in chosen for whole in courses
                if whole.lab.name == one.lab.name
                and {test.name for test in whole.tests}
                <= {test.name for test in one.tests}}
    results = {lab.name: run.tests for lab in grade.labs
               for run in lab.runs
               if run.stack == OWN and lab.name in complete}

    def has_failure(course: Course) -> bool:
        if course.lab.name not in results:
            results[course.lab.name] = run_own(course)
        return any(map(_failed_in_simulator, results[course.lab.name]))

    labs = {one.lab.name: one.lab for one in chosen if one.lab.name in complete
            and all(test.kit_at_least(CHARGES_SINCE) for test in one.tests)}
    for lab, test in suspects:
        if lab.name in labs and not any(
                has_failure(one) for one in reversed(courses)
                if _is_earlier(one.lab, labs[lab.name])):
            test.own = True
            test.hint = f"{test.hint} {_EARLIER_BUG}".lstrip()


def _is_earlier(one: Lab, other: Lab) -> bool:
    """Whether a lab comes before another and runs some of the same code."""
    return one.number < other.number and bool({*one.stages} & {*other.stages})


def _failed_in_simulator(test: TestResult) -> bool:
    return test.status in (FAILED, CRASHED, TIMEOUT) and test.was_run \
        and test.world == SIM and not test.hidden


def _exposes_earlier_bug(lab: LabResult) -> Optional[TestResult]:
    """The test with the fewest points that fails only on the submission's own
    earlier labs, or None."""
    own, other = lab.run(OWN), lab.run(ON_REFERENCE)
    if own is None or other is None or any(one.own for one in own.tests):
        return None
    passed = {one.name for one in other.tests if one.passed}
    failed = [one for one in other.tests if _failed_in_simulator(one)]
    # A bug in this lab's own code can show in other tests on the other stack.
    # If there is such a bug, only another rule is evidence of a second one.
    known = {"", *(one.broken for one in failed)} if failed else set()
    found = [one for one, final in zip(own.tests, settled(own.tests))
             if _failed_in_simulator(final) and one.name in passed
             and one.max_score > 0 and one.broken not in known]
    return min(found, key=lambda one: one.max_score) if found else None


def settle(lab: LabResult) -> None:
    """When all of a lab's tests have ended, on each stack. What the lab asks
    of the stages below (own_stages) is not made good by the reference's."""
    for run in lab.runs:
        run.tests = settled(run.tests)
    own, other = lab.run(OWN), lab.run(ON_REFERENCE)
    if own and other:
        owed = {one.name: one for one in own.tests if one.own}
        other.tests = [
            _on_both_stacks(owed[one.name])
            if one.passed and one.name in owed else one for one in other.tests]


def _on_both_stacks(test: TestResult) -> TestResult:
    """A failure on the submission's own stack, as the other stack shows it."""
    hint = test.hint if test.hint.endswith(_EARLIER_BUG) \
        else f"{test.hint} {_OWED}".lstrip()
    return replace(test, stack=ON_REFERENCE, hint=hint)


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
