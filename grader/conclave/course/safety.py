"""Where the deduction for safety applies. scoring.py computes it."""

from __future__ import annotations

from typing import Dict, Optional, Sequence

from . import raft_rules
from ._kit_changes import Change
from .discover import Course
from .spec import EXPLORATION, Lab, Test

# Rules that only a test can report.
_NEWER_RULES = {"restarts": Change.RULE_RESTARTS, "damage-noticed": Change.RULE_DAMAGE_NOTICED}


def is_in_kit(version: Optional[str]) -> bool:
    """Whether a kit has the deduction. None is this kit."""
    return Change.SAFETY_SHARE.is_in(version)


def runs_again(test: Test, version: Optional[str]) -> bool:
    """Whether a test that an earlier deadline has paid for can still cause the
    deduction. A randomized test does so only if it violates a safety rule."""
    is_randomized = test.kind == EXPLORATION and not test.hidden
    return test.safety or is_randomized and Change.RANDOMIZED_TESTS_RUN_AGAIN.is_in(version)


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
    absent = [name for name, change in _NEWER_RULES.items() if not change.is_in(version)]
    return [*(name for name in shared if name not in (*lab.replaces, *absent)),
            *(rule.name for rule in lab.rules if rule.safety)]
