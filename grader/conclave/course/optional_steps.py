"""Which checks of optional steps a section of the course file grades.

`through` takes every optional step up to the one that it names. An entry of
`points` takes the step or the checks that it names, unless it matches anything
that is graded anyway, or that a released kit graded. The checks become tests
of the part "optional", with one point each.
"""

from __future__ import annotations

import fnmatch
import pathlib
from dataclasses import replace
from typing import Collection

from . import released, deadline_steps, tasks
from .point_keys import OPTIONAL_PART, optional_step, selected
from .course_file import Assignment
from .discover import Course
from .spec import _original_name


def may_assign(directory: pathlib.Path, section: Assignment) -> bool:
    """Whether the keys mention an optional step with an entry that matches no
    released test. This loads no test."""
    names = []
    for task in tasks.of_lab(directory):
        if task.optional:
            names += [task.label, *dict(task.tests), *task.general_tests]
    entries = (entry.rpartition("/")[2]
               for entry in (section.through.lower(), *section.points))
    return any(
        fnmatch.filter(names, _original_name(entry)) and not fnmatch.filter(
            released.test_names(section.name), entry)
        for entry in entries)


def assigned(directory: pathlib.Path, section: Assignment, course: Course,
             retired: Collection[str]) -> tuple[Course, set[str]]:
    """Returns the lab with the section's checks as tests, and their names.
    `retired` is syllabus.removed() of `points`. Raises ValueError."""
    last = deadline_steps.last_step(directory, section)
    offered, others, names = [], [], set()
    for test in (*course.tests, *course.lab.checks):
        if test.hidden:
            continue
        step = tasks.step_of(directory, test)
        if test.graded and not optional_step(test):
            others.append(test)
        elif step and step.optional and not test.advisory:
            offered.append(test._with(graded=True, points=1, from_course=True,
                                      part=OPTIONAL_PART, step=step.label))
            if last and last.optional and step.line <= last.line:
                names.add(test.name)
    for entry in section.points.keys() - retired:
        if entry.rpartition("/")[2] != OPTIONAL_PART and \
                not selected(entry, section.name, others):
            names.update(test.name
                         for test in selected(entry, section.name, offered))
    if names and last and last in deadline_steps.required(directory)[:-1]:
        raise ValueError("points: an optional step needs all required steps, "
                         f"but `through` ends the lab at {last.name}")
    added = [test for test in offered
             if test.name in names and not course.find(test.name)]
    lab = replace(course.lab, checks=tuple(
        check for check in course.lab.checks if check.name not in names))
    return Course(lab, (*course.tests, *added)), names
