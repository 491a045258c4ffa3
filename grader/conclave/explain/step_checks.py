"""Runs a lab's checks without points, up to its first failure."""

from __future__ import annotations

from dataclasses import replace
from typing import Callable, Optional

from ..common import switches
from ..course.discover import Course, test_id
from ..course.results import LabResult
from ..course.spec import EXPLORATION, SIM
from ..engine import lab_plan
from ..engine.build import Build
from ..engine.new_trials import Node
from . import extra_runs, telling
from .student import Student


def run(lab: LabResult, build: Build, student: Student,
        live: Callable[[str], None], was_stopped: bool) -> LabResult:
    """The trial of a check that fails joins the build's, for the diagnosis."""
    node = _simulated_node(lab, build)
    # A single test must answer at once.
    if node is None or len(node.course.tests) == 1 or \
            not switches.is_on(switches.SUSPECTS):
        return lab
    course = node.course
    live(f"checking the steps of {lab.name}")
    checks = course.lab.with_checks(course.tests)[len(course.tests):]
    trials = {test_id(course.lab, check): build.trial(node, check) for check
              in lab_plan.tests_of(build.order, Course(course.lab, checks))}
    scripted = [trial for trial in trials.values()
                if trial.spec.kind != EXPLORATION]
    lab = student.assess(lab, is_final=False)
    failure = telling.most_telling(lab)
    if failure and failure.counts:
        lab = replace(
            lab.with_failed_check(
                extra_runs.failed_check(lab, failure, scripted)),
            is_checked=not was_stopped and lab.name in student.whole_labs)
    elif not any(map(telling.did_fail, lab.counted.tests)):
        # Full points must not hide a step that fails.
        failed = extra_runs.first_failing([
            trial for trial in scripted if extra_runs.is_due(lab, trial.spec)])
        lab = replace(lab.with_failed_check(failed),
                      is_checked=failed is not None)
    lab = student.assess(lab)
    if lab.is_checked and telling.most_telling(lab) is None:
        # The steps pass only if their randomized checks pass too.
        failed = extra_runs.first_failing([
            trial for trial in trials.values() if trial not in scripted
            and extra_runs.is_due(lab, trial.spec)])
        if failed:
            lab = student.assess(lab.with_failed_check(failed))
    if lab.counted.failed_check:
        build.trials.append(trials[lab.counted.failed_check.name])
    return lab


def _simulated_node(lab: LabResult, build: Build) -> Optional[Node]:
    """The node of the run that counts, if it has a trial in the simulator."""
    for node, _, trials in build.runs:
        if (node.course.lab.name, node.stack) == (lab.name, lab.counted.stack)\
                and any(trial.world == SIM for trial in trials):
            return node
    return None
