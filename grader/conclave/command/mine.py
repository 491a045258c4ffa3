"""Loads a student's own tests, in each of their formats."""

from __future__ import annotations

import pathlib
from typing import List, Sequence

from ..course import own_tests
from ..course.discover import Course
from ..course.spec import Lab, Test


def _load_scenario(path: pathlib.Path, lab: Lab) -> Sequence[Test]:
    from ..scenarios import as_test  # Most grades do not need this package.
    return as_test.load(path, lab)


def with_own_tests(root: pathlib.Path, courses: Sequence[Course]
                   ) -> List[Course]:
    """Raises BadOwnTest."""
    return own_tests.add(root, courses, {".py": own_tests.load_python,
                                         ".scenario": _load_scenario})
