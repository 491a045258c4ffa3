"""The numbered steps of a test: what it did, in order, for its report.

Lifecycle calls, faults and commands add their own steps; a test adds more by
c.note. Commands that a wait polls with are left out.
"""

from __future__ import annotations

import re
from contextlib import contextmanager
from contextvars import ContextVar
from itertools import groupby
from typing import Iterator, List, Tuple

MAX_STEPS = 2_000  # kept; a test with more shows its first ones
SHOW_HEAD = 4      # steps shown from the start of a long story
SHOW_TAIL = 20     # and from its end
SHOW_ALIKE = 6     # steps in a row that differ in nothing but numbers; of more
                   # the first two and the last two
_NUMBERS = re.compile(r"[\d.]+")
MAX_TEXT = 160     # characters of one step
# Of each task for itself: while one waits, what others do is told.
_is_quiet = ContextVar("_is_quiet", default=False)


class Story:
    """Grows as the test goes."""

    def __init__(self) -> None:
        self.steps: List[Tuple[float, str]] = []  # (milliseconds, text)

    def add(self, now_ms: float, text: str) -> None:
        if _is_quiet.get() or len(self.steps) >= MAX_STEPS:
            return
        if len(text) > MAX_TEXT:
            text = text[:MAX_TEXT] + "..."
        self.steps.append((now_ms, text))

    @contextmanager
    def quiet(self) -> Iterator[None]:
        """This task, and those that it begins inside, add no steps."""
        before = _is_quiet.set(True)
        try:
            yield
        finally:
            _is_quiet.reset(before)

    def lines(self) -> List[str]:
        """Numbered; what was done again and again is one line, of many that are
        alike the first and last are shown, and the middle of a long story is
        left out."""
        told: List[str] = []
        number = 1
        for text, same in groupby(text for _, text in self.steps):
            count = len(list(same))
            told.append(f"{number}. {text}" if count == 1 else
                        f"{number}. {text} ({count} times)")
            number += count
        lines: List[str] = []
        for _, alike in groupby(told, lambda text: _NUMBERS.sub("0", text)):
            run = list(alike)
            lines += run if len(run) <= SHOW_ALIKE else [
                *run[:2], f"   ... {len(run) - 4} more similar steps ...", *run[-2:]]
        if len(lines) <= SHOW_HEAD + SHOW_TAIL + 1:
            return lines
        return lines[:SHOW_HEAD] + ["   ... more steps ..."] + lines[-SHOW_TAIL:]
