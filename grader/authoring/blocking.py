"""Finds minor seeded bugs that keep much of a lab's tests from running."""

from __future__ import annotations

from typing import Iterable, Sequence

from conclave.bugs.planted import MINOR, Bug, Planted
from conclave.course.spec import Test

MAX_PERCENT = 15
_LAZY = ("wasted work", "overload")  # Such a bug may skip the point of a lab.


def is_slip(bug: Planted) -> bool:
    return (isinstance(bug, Bug) and bug.harm == MINOR
            and bug.breaks not in _LAZY)


def blocked_percent(tests: Sequence[Test], failed: Iterable[str]) -> float:
    """The share of the points whose tests need a test in `failed`."""
    lost, points = set(failed), 0
    for test in tests:  # A test is listed after its prerequisites.
        if lost.intersection(test.needs):
            lost.add(test.name)
            points += test.points
    return 100 * points / max(1, sum(test.points for test in tests))
