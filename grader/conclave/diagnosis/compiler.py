"""Picks the errors and warnings out of the compiler's output."""

from __future__ import annotations

import os
import re
from typing import Sequence

from ..common import warning_cost
from ..common.optional import optional
from .sources import Sources

MAX_ERROR_ROWS = 20
COLUMNS = 100

_HEAD = re.compile(r"[^\s:][^:]*:\d+:(?:\d+:)? "
                   r"(?:fatal )?(?P<level>error|warning|note): ")
_QUOTE = re.compile(r"\s|$")  # gcc indents what it quotes
_CONTEXT = re.compile(r"In file included from |[^\s:]+: (In|At) "
                      r"|\s+from \S+[:,]$"
                      r"|\s+inlined from |In function |cc1: ")

Message = list[str]  # the first line, the quoted code, and any notes


def messages(text: str, level: str) -> list[Message]:
    """All "error" or all "warning" messages, each once."""
    found: list[Message] = []
    current: Message = []
    for line in text.replace(os.getcwd() + os.sep, "").splitlines():
        head = _HEAD.match(line)
        if head and head["level"] != "note":
            current = [line]
            if head["level"] == level:
                found.append(current)
        elif not _CONTEXT.match(line) and (
                head or _QUOTE.match(line) or len(current) == 1):
            current.append(line)
    return list({one[0]: one for one in found}.values())


def heading(warnings: Sequence[Message]) -> str:
    text = "\n".join(message[0] for message in warnings)
    return f"Compiler warnings ({warning_cost.of(text)}):"


def rows(lines: Sequence[str]) -> int:
    """How many rows of a terminal some lines take."""
    return sum(max(1, -(-len(line) // COLUMNS)) for line in lines)


def first_that_fit(found: Sequence[Message], most: int, name: str
                   ) -> list[str]:
    """The first messages in about so many rows, and a count of the others."""
    lines: list[str] = []
    for number, message in enumerate(found):
        left = len(found) - number
        room = most - rows(lines) - (left > 1)
        # The first line and the quoted code matter more than the notes.
        fitting = [part for part in (message, message[:3], message[:2])
                   if rows(part) <= room]
        if not fitting and lines:
            return [*lines,
                    f"... and {left} more {name}{'s' if left > 1 else ''}"]
        lines += fitting[0] if fitting else message[:1]
    return lines


def errors(text: str, sources: Sources | None = None) -> list[str]:
    """The first errors. Later ones often follow from them."""
    found = messages(text, "error")
    if found and sources:
        with optional("the search for the error's cause"):
            found = _with_cause(found, sources)
    return first_that_fit(found, MAX_ERROR_ROWS, "error")


def _with_cause(found: list[Message], sources: Sources) -> list[Message]:
    """Adds a note to the first error, if the source shows its cause."""
    from . import misplaced  # Code that compiles does not need it.
    first, *others = found
    for place in sources.places(first[0])[:1]:
        source = sources.text(place.path)
        for path in place.path, *sources.included(place.path):
            note = misplaced.unclosed(source, place.line) or \
                misplaced.unbalanced(sources.text(path))
            if note:
                file = first[0].partition(":")[0] + ":"
                return [[*first[:3], f"{path}:{note.line}: note: {note.text}"],
                        *(other for other in others
                          if not other[0].startswith(file))]
        note = misplaced.at_error(source, place.line)
        if note:
            return [[*first[:3],
                     f"{place.path}:{note.line}: note: {note.text}"], *others]
    return found
