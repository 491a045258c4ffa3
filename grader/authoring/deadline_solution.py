"""The reference solution at a deadline, with only the steps that are due."""

from __future__ import annotations

import pathlib
import shutil
from typing import Dict, List, Mapping

from basics import lab_names
from conclave.course import deadline_steps
from conclave.course.course_file import Assignment, CourseFile
from conclave.course.discover import Course
from conclave.course.tasks import Task

from .c_edits import BadEdit
from .partial import Partial


def last_steps(root: pathlib.Path, plan: CourseFile, section: Assignment,
               sections: Mapping[str, Course]) -> Dict[str, Task]:
    """By directory, the last step that is due in each unfinished lab that the
    deadline's node contains. `sections` has the tests by deadline."""
    found = {}
    for name in sections[section.title].lab.stages:
        if name == section.name:
            courses = [sections[section.title]]
        elif name in plan.labs and name not in plan.handed_out:
            courses = [sections[earlier.title]
                       for earlier in _due_by(plan, name, section)]
        else:
            continue  # Students have the whole solution.
        directory = root / "labs" / courses[0].lab.folder
        steps = deadline_steps.required(directory)
        due: List[Task] = []
        for course in courses:
            due += deadline_steps.assigned(directory, course)
        if due and steps[-1] not in due:
            found[directory.name] = max(due, key=steps.index)
    return found


def _due_by(plan: CourseFile, lab: str, section: Assignment
            ) -> List[Assignment]:
    """The first deadline of a lab that `section` builds on, and its other
    deadlines up to the date of `section`."""
    first, *others = plan.sections_of(lab)
    date = plan.deadline(section)
    found = [first]
    for other in others:
        other_date = plan.deadline(other)
        if not (date and other_date and other_date > date):
            found.append(other)
    return found


def write(root: pathlib.Path, course: Course, steps: Mapping[str, Task],
          into: pathlib.Path) -> None:
    """Writes the labs of a course's node, each up to its step in `steps`.
    Raises BadEdit."""
    for folder in lab_names.folders_in(root / "solution"):
        if lab_names.name_of(folder) not in course.lab.stages:
            continue
        source = root / "solution" / folder
        (into / folder).mkdir(parents=True)
        for path in source.glob("*.[ch]"):
            shutil.copyfile(path, into / folder / path.name)
        if folder in steps:
            try:
                files = Partial(source).after(steps[folder].label)
            except BadEdit as error:
                raise BadEdit(f"the solution of {folder} cannot be cut at "
                              f"step {steps[folder].id}: {error}") from None
            for name, text in files.items():
                (into / folder / name).write_text(text, encoding="utf-8")
