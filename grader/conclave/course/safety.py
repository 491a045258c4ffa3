"""Where the deduction for safety applies. scoring.py computes it."""

from __future__ import annotations

from typing import Dict, Optional, Sequence

from . import raft_rules
from .discover import Course
from .spec import (ANY_HARM_SINCE, EXPLORATION, SAFETY_SINCE, Lab, Test,
                   _is_since)

# Rules that only a test can report, and the first kit with such a test.
_FIRST_KIT = {"restarts": "1.13", "damage-noticed": "1.14"}


def is_in_kit(version: Optional[str]) -> bool:
    """Whether a kit has the deduction. None is this kit."""
    return _is_since(version, SAFETY_SINCE)


def runs_again(test: Test, version: Optional[str]) -> bool:
    """Whether a test that an earlier deadline has paid for can still cause the
    deduction. A randomized test does so only if it violates a safety rule."""
    is_randomized = test.kind == EXPLORATION and not test.hidden
    return test.safety or is_randomized and _is_since(version, ANY_HARM_SINCE)


def percents(courses: Sequence[Course], chosen: Sequence[Course]
             ) -> Dict[str, int]:
    """The percentage of each lab of which all tests with points are chosen."""
    names = {course.lab.name: {test.name for test in course.tests}
             for course in chosen}
    return {course.lab.name: course.lab.safety_percent for course in courses
            if all(test.name in names.get(course.lab.name, ())
                   for test in course.tests
                   if test.points or test.paid_earlier)}


def tests_of(course: Course) -> Sequence[Test]:
    """The safety tests that count."""
    return [test for test in course.tests
            if course.lab.safety_percent and test.safety
            and (test.points or test.paid_earlier)]


def rules_of(lab: Lab, version: Optional[str] = None) -> Sequence[str]:
    """The ids of the safety rules that hold in a lab, with a kit's tests."""
    shared = raft_rules.safety_rules() if "election" in lab.stages else ()
    absent = [name for name, first in _FIRST_KIT.items()
              if not _is_since(version, first)]
    return [*(name for name in shared if name not in (*lab.replaces, *absent)),
            *(rule.name for rule in lab.rules if rule.safety)]
