"""Decides whether a grade fell although no command asked for it.

A command asks for a change by grading new work, or by naming or withdrawing a
file. Naming a file does not ask for an entry to vanish, or for a replaced
value to return: that is what an overwritten file or an old command looks like.
"""

from __future__ import annotations

import collections
from typing import Counter, Dict, Sequence, Set, Tuple

from ..results.sources import LATE, MANUAL, OVERRIDES, ROSTER, Requests
from . import rows
from .rows import Row

# The kinds of input file that can change a column. Only grading changes the
# tests and the options.
_KINDS: Dict[str, Set[str]] = {
    "points": {MANUAL}, "decisions": {OVERRIDES}, "partner": {OVERRIDES},
    "gradebook": {ROSTER}, "submitted": {ROSTER, LATE},
    "deadline": {ROSTER, LATE}, "lateness": {LATE}, "work": set(),
    "calculation": {MANUAL, OVERRIDES, ROSTER, LATE}}


def is_unrequested(history: Sequence[Row], after: Row, requests: Requests
                   ) -> bool:
    """`history` has the student's reported rows, the oldest first."""
    graded = [row for row in history
              if row["grade"] not in (rows.PENDING, rows.DROPPED)]
    if not graded or not _has_fallen(graded[-1], after):
        return False
    if after["grade"] == rows.REMOVED:
        return not requests.withdrawn
    causes = rows.causes(graded[-1], after)
    return not causes or not all(
        _is_requested(name, causes, graded, after, requests)
        for name in causes if name in _KINDS)


def _has_fallen(before: Row, after: Row) -> bool:
    if after["grade"] in (rows.PENDING, rows.EXCUSED, rows.DROPPED):
        return False
    (old, old_maximum), (new, maximum) = _points(before), _points(after)
    return before["grade"] == rows.EXCUSED or new < old or \
        0 < new == old and maximum > old_maximum


def _points(row: Row) -> Tuple[float, float]:
    points, _, maximum = row["grade"].partition(" of ")
    return (float(points), float(maximum)) if maximum else (0.0, 0.0)


def _is_requested(name: str, causes: Sequence[str], history: Sequence[Row],
                  after: Row, requests: Requests) -> bool:
    old, new, kinds = history[-1][name], after[name], _KINDS[name]
    if name == "lateness" and {"submitted", "deadline"} & set(causes) or \
            name in ("work", "submitted", "deadline") and "partner" in causes:
        return True  # The other column decides.
    if name == "deadline" and new > old:  # the first one, or an extension
        return True
    if kinds & requests.edited:
        return False
    if kinds & requests.withdrawn:
        return True
    has_vanished = not new or name in ("points", "decisions") and \
        bool(_subjects(old) - _subjects(new))
    if has_vanished or any(row.get(name) == new for row in history):
        return False
    if name == "submitted" and not history[-1]["deadline"]:
        return True
    return bool(kinds & requests.given) or "work" in causes and \
        name in ("work", "submitted", "calculation")


def _subjects(entries: str) -> Counter[str]:
    return collections.Counter(entry.partition(": ")[0] for entry
                               in entries.split(rows.SEPARATOR) if entry)
