"""When each step of a course is due."""

from __future__ import annotations

import itertools
import pathlib
from typing import Dict, NamedTuple, Optional, Sequence, Set

from ..course import deadline_steps, frozen_tests, schedule, syllabus
from ..course.course_file import CourseFile
from ..course.discover import Course
from ..submissions import older


class Due(NamedTuple):
    time: int     # only orders the deadlines; see schedule.times()
    section: str  # its title if `through` divides the lab, and otherwise ""


def is_staged(plan: CourseFile) -> bool:
    """Whether a course leaves a lab before the lab's end."""
    return any(lab.earlier or lab.through for lab in plan.labs.values())


def _graded(root: pathlib.Path, plan: CourseFile, defined: Sequence[Course]
            ) -> Dict[str, Course]:
    return {course.lab.name: course for course in older.graded(
        root, plan.kit, syllabus.apply(plan, defined))}


def optional_points(root: pathlib.Path, plan: CourseFile) -> Dict[str, int]:
    """By id, the optional steps that give points in the course's kit."""
    if not plan.kit:
        return {}
    found = {}
    defined = frozen_tests.load_all(root, plan.kit)
    for course in _graded(root, plan, defined).values():
        found.update(deadline_steps.optional_points(
            root / "labs" / course.lab.folder, course))
    return found


class DueSteps:
    """Raises BadCourse and BadKit."""

    def __init__(self, root: pathlib.Path, plan: CourseFile):
        self._labs = root / "labs"
        # The steps that have a check; None if the course drops no test.
        self.checked: Optional[Set[str]] = None
        # In a staged course, the assigned steps.
        self.due: Dict[str, Due] = {}
        if not (plan.kit or is_staged(plan) or any(
                lab.parts or lab.drop for lab in plan.labs.values())):
            return
        defined = frozen_tests.load_all(root, plan.kit)
        whole = _graded(root, plan, defined)
        self.checked = set()
        for course in whole.values():
            self.checked.update(task.id for task in deadline_steps.checked(
                self._labs / course.lab.folder, course))
        if not is_staged(plan):
            return
        times = schedule.times(root, plan)
        for name in whole.keys() & times.keys() - plan.labs.keys():
            self._add(whole[name], Due(times[name], ""))
        # Each turn selects one more deadline of every lab.
        for turn in itertools.zip_longest(
                *(lab.in_effect for lab in plan.labs.values())):
            sections = [section for section in turn
                        if section and section.title in times]
            selected = plan.selecting(*sections)
            courses = whole if selected == plan else \
                _graded(root, selected, defined)
            for section in sections:
                is_divided = whole[section.name].lab.last_step
                self._add(courses[section.name], Due(
                    times[section.title], section.title if is_divided else ""))

    def _add(self, course: Course, due: Due) -> None:
        """A lab's steps are done in order, so a deadline also takes the
        steps before its own."""
        directory = self._labs / course.lab.folder
        steps = deadline_steps.required(directory)
        for last in deadline_steps.assigned(directory, course)[-1:]:
            for task in steps[:steps.index(last) + 1]:
                self.due.setdefault(task.id, due)
