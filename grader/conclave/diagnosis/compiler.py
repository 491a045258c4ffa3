"""Picks the errors and warnings out of the compiler's output."""

from __future__ import annotations

import os
import re
from typing import List, Sequence

MAX_ERROR_ROWS = 20
COLUMNS = 100

_HEAD = re.compile(r"[^\s:][^:]*:\d+:(?:\d+:)? "
                   r"(?:fatal )?(?P<level>error|warning|note): ")
_QUOTE = re.compile(r"\s|$")  # gcc indents what it quotes
_CONTEXT = re.compile(r"In file included from |[^\s:]+: (In|At) "
                      r"|\s+from \S+[:,]$"
                      r"|\s+inlined from |In function |cc1: "
                      r"|\d+ (warning|error)s? .*generated")

Message = List[str]  # the first line, the quoted code, and any notes


def messages(text: str, level: str) -> List[Message]:
    """All "error" or all "warning" messages, each once."""
    found: List[Message] = []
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


def rows(lines: Sequence[str]) -> int:
    """How many rows of a terminal some lines take."""
    return sum(max(1, -(-len(line) // COLUMNS)) for line in lines)


def first_that_fit(found: Sequence[Message], most: int, name: str
                   ) -> List[str]:
    """The first messages in about so many rows, and a count of the others."""
    lines: List[str] = []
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


def errors(text: str) -> List[str]:
    """The first errors. Later ones often follow from them."""
    return first_that_fit(messages(text, "error"), MAX_ERROR_ROWS, "error")
