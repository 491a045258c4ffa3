"""Adds the values of a failed run to the lines of a diff.

stepping/line_values.py writes them. A file gets none unless its text is the
one that was recorded.
"""

from __future__ import annotations

import hashlib
import re
import textwrap
from typing import Any, Iterator, Mapping, Sequence

from .history import Change
from .screen import BOLD, CYAN, DIM, GREEN, PLAIN, RED, YELLOW, Line
from .session import Session
from .terminal import NOTE

_STYLES = {"+": GREEN, "-": RED, "@": CYAN}
_HUNK = re.compile(r"@@ \S+ \+(\d+)")
_PLACEHOLDER = re.compile(r"-\s*/\* Your [a-z ]+ here\b[^*]*\*/\s*")
_MAX_INDENT = 16

Function = tuple[int, int, str]  # its first and last line, and its heading
Notes = Mapping[str, tuple[int, str]]  # by line, in the order of execution


def introduction(session: Session, older: int) -> list[Line]:
    """Says whose values follow, or why there are none. `older` is an earlier
    checkpoint than the one that is shown, or 0."""
    values = session.values
    if "files" in values:
        lines = [Line(f"Each function shows one call from {values['test']}. "
                      "3x: the line ran 3 times. After =>: its values in each "
                      "pass (- is none or no change, ? is not shown).", DIM)]
        if older:
            lines.append(Line("The bug may be in older lines. To add them, "
                              f"press p or use --changes {older}.", DIM))
        return lines
    if values:
        return [Line(f"The lines have no values, because "
                     f"{values['unrecorded']}.", YELLOW)]
    if session.failed_step():
        return [Line("Recording the values of the failed run...", YELLOW)]
    return []


def diff(change: Change, values: Mapping[str, Any], width: int) -> list[Line]:
    """With values, only the changed functions and other changed lines."""
    recorded = values.get("files", {}).get(change.name)
    text = (change.new or b"").decode("utf-8-sig", errors="replace")
    rows = list(_numbered(change))
    if recorded and \
            recorded["digest"] == hashlib.sha256(text.encode()).hexdigest():
        return _with_values(rows, recorded, width)
    lines = [Line(row, _STYLES.get(row[:1], PLAIN)) for _, row in rows]
    if lines and text and "files" in values and change.name.endswith(".c"):
        reason = "it has changed since the run" if recorded else \
            "the recording of the run does not include it"
        lines.insert(0, Line(f"This file has no values, because {reason}.",
                             YELLOW))
    return lines


def _call(recorded: Mapping[str, Any], function: Function, added: Sequence[int]
          ) -> tuple[str, Notes]:
    """The heading and the notes of a function's most relevant call that ran
    an added line, or else of its most relevant one."""
    first, last, heading = function
    wanted = {str(line) for line in added if first <= line <= last}
    own = {line: note for line, note in recorded["lines"].items()
           if first <= int(line) <= last}
    calls = [(heading, own), *recorded.get("others", {}).get(str(first), ())]
    calls.sort(key=lambda call: not any(
        call[1][line][0] for line in wanted & call[1].keys()))
    heading, notes = calls[0]
    if len(calls) > 1:
        notes = {**notes, **_fork(notes, calls[1][1], wanted)}
    return heading, notes


def _fork(notes: Notes, other: Notes, wanted: set[str]) -> Notes:
    """Adds another call's values at the last line that both calls share,
    because the call that is shown may be the healthy one."""
    shared = ""
    for line, other_line in zip(_executed(notes), _executed(other)):
        if line == other_line:
            shared = line
        elif shared in wanted and \
                other[shared][1] not in ("", notes[shared][1]):
            count, note = notes[shared]
            return {shared: (count, f"{note} (another execution continues "
                                    f"elsewhere: {other[shared][1]})")}
        else:
            break
    return {}


def _executed(notes: Notes) -> list[str]:
    return [line for line, (count, _) in notes.items() if count]


def _with_values(rows: Sequence[tuple[int, str]], recorded: Mapping[str, Any],
                 width: int) -> list[Line]:
    functions, in_functions = _headings(rows, recorded["functions"])
    added = [number for number, row in rows if row.startswith("+")]
    notes: Notes = {}
    lines: list[Line] = []
    for index, (number, row) in enumerate(rows):
        if index in functions:
            heading, notes = _call(recorded, functions[index], added)
            lines += _wrapped(heading, "== ", width, BOLD)
        is_context = row.startswith(" ") and index not in in_functions
        is_filler = not row[1:].strip() or _PLACEHOLDER.fullmatch(row)
        if row.startswith("@"):
            if index - 1 in in_functions and index + 1 in in_functions \
                    and index + 1 not in functions:
                lines.append(Line("      ...", DIM))
        elif not (is_context or is_filler):
            count, note = (0, "") if row.startswith("-") else \
                notes.get(str(number), (0, ""))
            lines += _annotated(row, count, note, width)
    return lines


def _annotated(row: str, count: int, note: str, width: int) -> list[Line]:
    """The note shares the row of its code if it fits."""
    gutter = f"{count}x" if count else ""
    code, style = f"{gutter:>4} {row}", _STYLES.get(row[:1], PLAIN)
    if note and len((code + NOTE + note).expandtabs()) <= width:
        return [Line(code + NOTE + note, style)]
    text = row[1:].expandtabs()
    indent = min(len(text) - len(text.lstrip()), _MAX_INDENT) + 8
    return [Line(code, style),
            *_wrapped(note, " " * indent + "=> ", width, YELLOW)]


def _numbered(change: Change) -> Iterator[tuple[int, str]]:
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


def _headings(rows: Sequence[tuple[int, str]], functions: Sequence[Any]
              ) -> tuple[dict[int, Function], set[int]]:
    """The changed functions, by the index of their first row, and the indexes
    of all their rows."""
    headings, in_functions = {}, set()
    for first, last, heading in functions:
        # A line that was removed after the last one is outside the function.
        own = [index for index, (number, row) in enumerate(rows)
               if first <= number < last
               or number == last and not row.startswith("-")]
        if any(rows[index][1].startswith(("+", "-")) for index in own):
            headings[own[0]] = first, last, heading
            in_functions.update(own)
    return headings, in_functions


def _wrapped(text: str, prefix: str, width: int, style: str) -> list[Line]:
    return [Line(row, style) for row in textwrap.wrap(
        text, max(width, len(prefix) + _MAX_INDENT), initial_indent=prefix,
        subsequent_indent=" " * len(prefix), break_on_hyphens=False)]
