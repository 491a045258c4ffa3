"""The tasks that a student has to do, in order.

A class goes from deadline to deadline. If its course ends a lab at a step, the
remaining steps come last, without points.

A self-study workspace takes two rounds: first each core lab up to its heading
"Limits", which gives a working store, and then the rest in chapters
(course/chapters.py). The optional chapter and the electives follow, in the
order that the learner chooses (choices.py).
"""

from __future__ import annotations

import functools
import math
import pathlib
from dataclasses import dataclass, replace
from typing import Dict, List, Mapping, Optional, Sequence, Set, Tuple

from basics import strays
from basics.lab_names import name_of

from ..course import chapters, discover, schedule, self_study, tasks
from ..course.course_file import CourseFile
from ..course.places import Function
from ..submissions import reference
from . import _due_steps
from .code import LabCode

FIRST_ROUND, SECOND_ROUND, NO_ROUND = 1, 2, 3  # in the order of the route
_STORE = "kv"  # the lab that ends the first round
# The other electives use only what the store uses of lab 1.
_USE_THE_REST_OF_RPC = ("register", "failover", "sharding", "transactions")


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
    section: str = ""        # of its deadline, if `through` divides its lab
    is_assigned: bool = True  # False: it comes after the course's `through`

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
    solution was supplied. Such a lab stays if it is the lab named `wanted`, or
    if it is assigned and the student has started it."""
    labs = root / "labs"
    folders = {name_of(path.parent.name): path.parent.name
               for path in strays.glob(labs, "[0-9]*-*/lab.mk")}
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
    due_steps = _due_steps.DueSteps(root, plan)
    found = []
    for folder in assigned:
        is_supplied = reference.is_supplied(root, folder) or \
            folder in map(folders.get, plan.supply)
        may_give_points = name_of(folder) in plan.labs or not plan.labs
        if is_supplied and folder != folders.get(wanted) and not (
                may_give_points
                and LabCode(root, submission / folder).is_started):
            continue
        seen: Set[Function] = set()
        for task in tasks.of_lab(labs / folder):
            if not task.optional and (due_steps.checked is None
                                      or task.id in due_steps.checked):
                found.append(Step(
                    task, folder, stacks[folder],
                    tuple(one for one in task.code if one not in seen),
                    milestone=task.milestone))
                seen.update(task.code)
    if _due_steps.is_staged(plan):
        return _in_rounds(labs, _by_deadline(labs, found, due_steps.due))
    if not (submission / self_study.ROUNDS).exists():
        return found
    ranks = _ranks(labs, found)
    store = sorted((step for step in found if step.id in ranks),
                   key=lambda step: ranks[step.id])
    return _in_rounds(labs, store) + \
        [step for step in found if step.id not in ranks]


def _ranks(labs: pathlib.Path, route: Sequence[Step]) -> Dict[str, int]:
    """chapters.ranks() by id, for every required step of the route's labs that
    have a first round."""
    found = {}
    for folder in {step.folder for step in route}:
        if tasks.has_first_round(labs / folder):
            of_lab = tasks.of_lab(labs / folder)
            ranks = chapters.ranks(of_lab)
            found.update({task.id: ranks[task.label] for task in of_lab
                          if not task.optional})
    return found


def _by_deadline(labs: pathlib.Path, by_lab: Sequence[Step],
                 due: Mapping[str, _due_steps.Due]) -> List[Step]:
    """Steps that are due at the same time keep the order of self-study. So do
    the steps that are not assigned, which come last."""
    ranks = _ranks(labs, by_lab)
    ordered = sorted(by_lab, key=lambda step: (
        due[step.id].time if step.id in due else math.inf,
        ranks.get(step.id, math.inf)))
    return [replace(step, section=due[step.id].section) if step.id in due
            else replace(step, is_assigned=False) for step in ordered]


def _in_rounds(labs: pathlib.Path, route: Sequence[Step]) -> List[Step]:
    """The first round ends with the last step that the first store needs. A
    chapter's opening and its milestones describe that store, so they are
    shown only where they are true."""
    ranks = _ranks(labs, route)
    end = max((at + 1 for at, step in enumerate(route)
               if ranks.get(step.id, 0) < 0), default=0)
    first = [replace(step, round=FIRST_ROUND) for step in route[:end]]
    second = {step.id: replace(step, round=SECOND_ROUND)
              for step in route[end:]}
    stops = chapters.stops() if any(step.lab == _STORE for step in first) \
        else ()
    on_route = {step.id for step in route}
    for rank, stop in enumerate(stops):
        in_chapter = {
            name for name, at in ranks.items()
            if 0 <= at < len(stops) and stops[at].chapter is stop.chapter}
        so_far = {name for name in in_chapter if ranks[name] <= rank}
        taken = [name for name in second if name in so_far]
        if in_chapter <= second.keys():
            for name in taken:
                second[name] = replace(second[name], chapter=stop.chapter)
        if taken and stop.milestone and so_far <= on_route:
            second[taken[-1]] = replace(second[taken[-1]],
                                        milestone=stop.milestone)
    return [*first, *second.values()]


def step_of(root: pathlib.Path, folder: str, task: Optional[tasks.Task]
            ) -> Step:
    """A task without its place on a route. None stands for the lab's start."""
    folders = {name_of(path.name): path.name
               for path in root.glob("labs/[0-9]*-*")}
    stack = discover.stages_of(root / "labs", folder)
    return Step(task or tasks.Task("", 0), folder,
                tuple(folders[name] for name in stack), ())


def needed_by(root: pathlib.Path, step: Step, route: Sequence[Step]
              ) -> List[Step]:
    """The assigned steps of earlier labs on whose code a step's check runs."""
    stops = chapters.stops()
    ranks = _ranks(root / "labs", [step, *route])
    is_in_store = tasks.has_first_round(root / "labs" / step.folder)

    def is_needed(other: Step) -> bool:
        rank = ranks.get(other.id, -1)
        if 0 <= rank < len(stops) and stops[rank].chapter.is_optional:
            return step.lab in _USE_THE_REST_OF_RPC
        return not is_in_store or rank <= ranks.get(step.id, -1)

    return [other for other in route if other.folder in step.stack[:-1]
            and other.is_assigned and not other.task.optional
            and is_needed(other)]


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
