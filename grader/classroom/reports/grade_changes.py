"""What the last grade of each student changed against the one before.

What the instructor's decisions for everybody have done to the class.

Each is taken away once: the marks without it are what they were before.
"""

from __future__ import annotations

import dataclasses
import pathlib
from dataclasses import dataclass
from statistics import median
from typing import Sequence

from ..marks import marks
from ..marks.overrides import EVERYBODY
from ..results import compare, store
from ..results.store import Graded
from ..roster.identity import label


def find(results: pathlib.Path) -> list[compare.Pair]:
    """Those whose points or verdicts moved."""
    changes = []
    for before in store.each(results, store.EARLIER):
        now = store.read(results / store.STUDENTS / before.student)
        if now is None:
            continue
        pair = compare.pair(before, now, hashes=False)
        if not pair.same or before.grading.refused != now.grading.refused:
            changes.append(pair._replace(why=_why(before, now)))
    return changes


def _why(before: store.Graded, now: store.Graded) -> str:
    """What the two grades did not have in common."""
    parts = []
    for name, words in (("sha256", "a new submission"),
                        ("grader", "a different kit"),
                        ("options", "different options"),
                        ("sandbox", "a different sandbox")):
        if getattr(before.grading, name) != getattr(now.grading, name):
            parts.append(words)
    if before.grading.trouble:
        parts.append("the earlier run did not finish")
    if not parts and before.grading.key != now.grading.key:
        parts.append("a different compiler, Python or environment")
    return ", ".join(parts) or ("no known cause: same submission, kit and "
                                "options")


def headline(changes: list[compare.Pair]) -> str:
    return (f"{len(changes)} result{'s' if len(changes) != 1 else ''} changed "
            "in the last regrade")


def text(changes: list[compare.Pair]) -> str:
    """changes.txt."""
    if not changes:
        return "No result changed in the last regrade.\n"
    lines = [f"{headline(changes)}:", ""]
    for change in changes:
        lines.append(f"{change.student}: {change.before:g} -> "
                     f"{change.after:g} points ({change.why})")
        lines += [*(f"    {one}" for one in compare.shown(change.tests)), ""]
    return "\n".join(lines)


@dataclass(frozen=True)
class Difference:
    """One decision, and whose marks it moved."""

    what: str
    moved: list[tuple[str, str, str]]      # student, before, after
    median: tuple[float, float]            # of the points, in per cent

    def lines(self) -> list[str]:
        return [f"{self.what}: {len(self.moved)} "
                f"grade{'s' if len(self.moved) != 1 else ''} changed; the "
                f"median went from {self.median[0]:.1f} % to "
                f"{self.median[1]:.1f} %",
                *(f"    {student}: {before} -> {after}"
                  for student, before, after in self.moved)]


def differences(graded: Sequence[Graded], policy: marks.Policy
                ) -> list[Difference]:
    """One for each decision about everybody."""
    general = [over for over in policy.overrides if over.student == EVERYBODY]
    after = marks.mark_all(graded, policy) if general else []
    found = []
    for over in general:
        before = marks.mark_all(graded, dataclasses.replace(policy, overrides=[
            one for one in policy.overrides if one is not over]))
        moved = [(label(one), _mark(old), _mark(new))
                 for one, old, new in zip(graded, before, after)
                 if (old.final, old.max_score) != (new.final, new.max_score)
                 and not new.is_missing]
        found.append(Difference(f"{over.name or 'the total'} ({over.because})",
                                moved, (_median(before), _median(after))))
    return found


def _mark(mark: marks.Mark) -> str:
    return f"{mark.final:g} of {mark.max_score:g}"


def _median(found: Sequence[marks.Mark]) -> float:
    return median([100 * mark.final / mark.max_score for mark in found
                   if mark.max_score and not mark.is_missing] or [0.0])


def differences_text(found: Sequence[Difference]) -> str:
    """differences.txt."""
    return "\n\n".join("\n".join(one.lines()) for one in found) + "\n" \
        if found else "There are no overrides for all students.\n"
