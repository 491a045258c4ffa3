"""Finds out what a report should say about the student's earlier labs."""

from __future__ import annotations

from typing import Dict, List, Set

from ..course import chapters, tasks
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
        for name in users:
            if not is_started:
                unwritten.setdefault(name, []).append(lab)
            elif files:
                later = _needed_later(order, lab, name)
                skeletons.setdefault(name, []).extend(
                    f"{lab.folder}/{file}" for file in files
                    if file not in later)
    return Workspace(order.folder, order.html or order.pages, unwritten,
                     skeletons)


def _needed_later(order: Order, lab: Lab, user: str) -> Set[str]:
    """The files of `lab` that self-study reaches only after one of the chosen
    tests of `user`. They cannot be the reason that none of those passes."""
    course = next(course for course in order.courses
                  if course.lab.name == user)
    directory = order.root / "labs" / course.lab.folder
    if not tasks.has_first_round(directory):
        return set()
    ranks = chapters.ranks(tasks.of_lab(directory))
    checks = [tasks.step_of(directory, test) for test in course.tests]
    reached = min((ranks[task.label] if task else -1 for task in checks),
                  default=-1)
    below = tasks.of_lab(order.root / "labs" / lab.folder)
    ranks = chapters.ranks(below)
    early: Set[str] = set()
    late: Set[str] = set()
    for task in below:
        files = late if ranks[task.label] > reached else early
        files.update(dict(task.code))
    return late - early
