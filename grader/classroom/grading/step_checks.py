"""Adds the other checks of `make learn` to a grade, and finds the step.

A grade runs only the tests that give points. The checks that give none are run
afterward, for the steps before the first failing one. They change no result.
"""

from __future__ import annotations

import dataclasses
import pathlib
from typing import Callable, List, Optional, Sequence

from adapters.shown import PASSED
from conclave.course import course_file, discover, syllabus, tasks
from conclave.course.spec import SIM
from conclave.learn.progress import Progress
from conclave.learn.route import Step

from ..results import steps
from ..results.steps import Position, Result
from .cache import Options
from .grading import ROOT


def position(top: pathlib.Path, result: Result, options: Options,
             run: Callable[[Options], Optional[Result]]) -> Optional[Position]:
    """None if no step's test was graded. `run` grades `top` again."""
    graded = {test["name"] for lab in result["labs"] for test in lab["tests"]}
    if not any(f"{lab['name']}/{name}" in graded for lab in result["labs"]
               for task in tasks.of_lab(steps.directory_of(lab["name"]))
               for name, _ in task.tests):
        return None
    plan = dataclasses.replace(course_file.find(ROOT), kit=options.kit)
    own: List[Step] = []
    route: List[tuple[str, str]] = []
    for lab in result["labs"]:
        progress = Progress(ROOT, top, plan, lab["name"])
        some = [step for step in progress.steps if step.lab == lab["name"]]
        own += some
        route += [
            (step.id, step.subject) for step in some] or steps.whole_route(lab)
    found = steps.locate(result, route, progress.skipped)
    if found.state != steps.BROKEN and not options.only:
        end = next(
            (at for at, step in enumerate(own) if step.id == found.step),
            len(own))
        names = [
            name for name in _checks(plan, [
                step for step in own[:end]
                if progress.code(step.folder).is_started])
            if name not in graded]
        more = names and run(
            dataclasses.replace(public(options), labs=tuple(names)))
        if more:
            found = steps.locate(_with_failed_checks(result, more), route,
                                 progress.skipped)
    step = next((one for one in own if one.id == found.step), None)
    if step and not progress.is_started(step):
        return Position(route, steps.UNTOUCHED, step.id)
    return found


def public(options: Options) -> Options:
    """As in a student's check: the simulator, and public tests and seeds."""
    return dataclasses.replace(options, world=SIM, secret=None, published=None,
                               seed=None, seeds=None, only=(), pages=False,
                               has_hidden=False, hidden=None)


def _checks(plan: course_file.CourseFile, passed: Sequence[Step]) -> List[str]:
    """The names of these steps' tests that give no points."""
    labs = list(dict.fromkeys(step.lab for step in passed))
    courses = syllabus.apply(plan, discover.load_all(ROOT / "labs",
                                                     labs)) if labs else []
    return [
        discover.test_id(course.lab, test) for course in courses
        for step in passed if step.lab == course.lab.name
        for test in tasks.tests_of(ROOT / "labs" / step.folder, step.task,
                                   course.lab.with_checks(()))
        if SIM in test.worlds]


def _with_failed_checks(result: Result, more: Result) -> Result:
    """A check may pass on top of the reference solution's earlier labs."""
    passed = {
        test["name"] for lab in more["labs"]
        for test in (*lab["tests"], *lab["other_tests"])
        if test["status"] == PASSED}
    failed = {
        lab["name"]:
        [test for test in lab["tests"] if test["name"] not in passed]
        for lab in more["labs"]}
    return {
        **result, "labs": [
            {**lab, "tests": [*lab["tests"], *failed.get(lab["name"], ())]}
            for lab in result["labs"]]}
