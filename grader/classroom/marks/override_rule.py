"""The order in which overrides apply, which no file or position affects.

The entries for "*" apply first, and a student's own apply to their result. Of
each, those that *set* a score come first, the widest first, and then the
*changes*, such as "-1", add up. A change is no verdict: it makes no student
present, uses no free days and lets no test count.
"""

from __future__ import annotations

import itertools
from dataclasses import replace
from typing import Any, Mapping, Sequence

from .overrides import EVERYBODY, LAB, SAFETY, TEST, TOTAL, Override, Score

ROUNDING = 0.005  # Points have two decimals.


def _stage(over: Override) -> tuple[bool, bool]:
    return over.student != EVERYBODY, over.score.is_relative


def in_order(entries: Sequence[Override]) -> list[Override]:
    """Gains come before losses, because no loss takes a score below 0."""
    return sorted(entries, key=lambda over: (
        _stage(over), over.score.points < 0, -len(over.tests),
        names_test(over), over.name, over.score.points, over.because))


def stages(entries: Sequence[Override]) -> list[list[Override]]:
    """A percentage is of the score at the start of its entry's stage."""
    return [list(stage)
            for _, stage in itertools.groupby(in_order(entries), _stage)]


def class_sets(entries: Sequence[Override], what: str) -> list[Override]:
    return [over for over in entries
            if over.what == what and _stage(over) == (False, False)]


def total_as_labs(entries: Sequence[Override], scores: Mapping[str, float],
                  maxima: Mapping[str, float]) -> list[Override]:
    """Divides the total that is set for the class among the labs, so that a
    student's entries for labs and tests can apply to it."""
    total = class_sets(entries, TOTAL)[0]
    points = total.score.of(0, sum(maxima.values()))
    parts = {name: round(share, 2)
             for name, share in shares(points, scores, maxima).items()}
    parts[next(iter(parts))] += round(points - sum(parts.values()), 2)
    kept = [over for over in entries if over not in class_sets(entries, TOTAL)
            and (over.student, over.what) != (EVERYBODY, LAB)]
    return kept + [replace(total, what=LAB, name=name, score=Score(share),
                           was=None) for name, share in parts.items()]


def lab_as_tests(entries: Sequence[Override], lab: Override,
                 tests: Sequence[str]) -> list[Override]:
    """The same for a lab's score, which no safety deduction reduces."""
    found = [
        replace(lab, what=TEST, name=f"lab {lab.name}", tests=tuple(tests),
                was=None),
        replace(lab, what=SAFETY, score=Score())]
    for over in entries:
        if (over.student, over.what, over.worth) == (EVERYBODY, TEST, None):
            others = tuple(name for name in over.tests if name not in tests)
            found += [replace(over, tests=others)] if others else []
        elif over is not lab:
            found.append(over)
    return found


def names_test(over: Override) -> bool:
    """Whether an entry has a test's own name, and not a part or a pattern."""
    names = [name.rpartition("/")[2] for name in over.tests]
    return names == [over.name.rpartition("/")[2]]


def is_passed(name: str, tests: Mapping[str, Mapping[str, Any]],
              entries: Sequence[Override]) -> bool:
    """Whether the entries let a test pass, for safety and for new work."""
    graded, most = tests[name]["score"], tests[name]["max_score"]
    score, by_name, with_others = graded, False, False
    for over in (over for over in entries if name in over.tests):
        if names_test(over):
            score = over.score.of(score, most)
            if not over.score.is_relative:
                # Only "full" passes a test that has no points.
                by_name = over.score.is_full or 0 < most < score + ROUNDING
                with_others = False
            elif graded < most - ROUNDING < score:
                by_name = True
        elif not over.score.is_relative:
            whole = sum(tests[other]["max_score"] for other in over.tests
                        if other in tests)
            is_full = over.score.of(0, whole) > whole - ROUNDING
            # The others' points say nothing about a test that has none.
            with_others = is_full if most else over.score.is_full and not whole
    return by_name or with_others


def shares(total: float, scores: Mapping[str, float],
           maxima: Mapping[str, float]) -> dict[str, float]:
    """Divides a new sum among tests, and moves no points between them. A loss
    takes from the earned points, and a gain first fills the missing ones."""
    before = sum(scores.values())
    if total < before:
        return {name: score * total / before for name, score in scores.items()}
    missing = {name: max(0.0, maxima[name] - scores[name]) for name in scores}
    room = sum(missing.values())
    filled = min(total - before, room)
    extra = (total - before - filled) / len(scores)
    return {name: score + extra + filled * missing[name] / (room or 1)
            for name, score in scores.items()}
