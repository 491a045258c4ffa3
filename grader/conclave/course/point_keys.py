"""Reads the keys `parts`, `drop` and `points` of a section, for syllabus.py.

Every function raises ValueError for an entry that cannot be used.
"""

from __future__ import annotations

import fnmatch
import pathlib
from typing import Sequence

from basics import step_names

from . import released, discover
from .course_file import Assignment, with_name, suggest
from .spec import _KIT_SUFFIX, Test

_ROOT = pathlib.Path(__file__).resolve().parents[3]
OPTIONAL_PART = "optional"  # see optional_steps.py


def dropped(wanted: Assignment, public: Sequence[Test],
            ignored: Sequence[str] = ()) -> set[str]:
    """The public tests that `parts` and `drop` leave out."""
    # `parts` chooses among the kit's parts; those that the course adds stay.
    names = {test.name for test in public
             if wanted.parts and not optional_step(test)
             and test.part not in (*wanted.parts, discover.COURSE_PART)}
    for pattern in wanted.drop:
        if pattern not in ignored:
            names.update(test.name for test
                         in matching("drop", pattern, wanted.name, public))
    return names


def optional_step(test: Test) -> str | None:
    """The step's label, if the course has made its check a test."""
    is_assigned = test.from_course and test.part == OPTIONAL_PART
    return test.step if is_assigned else None


def selected(pattern: str, lab: str, tests: Sequence[Test]) -> list[Test]:
    """The tests that a name, a part, an optional step or a pattern selects."""
    short = pattern.removeprefix(f"{lab}/")
    return [test for test in tests if short in (test.part, optional_step(test))
            or fnmatch.fnmatchcase(test.name, short)]


def matching(key: str, pattern: str, lab: str, tests: Sequence[Test]
             ) -> list[Test]:
    """selected(), which must not be empty."""
    # If a hidden test has taken a name, the keys still mean the kit's test.
    found = selected(pattern, lab, tests) or \
        selected(pattern + _KIT_SUFFIX, lab, tests)
    if not found:
        short = pattern.removeprefix(f"{lab}/")
        names = [test.name for test in tests]
        advice = suggest(short, names)
        written = with_name(lab, key, pattern)
        if written != pattern:
            advice = ("`points` takes only optional steps that have a check, "
                      "and `drop` only assigned ones; name tests instead")
        elif "-" in short and short.replace("-", "_") not in names:
            advice = step_names.suggestion(
                short, _ROOT.glob(f"labs/*-{lab}")) or advice
        raise ValueError(f"{key}: '{written}' matches no test or part that "
                         f"is graded; {advice}")
    return found


def named_only(wanted: Assignment, tests: Sequence[Test], new: Sequence[Test]
               ) -> set[str]:
    """The tests of the entries in `points` that match none of `new`."""
    names: set[str] = set()
    for pattern in wanted.points:
        if not selected(pattern, wanted.name, new):
            names.update(test.name for test
                         in selected(pattern, wanted.name, tests))
    return names


def read(wanted: Assignment, tests: Sequence[Test], public: Sequence[Test]
         ) -> dict[str, int]:
    """The new points of each of `tests` that `points` mentions. `public` has
    all of the lab's public tests."""
    in_parts = {test._listed_name for test in public
                if not wanted.parts or test.part in wanted.parts}
    known = released.test_names(wanted.name)
    points: dict[str, int] = {}
    totals: list[tuple[int, list[Test]]] = []  # of parts and optional steps
    for pattern, number in wanted.points.items():
        short = pattern.removeprefix(f"{wanted.name}/")
        if short in known and short not in in_parts and \
                not selected(pattern, wanted.name, tests):
            continue  # It is gone, or has moved. lab_doubts.py warns of it.
        found = matching("points", pattern, wanted.name, tests)
        # A worked exercise gets points only if nothing else matches.
        found = [test for test in found if test.points] or found
        if short in (found[0].part, optional_step(found[0])):
            totals.append((number, found))
        else:
            _add(points, {test.name: number for test in found})
    # A stored file may name a test that has since moved into a part.
    named = set(points)
    for total, found in totals:
        others = [test for test in found if test.name not in named]
        if total < len(others):  # The part may have gained tests.
            ages = [*known, *(test.name for test in others)]
            others.sort(key=lambda test: ages.index(test.name))
            _add(points, {test.name: int(rank < total)
                          for rank, test in enumerate(others)})
        elif others:
            _add(points, _shares(total, others))
    return points


def _add(points: dict[str, int], more: dict[str, int]) -> None:
    for name in more:
        if name in points:
            raise ValueError(f"points: '{name}' is set twice")
    points.update(more)


def _shares(total: int, tests: Sequence[Test]) -> dict[str, int]:
    """Divides `total` in proportion to the tests' points, at least 1 each."""
    shares = {test.name: 1 for test in tests}
    for _ in range(total - len(tests)):
        test = max(tests, key=lambda one:
                   one.points / (2 * shares[one.name] + 1))
        shares[test.name] += 1
    return shares
