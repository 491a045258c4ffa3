"""An override changes what it names, by the amount that it states.

An entry either *sets* a score or *changes* it, as "-1" does. A change is no
verdict: it makes no student present, uses no free days and lets no test count.
"""

from __future__ import annotations

from typing import Any, Dict, List, Mapping, Sequence

from .overrides import Override

ROUNDING = 0.005  # Points have two decimals.


def in_order(entries: Sequence[Override]) -> List[Override]:
    """One student's entries: those that set a score, and then the changes. A
    change is left out if a later entry of its file sets all that it names."""
    changes = [over for at, over in enumerate(entries)
               if over.score.is_relative
               and not any(_replaces(later, over) for later in entries[at:])]
    return [over for over in entries if not over.score.is_relative] + changes


def _replaces(later: Override, over: Override) -> bool:
    is_set = not later.score.is_relative and later.worth is None
    if not is_set or (later.file, later.what) != (over.file, over.what):
        return False
    return set(over.tests or [over.name]) <= set(later.tests or [later.name])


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
                by_name, with_others = score > most - ROUNDING, False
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
           maxima: Mapping[str, float]) -> Dict[str, float]:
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
