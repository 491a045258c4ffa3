"""Runs a lab's checks without points, up to its first failure."""

from __future__ import annotations

from dataclasses import replace
from typing import Callable, Sequence

from ..common import switches
from ..course import tasks
from ..course.discover import Course, test_id
from ..course.results import LabResult, Work
from ..course.spec import EXPLORATION, SIM
from ..engine import lab_plan
from ..engine.build import Build
from ..engine.new_trials import Node
from ..engine.trial import Trial
from . import extra_runs, frontier, telling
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
    randomized = [trial for trial in trials.values()
                  if trial.spec.kind == EXPLORATION]
    is_whole = not was_stopped and student.work(lab.name) is not None
    lab = frontier.assess(lab, student)
    failure = frontier.test_of(lab) if lab.frontier \
        else telling.most_telling(lab)
    if failure and failure.counts:
        check, rule = extra_runs.failed_check(lab, failure, scripted)
        lab = replace(lab.with_failed_check(check), crossed_rule=rule,
                      is_checked=is_whole)
    elif not any(map(telling.did_fail, lab.counted.tests)):
        # Full points must not hide a step that fails.
        check = extra_runs.first_failing(_in_order(lab, scripted, None))
        lab = replace(lab.with_failed_check(check),
                      is_checked=check is not None)
    lab = frontier.assess(lab, student)
    if lab.frontier and lab.is_checked:
        due = _in_order(lab, randomized, frontier.step_of(lab))
        if lab.frontier.work is Work.EDITED:  # They would find the same bug.
            lab = replace(lab, has_unrun_checks=bool(due))
        elif check := extra_runs.first_failing(due):
            lab = replace(lab.with_failed_check(check), crossed_rule="")
        lab = frontier.assess(lab, student)
    if lab.counted.failed_check:
        build.trials.append(trials[lab.counted.failed_check.name])
    return lab


def _in_order(lab: LabResult, trials: Sequence[Trial],
              end: tasks.Task | None) -> list[Trial]:
    """Those of the required steps before `end`."""
    directory = telling.assignment(lab).parent
    return [trial for step in telling.required_steps(lab)
            if end is None or step.line < end.line for trial in trials
            if tasks.step_of(directory, trial.spec) == step]


def _simulated_node(lab: LabResult, build: Build) -> Node | None:
    """The node of the run that counts, if it has a trial in the simulator."""
    for node, _, trials in build.runs:
        if (node.course.lab.name, node.stack) == (lab.name, lab.counted.stack)\
                and any(trial.world == SIM for trial in trials):
            return node
    return None
