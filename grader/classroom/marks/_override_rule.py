"""An override changes what it names, by the amount that it states.

An entry either *sets* a score or *changes* it, as "-1" does. A change is no
verdict on the work: it does not make a student present, use up free days or
make a test count. docs/manual-points.md#overrides has the rule for instructors.
"""

from __future__ import annotations

from typing import Any, Dict, List, Mapping, Sequence

from .overrides import Override

ROUNDING = 0.005  # Points have two decimals.
Tests = Mapping[str, Mapping[str, Any]]  # a student's results, by name


def in_order(overrides: Sequence[Override]) -> List[Override]:
    """One student's entries: those that set a score, and then the changes.
    A change is left out if a later entry of its file sets all that it names."""
    changes = [over for at, over in enumerate(overrides) if over.score.is_relative
               and not any(_replaces(later, over) for later in overrides[at + 1:])]
    return [over for over in overrides if not over.score.is_relative] + changes


def _replaces(later: Override, over: Override) -> bool:
    is_set = not later.score.is_relative and later.worth is None
    if not is_set or (later.file, later.what) != (over.file, over.what):
        return False
    return set(over.tests or [over.name]) <= set(later.tests or [later.name])


def names_test(over: Override) -> bool:
    """Whether an entry has a test's own name, and not a part or a pattern."""
    return [name.rpartition("/")[2] for name in over.tests] == [over.name.rpartition("/")[2]]


def is_passed(name: str, tests: Tests, entries: Sequence[Override]) -> bool:
    """Whether the entries make a test count as passed, for safety and new work."""
    graded, most = tests[name]["score"], tests[name]["max_score"]
    score, by_name, with_others = graded, False, False
    for over in (over for over in entries if name in over.tests):
        if names_test(over):
            score = over.score.of(score, most)
            if not over.score.is_relative:
                by_name, with_others = score > most - ROUNDING, False
            elif graded < most - ROUNDING < score:
                by_name = True
        elif not over.score.is_relative:
            whole = sum(tests[other]["max_score"] for other in over.tests if other in tests)
            if whole:  # Their points say nothing about a test that has none.
                with_others = most > 0 and over.score.of(0, whole) > whole - ROUNDING
            else:
                with_others = over.score.is_full
    return by_name or with_others


def shares(total: float, scores: Mapping[str, float], maxima: Mapping[str, float]
           ) -> Dict[str, float]:
    """Divides a new sum among tests, without moving points from one to another.
    A loss takes from the earned points, and a gain first fills the missing ones."""
    before = sum(scores.values())
    if total < before:
        return {name: score * total / before for name, score in scores.items()}
    missing = {name: max(0.0, maxima[name] - scores[name]) for name in scores}
    room = sum(missing.values())
    filled = min(total - before, room)
    extra = (total - before - filled) / len(scores)
    return {name: score + extra + (filled * missing[name] / room if room else 0.0)
            for name, score in scores.items()}
