"""Results and packages from before the steps' checks gave points.

The points of a section with `through` depend on the kit that graded it (see
conclave/course/step_points.py), so a class must not mix both kinds.
"""

from __future__ import annotations

import re
from typing import List, Sequence

from conclave.course import step_points
from conclave.course.course_file import CourseFile
from conclave.course.spec import STEP_POINTS_SINCE

from ..common.notice import notice
from . import old_rule
from .store import Graded

_RULE = (f"since kit {STEP_POINTS_SINCE}, a section with `through` gives "
         "other points")


def kit_of(graded: Graded) -> str:
    """The kit whose tests and points gave a result."""
    pinned = re.search(r", kit ([^,]+)", str(graded.meta.get("options")))
    version = pinned[1] if pinned else str(graded.meta.get("kit") or "1.0")
    return version.partition("+")[0]


def _affected(graded: Sequence[Graded], plan: CourseFile) -> List[Graded]:
    labs = {name for name, section in plan.labs.items() if section.through}
    return [student for student in graded
            if any(lab["name"] in labs for lab in student.labs)]


def _with_old_points(graded: Sequence[Graded]) -> List[Graded]:
    return [student for student in graded
            if not step_points.is_in_kit(kit_of(student))]


def remarks(graded: Sequence[Graded], plan: CourseFile) -> List[str]:
    """Says what a regrade would change, if all results have the old points."""
    affected = _affected(graded, plan)
    if plan.kit or not affected or \
            len(_with_old_points(affected)) < len(affected):
        return []
    kit = kit_of(affected[0])
    return [f"These grades have the points of kit {kit}; {_RULE}. To keep "
            f"these points in a regrade, set kit = {kit} in the course file"]


def warnings(graded: Sequence[Graded], plan: CourseFile) -> List[str]:
    affected = _affected(graded, plan)
    old = _with_old_points(affected)
    if old and len(old) < len(affected):
        return [notice(
            "mixed-step-points", f"these grades cannot be compared: {_RULE}, "
            "but {} still had the earlier ones. Grade the whole class again, "
            "with or without kit = {} in the course file",
            old_rule.listed(old), kit_of(old[0]))]
    not_told = [student for student in affected
                if not step_points.is_in_kit(old_rule.package_kit(student))]
    if old or not not_told:
        return []
    return [notice(
        "package-before-step-points", "the steps' checks count in these "
        "grades, but {} submitted from a package in which they did not. "
        "Announce the rule, or set kit = {} in the course file and grade "
        "again", old_rule.listed(not_told), old_rule.package_kit(not_told[0]))]
