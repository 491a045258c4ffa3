"""Explains C bugs, and guesses at the lab and the function that have a
protocol bug. See the package diagnosis."""

from __future__ import annotations

import contextlib
import pathlib
from dataclasses import replace
from typing import Callable, Collection, Sequence

from ..common import switches
from ..common.optional import optional
from ..course.results import OWN, Grade, LabResult, Run, TestResult
from ..course.spec import SIM
from ..diagnosis import own_warnings, compiler, explain
from ..diagnosis.bug import Bug
from ..diagnosis.memory import Job, MemoryChecks
from ..diagnosis.rerun import Rerun
from ..diagnosis.sources import Sources
from ..course import hints
from .telling import did_fail, is_problem, most_telling
from ..submissions.build import Builder
from ..submissions.memcheck import MemcheckBuild
from ..engine import explore
from ..engine.build import Build
from ..engine.trial import Trial

RANDOM_SEEDS = 2                   # of each randomized test that passed
_SKIPPED = ("Memory was not checked for this single test. To check it, use "
            "--replay or grade more tests.")


# Like MemoryChecks.check.
Check = Callable[[MemoryChecks, Job], Bug | None]


def from_sources(grade: Grade, build: Build) -> Grade:
    """Adds what needs no replay: each failure's line, and the compiler's
    warnings."""
    builder = build.builder
    sources = Sources(builder.sources)
    for test in _failed(grade):
        with optional("the search for the failure's line"):
            explained = hints.withheld(explain.explained(test, sources))
            grade = grade.with_result(test, explained)
    _update_pages(build, grade, ())
    with optional("the list of the compiler's warnings"):
        grade = replace(grade, compiled=own_warnings.in_output(
            "".join(builder.messages), str(builder._shown(builder.folder))))
    return grade


def by_replays(grade: Grade, build: Build, check: Check,
               changed: Callable[[LabResult], Collection[str]],
               live: Callable[[str], None]) -> Grade:
    """Adds memory bugs, the lab to blame, suspects, and the warnings.
    `changed` gives the functions that the student has edited lately."""
    checks = MemoryChecks(Sources(build.builder.sources), live)
    explained: list[Bug] = []
    drawn = _failed(grade)
    try:
        for lab in () if grade.interrupted or grade.ran_away else grade.labs:
            with optional("the memory check"):
                failure, bug = _check_memory(lab, build, checks, check)
                if failure is None or bug is None:
                    continue
                # Only the first failure is certain to be on the last screen.
                if all(map(_has_passed, grade.labs[:grade.labs.index(lab)])):
                    explained.append(bug)
                grade = grade.with_result(
                    failure, hints.withheld(explain.blamed(failure, bug)))
        if _failed(grade) and not explained and \
                switches.is_on(switches.SUSPECTS):
            from . import culprit, suspects
            with optional("the search for the lab with the bug"):
                grade = culprit.add(grade, build.builder, build.trials, live)
            with optional("the search for suspects"):
                grade = suspects.add(grade, build.builder, build.trials,
                                     changed)
    except KeyboardInterrupt:
        checks.notices.append("The diagnosis was interrupted.")
    _update_pages(build, grade, drawn)
    with optional("the list of warnings"):
        grade = _with_warnings(grade, build, checks, explained)
    return grade


def _failed(grade: Grade) -> list[TestResult]:
    checks = [lab.counted.failed_check for lab in grade.labs]
    reported = list(map(most_telling, grade.labs))  # It may be excused.
    return [test for test in (*grade.all_tests(), *checks)
            if test and test.was_run and not test.unwritten
            and (did_fail(test) or test in reported)]


def _update_pages(build: Build, grade: Grade, drawn: Sequence[TestResult]
                  ) -> None:
    """The pages of the results in `drawn` are up to date."""
    order = build.order
    labs = {lab.name: lab for lab in grade.labs}
    for test in _failed(grade):
        if order.pages and test.evidence.page and test not in drawn:
            with optional("the timeline page"), contextlib.suppress(OSError):
                order.pages.update_report(
                    test, labs[test.name.partition("/")[0]],
                    None if order.official else order.folder)


def _check_memory(lab: LabResult, build: Build, checks: MemoryChecks,
                  check: Check) -> tuple[TestResult | None, Bug | None]:
    """Returns the lab's failure, and the bug that explains it."""
    trials = build.trials
    job = job_for(lab, build.builder, trials)
    if job is None:
        return None, None
    if _is_quick_pass(job, build.builder, trials):
        if not build.order.is_for_learn:
            checks.notices.append(_SKIPPED)
            return None, None
        if trials[0].spec.graded and not lab.max_score:  # a worked example
            return None, None
    known = len(checks.bugs)
    bug = check(checks, job)
    if len(checks.bugs) > known:
        _marker(job).touch()
    elif len(trials) > 1:
        _marker(job).unlink(missing_ok=True)
    return job.failure, bug


def _with_warnings(grade: Grade, build: Build, checks: MemoryChecks,
                   explained: Sequence[Bug]) -> Grade:
    failed = _failed(grade)
    # After a failure, the list of changed files may have left the screen.
    calls = [call.text for call in build.builder.salvage.forbidden_calls
             if failed and not any(test.diagnosis.location.endswith(call.place)
                                   for test in failed)][:2]
    compiled = grade.compiled
    if build.order.is_for_learn:  # It has got both, and arranges them itself.
        calls, compiled = [], []
    warnings = explain.warnings(
        explain.distinct(checks.bugs, explained), compiled,
        [*calls, *checks.notices], explain.WARNING_ROWS_BEFORE_FAILURE
        if failed else explain.WARNING_ROWS,
        all(hints.are_shown(lab.name) for lab in grade.labs if checks.bugs))
    lines = [line for message in compiled for line in message]
    text, output = "".join(build.builder.messages), ""
    if any(line not in warnings for line in lines):
        output = "\n".join(lines)
    elif not compiler.messages(text, "warning"):
        output = text.rstrip()  # The linker may have said something.
    return replace(grade, warnings=warnings, build_output=output)


def _marker(job: Job) -> pathlib.Path:
    """Exists from a memory bug until several tests have run without one."""
    return job.build.recipe.out / f"memory-bug-{job.build.recipe.lab}"


def _is_quick_pass(job: Job, builder: Builder, trials: Sequence[Trial]
                   ) -> bool:
    """Whether a single test has passed, with no sign of a memory bug. Checking
    it would take longer than building and running it."""
    return len({one.name for one in trials}) == 1 and job.failure is None \
        and not (trials[0].trace or builder.messages or _marker(job).exists())


def _has_passed(lab: LabResult) -> bool:
    return not any(did_fail(test) and not test.unwritten
                   for test in lab.counted.with_check)


def job_for(lab: LabResult, builder: Builder, trials: Sequence[Trial]
            ) -> Job | None:
    """The memory checks for a lab, or None if it gets none."""
    run = lab.counted if not _has_passed(lab) else lab.run(OWN) or lab.counted
    simulated = {one.name: one for one in trials if one.scripts
                 and one.world == SIM and one.stack == run.stack}
    tests = [one for one in run.with_check if one.name in simulated
             and one.was_run and one.counts and not simulated[one.name].guests
             and not (one.unwritten or one.verdict.ran_away)
             and not one.evidence.figures]
    is_on = switches.is_on(switches.MEMORY_CHECKS)
    if not (tests and lab.is_begun and is_on) or \
            run.compile_errors or (lab.name, run.stack) not in builder.recipes:
        return None
    failure = _failure(lab, run)
    reruns: dict[str, Rerun] = {}
    for test in tests:
        rerun = _rerun(test, simulated[test.name])
        if rerun is not None:
            reruns[test.name] = rerun
    return Job(
        MemcheckBuild(builder, builder.recipes[lab.name, run.stack],
                      simulated[tests[0].name].proxy),
        [replay for one in reruns.values() for replay in one.scripted],
        [one for one in reruns.values()
         if not one.scripted and not (failure and one.test == failure.name)],
        failure, reruns.get(failure.name) if failure else None)


def _failure(lab: LabResult, run: Run) -> TestResult | None:
    """The failure that the report will explain."""
    if run is lab.counted:
        return most_telling(lab)
    return next((one for one in run.tests if is_problem(lab, one)), None)


def _rerun(test: TestResult, trial: Trial) -> Rerun | None:
    if test.passed and trial.spec.plan in explore.CRASHES:
        return None  # scripted tests crash nodes too, at less cost
    replay = trial.replay_of(test)
    if replay is None or trial.is_too_long(replay):
        return None
    seeds = min(RANDOM_SEEDS, trial.seeds) if test.passed else 1
    return Rerun([replay], seeds)
