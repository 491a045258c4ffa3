"""What the last grade of each student changed against the one before.

What the instructor's decisions for everybody have done to the class.

Each of them is taken away once: the marks without it are what they were before.
"""

from __future__ import annotations

import pathlib
from dataclasses import dataclass
from typing import List, Optional, Sequence, Tuple

from ..marks import marks
from ..marks.lateness import Late
from ..marks.overrides import EVERYBODY, Override
from ..results import compare, store
from ..results.store import Graded
from .items import median


@dataclass(frozen=True)
class Change:
    """One student's results, before and after."""

    student: str
    before: float
    after: float
    why: str            # what was different about the second grade
    tests: List[str]    # that went otherwise

    def lines(self) -> List[str]:
        head = (f"{self.student}: {self.before:g} -> {self.after:g} points "
                f"({self.why})")
        return [head, *(f"    {one}" for one in compare.shown(self.tests))]


def find(results: pathlib.Path) -> List[Change]:
    """Those whose points or verdicts moved."""
    changes = []
    for now in store.read_all(results):
        before = store.read(results / store.EARLIER / now.student)
        if before is None:
            continue
        tests = compare.differences(before.result, now.result, hashes=False)
        if tests or before.score != now.score or \
                before.meta.get("refused") != now.meta.get("refused"):
            changes.append(Change(now.student, before.score, now.score,
                                  _why(before, now), tests))
    return changes


def _why(before: store.Graded, now: store.Graded) -> str:
    """What the two grades did not have in common."""
    parts = []
    for name, words in (("sha256", "another submission"),
                        ("grader", "another kit"),
                        ("options", "other options"),
                        ("sandbox", "another sandbox")):
        if before.meta.get(name) != now.meta.get(name):
            parts.append(words)
    if before.meta.get("trouble"):
        parts.append("the one before had come to no verdict")
    return ", ".join(parts) or "the same submission, kit and options!"


def headline(changes: List[Change]) -> str:
    return ("1 grade differs" if len(changes) == 1 else
            f"{len(changes)} grades differ") + " from the one before"


def text(changes: List[Change]) -> str:
    """changes.txt."""
    if not changes:
        return "No grade differs from the one before it.\n"
    lines = [f"{headline(changes)}:", ""]
    for change in changes:
        lines += change.lines() + [""]
    return "\n".join(lines)


@dataclass(frozen=True)
class Difference:
    """One decision, and whose marks it moved."""

    what: str
    moved: List[Tuple[str, str, str]]      # student, before, after
    median: Tuple[float, float]            # of the share of points, in per cent

    def lines(self) -> List[str]:
        return [f"{self.what}: {len(self.moved)} mark"
                f"{'s' * (len(self.moved) != 1)} moved, the median from "
                f"{self.median[0]:.1f} % to {self.median[1]:.1f} %",
                *(f"    {student}: {before} -> {after}"
                  for student, before, after in self.moved)]


def differences(graded: Sequence[Graded], late: Optional[Late],
                overrides: Sequence[Override]) -> List[Difference]:
    """One for each decision about everybody."""
    after = marks.mark_all(graded, late, overrides)
    found = []
    for over in overrides:
        if over.student != EVERYBODY:
            continue
        before = marks.mark_all(graded, late,
                                [one for one in overrides if one is not over])
        moved = [(old.student, _mark(old), _mark(new))
                 for old, new in zip(before, after)
                 if (old.final, old.max_score) != (new.final, new.max_score)]
        what = f"{over.name or 'the total'} ({over.because})"
        found.append(Difference(what, moved, (_median(before), _median(after))))
    return found


def _mark(mark: marks.Mark) -> str:
    return f"{mark.final:g} of {mark.max_score:g}"


def _median(found: Sequence[marks.Mark]) -> float:
    return median([100 * mark.final / mark.max_score for mark in found
                   if mark.max_score] or [0.0])


def differences_text(found: Sequence[Difference]) -> str:
    """differences.txt."""
    return "\n\n".join("\n".join(one.lines()) for one in found) + "\n" \
        if found else "No decision is about everybody.\n"
