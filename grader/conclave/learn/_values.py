"""Adds the values of a failed run to the lines of a diff.

stepping/_annotations.py writes them. A file gets none unless its text is the
one that was recorded.
"""

from __future__ import annotations

import bisect
import hashlib
import re
import textwrap
from typing import Any, Dict, Iterator, List, Mapping, Sequence, Tuple

from .history import Change
from .screen import BOLD, CYAN, DIM, GREEN, PLAIN, RED, YELLOW, Line
from .session import Session

_STYLES = {"+": GREEN, "-": RED, "@": CYAN}
_HUNK = re.compile(r"@@ \S+ \+(\d+)")
_MAX_INDENT = 16


def introduction(session: Session) -> List[Line]:
    """Says whose values follow, or why there are none."""
    values = session.values
    if "files" in values:
        return [Line(f"After each => is what the line above it did when "
                     f"{values['test']} failed. A line that ran several times "
                     "in a call shows its last recorded pass.", DIM)]
    if values:
        return [Line(f"The lines have no values, because "
                     f"{values['unrecorded']}.", YELLOW)]
    if session.failed_step():
        return [Line("Recording the values of the failed run...", YELLOW)]
    return []


def diff(change: Change, values: Mapping[str, Any], width: int) -> List[Line]:
    recorded = values.get("files", {}).get(change.name)
    text = (change.new or b"").decode("utf-8-sig", errors="replace")
    if not recorded or \
            recorded["digest"] != hashlib.sha256(text.encode()).hexdigest():
        recorded = {"functions": [], "lines": {}}
    rows = list(_numbered(change))
    notes = recorded["lines"]
    headings = _headings(rows, recorded["functions"], notes)
    lines: List[Line] = []
    for index, (number, row) in enumerate(rows):
        lines += _wrapped(headings.get(index, ""), "== ", width, BOLD)
        lines.append(Line(row, _STYLES.get(row[:1], PLAIN)))
        if row.startswith(("+", " ")):
            code = row[1:].expandtabs()
            indent = min(len(code) - len(code.lstrip()), _MAX_INDENT) + 3
            lines += _wrapped(notes.get(str(number), ""),
                              " " * indent + "=> ", width, YELLOW)
    return lines


def _numbered(change: Change) -> Iterator[Tuple[int, str]]:
    """Each row of the diff with its line in the current file. A removed line
    has the number of the line before it, and the head of a hunk has 0."""
    number = 0
    for row in change.diff():
        hunk = _HUNK.match(row)
        if hunk:
            number = int(hunk[1]) - 1
        elif not row.startswith("-"):
            number += 1
        yield 0 if hunk else number, row


def _headings(rows: Sequence[Tuple[int, str]], functions: Sequence[Any],
              notes: Mapping[str, str]) -> Dict[int, str]:
    """By the index of a function's first row. A function that is only the
    context of another one's change needs none, unless it has values."""
    numbers = [number for number, row in rows if row.startswith(("+", " "))]
    indexes = [index for index, (_, row) in enumerate(rows)
               if row.startswith(("+", " "))]
    headings = {}
    for first, last, heading in functions:
        own = indexes[bisect.bisect_left(numbers, first):
                      bisect.bisect_right(numbers, last)]
        if own and any(row.startswith(("+", "-")) or str(number) in notes
                       for number, row in rows[own[0]:own[-1] + 1]):
            headings[own[0]] = heading
    return headings


def _wrapped(text: str, prefix: str, width: int, style: str) -> List[Line]:
    return [Line(row, style) for row in textwrap.wrap(
        text, max(width, len(prefix) + _MAX_INDENT), initial_indent=prefix,
        subsequent_indent=" " * len(prefix), break_on_hyphens=False)]
