"""The staff, for commands that write their files before they read a course."""

from __future__ import annotations

from basics import _privacy, _staff

from . import course_file


def find() -> _staff.Staff:
    try:
        plan = course_file.find(_privacy.ROOT)
    except course_file.BadCourse:  # The commands that need the file report it.
        return _staff.Staff()
    return _staff.resolve(plan.staff, plan.path)
