"""Catches what goes wrong when a course keeps its own fork of the kit."""

from __future__ import annotations

import contextlib
import pathlib
from typing import Sequence

from basics.git import conflict_line
from conclave.course import inputs
from conclave.course.course_file import CourseFile

from .tracked import Trouble, is_tracked, tracked


def refuse_conflicts(root: pathlib.Path, plan: CourseFile) -> None:
    """Raises Trouble if a merge has left its markers in the kit, or in the
    course's tests."""
    paths = set()
    with contextlib.suppress(Trouble):  # A package that needs git says so.
        paths = {root / name for name in tracked(root)}
    for directory in filter(None, (plan.tests, plan.hidden)):
        paths.update(directory / name for name in inputs.test_files(directory))
    places = []
    for path in sorted(filter(pathlib.Path.is_file, paths)):
        if line := conflict_line(path.read_bytes()):
            places.append(f"{path}:{line}".removeprefix(f"{root}/"))
    if places:
        raise Trouble("\n  ".join([
            "these files have conflict markers from a merge, so nothing was "
            "written. Resolve the conflicts first:", *places]))


def origin(course: str, labs: Sequence[str]) -> str:
    """What a package was built from. `course` names its file, or is empty."""
    source = f"from the course file {course}" if course else \
        "without a course file"
    return f"This package was built {source}. Its labs: {', '.join(labs)}."


def tracked_secret(plan: CourseFile) -> list[str]:
    if plan.secret and is_tracked(plan.secret):
        return [f"warning: git tracks the secret {plan.secret}, so every "
                "clone has it; remove it with git rm --cached, and create a "
                "new one before you grade"]
    return []
