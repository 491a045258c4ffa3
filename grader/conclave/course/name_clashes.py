"""Tests that share a name.

A new kit must not take a name from a course or a student. If their test has
the name of one of the kit's, theirs keeps
the name, and the kit's gets spec._KIT_SUFFIX. The kit's test keeps its step,
its seeds and its place in the lists of released kits.
"""

from __future__ import annotations

import inspect
from dataclasses import replace
from typing import TYPE_CHECKING, Iterable, Sequence

from ..common.tracebacks import place
from .spec import _KIT_SUFFIX, Test

if TYPE_CHECKING:
    from .discover import Course


def resolved(course: Course, kit_packages: Sequence[str]) -> Course:
    """Renames each test or check from `kit_packages` whose name a later test
    of `course` has too. Other duplicates remain."""
    tests = [*course.lab.checks, *course.tests]
    names = [test.name for test in tests]
    if len(set(names)) == len(names):
        return course
    for later, name in enumerate(names):
        first = names.index(name)
        if first == later or tests[first].name != name:
            continue
        package = tests[first].function.__module__.partition(".")[0]
        if package not in kit_packages:
            continue
        module = tests[later].function.__module__
        for index, test in enumerate(tests[:later]):
            if test.function.__module__ != module:
                tests[index] = _with_suffix(test, name)
        tests[later] = tests[later]._with(takes_kit_name=True)
    count = len(course.lab.checks)
    lab = replace(course.lab, checks=tuple(tests[:count]))
    return replace(course, lab=lab, tests=tuple(tests[count:]))


def _with_suffix(test: Test, name: str) -> Test:
    """The test with the suffix wherever it mentions `name`."""

    def renamed(other: str) -> str:
        return other + _KIT_SUFFIX if other == name else other

    return test._with(
        name=renamed(test.name),
        needs=tuple(map(renamed, test.needs)),
        behind=tuple(map(renamed, test.behind)),
    )


def lost_tests(courses: Iterable[Course]) -> list[str]:
    """A warning for each test that a later function has replaced."""
    warnings = []
    for course in courses:
        for test in course.lab.with_checks(course.tests):
            for line in test.replaces_lines:
                code = inspect.unwrap(test.function).__code__
                warnings.append(
                    f"{place(code.co_filename, line)}: this test does not run "
                    f"and gives no points, because line {code.co_firstlineno} "
                    f"defines {test.function.__name__} again; rename one of "
                    "the two functions"
                )
    return warnings


def renamed_tests(courses: Iterable[Course]) -> list[str]:
    """A note for each test of the kit that has given up its name."""
    notes = []
    for course in courses:
        for test in course.lab.with_checks(course.tests):
            if test.takes_kit_name:
                notes.append(
                    f"{course.lab.name}/{test.name} is an added test; the "
                    "kit's test of that name is called "
                    f"{test.name}{_KIT_SUFFIX}"
                )
    return notes
