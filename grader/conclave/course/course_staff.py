"""The staff, for commands that write their files before they read a course."""

from __future__ import annotations

import sys
from pathlib import Path

from basics import existing_access, privacy, staff_accounts

from . import course_file


def find() -> staff_accounts.Staff:
    try:
        plan = course_file.find(privacy.ROOT)
    except course_file.BadCourse:  # The commands that need the file report it.
        return staff_accounts.Staff()
    return staff_accounts.resolve(plan.staff, plan.path)


def close_solutions(root: Path, hidden: Path | None = None) -> None:
    """Every command of the staff starts with this call. `hidden` is a
    directory of hidden tests that the command line names."""
    if not (root / "solution").is_dir():
        return
    try:
        plan = course_file.find(root)
    except course_file.BadCourse:
        return  # A typo in the file must not shut the colleagues out.
    staff = staff_accounts.resolve(plan.staff, plan.path)
    for note in existing_access.close_solutions(
            root, staff, plan.hidden, hidden):
        print(note, file=sys.stderr, flush=True)
