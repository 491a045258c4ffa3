"""Finds out what a report should say about the student's earlier labs."""

from __future__ import annotations

import pathlib
from typing import Dict, List, Set

from ..course import tasks
from ..course.spec import Lab
from ..engine.grading import Order
from ..reports.explanation import Workspace
from ..submissions import begun, reference
from ..submissions.submission import Submission


def describe(order: Order) -> Workspace:
    """Raises BadSubmission."""
    unwritten: Dict[str, List[Lab]] = {}
    skeletons: Dict[str, List[str]] = {}
    submission = Submission(order.folder, order.root, order.all_labs,
                            order.asked, order.kit)
    for lab in () if order.reference or order.official else order.all_labs:
        users = [one.lab.name for one in order.courses
                 if lab.name in one.lab.stages[:-1]]
        if not users or reference.folder(order.root, lab) is not None:
            continue
        is_started = submission.stage(lab) is not None and \
            begun.is_begun(order.root, submission, lab)
        files = begun.untouched(order.root, submission, lab)
        deferred = _deferred_files(order.root, lab)
        for name in users:
            if is_started:
                is_needed = _needs_all(order, name)
                skeletons.setdefault(name, []).extend(
                    f"{lab.folder}/{file}" for file in files
                    if is_needed or file not in deferred)
            else:
                unwritten.setdefault(name, []).append(lab)
    return Workspace(order.folder, order.html or order.pages, unwritten,
                     skeletons)


def _deferred_files(root: pathlib.Path, lab: Lab) -> Set[str]:
    """The files that no step of the first round edits."""
    early: Set[str] = set()
    late: Set[str] = set()
    for task in tasks.of_lab(root / "labs" / lab.folder):
        (late if task.is_deferred else early).update(dict(task.code))
    return late - early


def _needs_all(order: Order, name: str) -> bool:
    """Whether a lab's chosen tests all lie beyond the first round. Only then
    can a deferred file be the reason that none passes."""
    course = next(course for course in order.courses
                  if course.lab.name == name)
    directory = order.root / "labs" / course.lab.folder
    if not tasks.has_first_round(directory):
        return True
    checks = [tasks.checked_by(directory, test.name, test.part)
              for test in course.tests]
    return all(task and task.is_deferred for task in checks)
