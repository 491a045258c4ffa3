"""The staff, for commands that write their files before they read a course."""

from __future__ import annotations

from basics import privacy, staff_accounts

from . import course_file


def find() -> staff_accounts.Staff:
    try:
        plan = course_file.find(privacy.ROOT)
    except course_file.BadCourse:  # The commands that need the file report it.
        return staff_accounts.Staff()
    return staff_accounts.resolve(plan.staff, plan.path)
