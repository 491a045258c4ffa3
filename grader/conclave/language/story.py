"""The numbered steps of a test: what it did, in order, for its report.

Lifecycle calls, faults and commands add their own steps; a test adds more by
c.note. Commands that a wait polls with are left out.
"""

from __future__ import annotations

import math
import re
from collections import deque
from contextlib import contextmanager
from contextvars import ContextVar
from itertools import groupby
from typing import Deque, Dict, Iterable, Iterator, List, NamedTuple, Tuple

from ..common.literals import plain

MAX_STEPS = 2_000  # in a trace or a page: the last ones
MAX_KEPT = 100_000 # for the report, which may end at an earlier step
SHOW_HEAD = 4      # steps shown from the start of a long story
SHOW_TAIL = 20     # and from its end
SHOW_ALIKE = 6     # steps in a row that differ in nothing but numbers; of more
                   # the first two and the last two
_NUMBERS = re.compile(r"[\d.]+")
MAX_TEXT = 160     # characters of one step
# Of each task for itself: while one waits, what others do is told.
_is_quiet = ContextVar("_is_quiet", default=False)


class Step(NamedTuple):
    number: int
    at_ms: float
    text: str
    fault: str  # the simulator's command, if it injects or ends a fault


def last_faults(steps: Iterable[Tuple[str, str]]) -> List[str]:
    """Takes (fault, line) pairs, and returns the last line of each fault."""
    last: Dict[str, str] = {}
    for fault, line in steps:
        last.pop(fault, None)
        last[fault] = line
    return [line for fault, line in last.items() if fault]


class Story:
    """Grows as the test goes."""

    def __init__(self) -> None:
        self.count = 0
        self._steps: Deque[Step] = deque(maxlen=MAX_KEPT)
        self.conclusion: List[Tuple[float, str]] = []  # a checker's reasons

    @property
    def steps(self) -> List[Tuple[float, str]]:
        """(milliseconds, text)"""
        return [(one.at_ms, plain(one.text))
                for one in list(self._steps)[-MAX_STEPS:]] + self.conclusion

    def add(self, now_ms: float, text: str, fault: str = "") -> None:
        if _is_quiet.get():
            return
        if len(text) > MAX_TEXT:
            text = text[:MAX_TEXT] + "..."
        self.count += 1
        self._steps.append(Step(self.count, now_ms, text, fault))

    @contextmanager
    def quiet(self) -> Iterator[None]:
        """This task, and those that it begins inside, add no steps."""
        before = _is_quiet.set(True)
        try:
            yield
        finally:
            _is_quiet.reset(before)

    def _numbered(self, until_ms: float) -> Iterator[Tuple[str, str]]:
        """(fault, line). A step that is repeated is one line."""
        for text, same in groupby((one for one in self._steps if one.at_ms <= until_ms),
                                  lambda one: one.text):
            first, *more = same
            yield first.fault, (f"{first.number}. {plain(text)}"
                                + f" ({len(more) + 1} times)" * bool(more))

    def faults(self, until_ms: float = math.inf) -> List[str]:
        """The lines that every shortened story should keep."""
        return last_faults(self._numbered(until_ms))

    def lines(self, until_ms: float = math.inf) -> List[str]:
        """The steps up to a time, and the conclusion. Of many similar steps, and
        of a long story, only the first and last ones and the faults are shown."""
        told = list(self._numbered(until_ms))
        faults = last_faults(told)
        lines: List[str] = []
        for _, alike in groupby((line for _, line in told),
                                lambda line: _NUMBERS.sub("0", line)):
            run = list(alike)
            lines += run if len(run) <= SHOW_ALIKE else [
                *run[:2], f"   ... {len(run) - 4} more similar steps ...", *run[-2:]]
        if len(lines) > SHOW_HEAD + SHOW_TAIL + 1:
            lines[SHOW_HEAD:-SHOW_TAIL] = [
                line for is_fault, run in groupby(lines[SHOW_HEAD:-SHOW_TAIL],
                                                  lambda line: line in faults)
                for line in (run if is_fault else ["   ... more steps ..."])]
        return lines + [text.strip() for _, text in self.conclusion]
