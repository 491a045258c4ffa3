"""Lays out as much of a short report as fits into some rows.

The verdict is always shown. The facts about the student's code come next, and
the lists of events share the remaining rows. No part is ever cut.
"""

from __future__ import annotations

import textwrap
from typing import Dict, List, Sequence

from ..reports._short_report import HEADING, REMARK, Part
from ..reports.explanation import LABEL_WIDTH, printable
from .screen import BOLD, PLAIN, RED, YELLOW, Line

# The screen does not show these labels.
REGRESSION, NEW_WARNING, WARNINGS = "regression", "new warning", "warnings"
_STYLES = {REGRESSION: BOLD, HEADING: RED, REMARK: PLAIN, NEW_WARNING: YELLOW,
           WARNINGS: YELLOW}

_CAUSES = ("cause", "waiting", "exited", "noticed", "location")
_VERDICT = (REGRESSION, HEADING, REMARK, "expected", "actual", "measured",
            "hint", NEW_WARNING)
_EVENTS = ("history", "steps", "messages")
_PROSE = (*_VERDICT, "rule", "note", "also", "changed", "suspects")
# From the top of the screen to its bottom.
_LAYOUT = (REGRESSION, HEADING, REMARK, "rule", "expected", "actual",
           "measured", *_CAUSES, "seeds", "note", "hint", "changed",
           NEW_WARNING, WARNINGS, "suspects", "waits", "your log", "state",
           "disk", "also", *_EVENTS)
# In this order, each field grows to so many parts, for as long as they fit.
_ALL = 1000
_GROWTH = (*((label, 2) for label in _CAUSES), ("rule", 1), ("note", 1),
           ("seeds", 1), ("changed", 1), ("steps", 1),
           *((label, _ALL) for label in _CAUSES), (WARNINGS, 1),
           ("suspects", 1), ("waits", 2), ("your log", 2), ("disk", 1),
           ("steps", 2), ("state", 1), ("also", 1), (WARNINGS, 2), ("disk", 3),
           ("your log", _ALL))
_LAST_GROWTH = (("waits", 4), ("disk", _ALL), (WARNINGS, _ALL))
_GAP = "…"  # precedes an event if the one before it is not shown
_HANGING = 4


class _Field:
    """The parts with one label. Those ranked below `count` are shown."""

    def __init__(self, label: str, parts: Sequence[Part], width: int):
        self._label, self._parts, self._width = label, parts, width
        self.count = 0
        self.lines: List[Line] = []

    def grow(self, spare_rows: int) -> bool:
        """Shows the parts of the next rank, if there are any and they fit."""
        if all(part.rank < self.count for part in self._parts):
            return False
        lines = self._laid_out(self.count + 1)
        if len(lines) - len(self.lines) > spare_rows:
            return False
        self.count, self.lines = self.count + 1, lines
        return True

    def _laid_out(self, count: int) -> List[Line]:
        if self._label in _STYLES:
            return [Line(row, _STYLES[self._label]) for part in self._parts
                    if part.rank < count
                    for row in _wrapped(part.text, self._width, 2)]
        if self._label == "state":
            table = list(map(printable, self._parts[0].text.split("\n")))
            spare = self._width - max(map(len, table))
            if 0 <= spare < LABEL_WIDTH:  # Wrapping would mix its columns.
                indent = " " * min(spare, _HANGING)
                return [Line("  state"),
                        *(Line(indent + row) for row in table)]
        hanging = 0 if self._label in _PROSE else _HANGING
        lines: List[Line] = []
        has_gap = False
        for part in self._parts:
            if part.rank >= count:
                has_gap = True
                continue
            for row in _wrapped(part.text, self._width - LABEL_WIDTH, hanging):
                margin = "" if lines else f"  {self._label}"
                mark = _GAP if has_gap else " "
                lines.append(Line(f"{margin:<{LABEL_WIDTH - 2}}{mark} {row}"))
                has_gap = False
        return lines


def _wrapped(text: str, width: int, hanging: int) -> List[str]:
    rows: List[str] = []
    for line in map(printable, text.split("\n")):
        rows += textwrap.wrap(line, width, subsequent_indent=" " * hanging,
                              break_on_hyphens=False)
    return rows


def fit(parts: Sequence[Part], width: int, height: int) -> List[Line]:
    """The result exceeds `height` rows only if the verdict alone does."""
    fields: Dict[str, _Field] = {}
    for label in _LAYOUT:
        own_parts = [part for part in parts if part.label == label]
        fields[label] = _Field(label, own_parts, width)

    def spare_rows() -> int:
        return height - sum(len(field.lines) for field in fields.values())

    def grow(label: str, count: int) -> None:
        while fields[label].count < count and fields[label].grow(spare_rows()):
            pass

    for label in _VERDICT:
        fields[label].grow(1 << 30)
    for label, count in _GROWTH:
        grow(label, count)
    growing = [fields[label] for label in _EVENTS]
    while growing:
        shortest = min(growing, key=lambda field: len(field.lines))
        if not shortest.grow(spare_rows()):
            growing.remove(shortest)
    for label, count in _LAST_GROWTH:
        grow(label, count)
    return [line for field in fields.values() for line in field.lines]
