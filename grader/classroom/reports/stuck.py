"""Where the class is stuck: a page for the middle of the term.

Each student's first test that did not pass is where they are; tests stand in the
order in which labs are built. The page counts them and says what most saw there.
It has no names and no hidden tests, so that it can be shown in the lecture.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Dict, List, Sequence

from ..results import summary
from ..results.store import Graded

MAX_PLACES = 12   # tests at which people are
MAX_SEEN = 3      # of what they saw there


@dataclass
class Place:
    """A test that is the first not to pass for some."""

    name: str
    title: str
    hint: str
    students: int = 0
    seen: "Counter[str]" = field(default_factory=Counter)


@dataclass
class Part:
    """A part of a lab, in the eyes of the class."""

    lab: str
    name: str
    points: float = 0.0     # of all students
    most: float = 0.0
    whole: int = 0          # students who have all of it
    begun: int = 0          # who have some of it


def places(graded: Sequence[Graded]) -> List[Place]:
    """Where people are, most first."""
    found: Dict[str, Place] = {}
    for one in graded:
        first = summary.first_failure(one)
        if first is None:
            continue
        place = found.setdefault(first["name"], Place(
            first["name"], first["title"], first.get("hint", "")))
        place.students += 1
        seen = str(first.get("observed") or first["status"]).split("\n")[0]
        place.seen[seen] += 1
    return sorted(found.values(), key=lambda one: (-one.students, one.name))


def parts(graded: Sequence[Graded]) -> List[Part]:
    """All parts, in the order of the labs."""
    found: Dict[str, Part] = {}
    for one in graded:
        mine: Dict[str, List[float]] = {}
        for lab, test in one.tests():
            if test.get("hidden") or not test["max_score"]:
                continue
            key = f"{lab} {test.get('part', '')}".strip()
            found.setdefault(key, Part(lab, str(test.get("part", ""))))
            sums = mine.setdefault(key, [0.0, 0.0])
            sums[0] += test["score"]
            sums[1] += test["max_score"]
        for key, (points, most) in mine.items():
            part = found[key]
            part.points += points
            part.most += most
            part.whole += points >= most > 0
            part.begun += points > 0
    return list(found.values())
