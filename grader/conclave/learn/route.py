"""The tasks that a student has to do, in order.

A class goes lab by lab. A self-study workspace takes two rounds: first each
core lab up to its heading "Limits", which gives a working store, and then the
rest in chapters (course/chapters.py). The optional chapter and the electives
follow, in the order that the learner chooses (choices.py).
"""

from __future__ import annotations

import functools
import pathlib
from dataclasses import dataclass, replace
from typing import List, Optional, Set, Tuple

from basics.lab_names import name_of

from ..course import (chapters, discover, frozen_tests, schedule, self_study,
                      syllabus, tasks)
from ..course.course_file import CourseFile
from ..course.places import Function
from ..course.spec import SIM
from ..submissions import older, reference
from .code import LabCode

FIRST_ROUND, SECOND_ROUND, NO_ROUND = 1, 2, 3  # in the order of the route


@dataclass(frozen=True, eq=False)
class Step:
    """A task, with what the rest of the course says about it."""

    task: tasks.Task
    folder: str              # of its lab: "2-election"
    stack: Tuple[str, ...]   # that lab's directory and those below it
    new_code: Tuple[Function, ...]  # the functions that no earlier task has
    round: int = NO_ROUND
    milestone: str = ""      # in Markdown
    chapter: Optional[chapters.Chapter] = None

    @functools.cached_property
    def id(self) -> str:
        return self.task.id

    @functools.cached_property
    def lab(self) -> str:
        return name_of(self.folder)

    @property
    def is_extra(self) -> bool:
        """Whether a route with rounds completes the store without the step."""
        return self.chapter.is_optional if self.chapter else \
            self.round == NO_ROUND

    @property
    def subject(self) -> str:
        """The title without "Task 3: "."""
        return self.task.title.partition(": ")[2] or self.task.title


def steps(root: pathlib.Path, submission: pathlib.Path, plan: CourseFile,
          wanted: str = "") -> List[Step]:
    """Leaves out the tasks that the course does not grade, and the labs whose
    solution was supplied, except for the lab named `wanted`."""
    labs = root / "labs"
    folders = {name_of(path.parent.name): path.parent.name
               for path in labs.glob("[0-9]*-*/lab.mk")}
    stacks = {folder: tuple(folders[name] for name
                            in discover.stages_of(labs, folder))
              for folder in folders.values()}
    assigned = list(dict.fromkeys([
        *schedule.order(root, plan),
        *stacks.get(folders.get(wanted, ""), ())]))
    if not plan.labs:
        # A student who has chosen an elective is not sent to another first.
        started = {below for folder in assigned
                   if LabCode(root, submission / folder).is_started
                   for below in stacks[folder]}
        assigned.sort(key=lambda folder: folder not in started)
    graded = _graded(root, plan)
    found = []
    for folder in assigned:
        is_supplied = reference.is_supplied(root, folder) or \
            folder in map(folders.get, plan.supply)
        if is_supplied and folder != folders.get(wanted):
            continue
        seen: Set[Function] = set()
        has_rounds = (submission / self_study.ROUNDS).exists() and \
            tasks.has_first_round(labs / folder)
        for task in tasks.of_lab(labs / folder):
            if not task.optional and (graded is None or task.id in graded):
                number = SECOND_ROUND if task.is_deferred else FIRST_ROUND
                found.append(Step(
                    task, folder, stacks[folder],
                    tuple(one for one in task.code if one not in seen),
                    number if has_rounds else NO_ROUND, task.milestone))
                seen.update(task.code)
    return sorted(_in_chapters(labs, found), key=lambda step: step.round)


def _in_chapters(labs: pathlib.Path, by_lab: List[Step]) -> List[Step]:
    """Orders the second round. The steps that no chapter takes come last."""
    left = [step for step in by_lab if step.round == SECOND_ROUND]
    ranks = {folder: chapters.ranks(tasks.of_lab(labs / folder))
             for folder in {step.folder for step in left}}
    ordered: List[Step] = []
    for rank, stop in enumerate(chapters.stops()):
        taken = [replace(step, chapter=stop.chapter) for step in left
                 if ranks[step.folder][step.task.label] == rank]
        if taken and stop.milestone:
            taken[-1] = replace(taken[-1], milestone=stop.milestone)
        ordered += taken
    placed = {step.id for step in ordered}
    return ordered + [step for step in by_lab if step.id not in placed]


def optional(root: pathlib.Path, of_lab: Step, label: str) -> Optional[Step]:
    """The optional task with this label in another step's lab."""
    return next((Step(task, of_lab.folder, of_lab.stack, ())
                 for task in tasks.of_lab(root / "labs" / of_lab.folder)
                 if task.optional and task.label == label), None)


def optional_with_checks(root: pathlib.Path, of_lab: Step) -> List[Step]:
    """The optional tasks with a check in another step's lab."""
    return [Step(task, of_lab.folder, of_lab.stack, ())
            for task in tasks.of_lab(root / "labs" / of_lab.folder)
            if task.optional and task.tests]


def _graded(root: pathlib.Path, plan: CourseFile) -> Optional[Set[str]]:
    """The tasks that still have a test; None if the course drops no test."""
    if not (plan.kit or any(one.parts or one.drop
                            for one in plan.labs.values())):
        return None
    courses = syllabus.apply(plan, frozen_tests.load_all(root, plan.kit))
    checked = set()
    for course in older.graded(root, plan.kit, courses):
        directory = root / "labs" / course.lab.folder
        for task in tasks.of_lab(directory):
            if any(SIM in test.worlds
                   for test in tasks.tests_of(
                       directory, task, course.lab.with_checks(course.tests))):
                checked.add(task.id)
    return checked
