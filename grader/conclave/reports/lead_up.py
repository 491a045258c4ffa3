"""The fields that show what led up to a failure: `fault` and `requests`.

They take the rows of less useful lines, such as the first steps, so that they
do not make the screen longer.
"""

from __future__ import annotations

import itertools
from typing import Iterable, List, Optional, Tuple

from ..course.results import TestResult
from ..observed import exchanges
from .explanation import (_LAST_STEPS, LABEL_WIDTH, Fields, _events, _indented,
                          _last_events, fit, rows)

_OMITTED = "... (the replay has the earlier steps)"
_TOP_LINES = 12  # A fault among so many first lines is near enough to the top.


def add_to(full: Fields, test: TestResult, columns: int) -> None:
    """Adds both fields for a screen that scrolls. It grows only if there are
    too few steps to make room."""
    evidence, width = test.evidence, columns - LABEL_WIDTH
    height, steps = _height(full, columns), full.get("steps", [])
    if evidence.last_fault:
        full["fault"] = _indented([evidence.last_fault.strip()], width)
    if evidence.requests:
        full["requests"] = _indented(evidence.requests, width)
        full["messages"] = other_messages(full, test, columns)
    for count in range(len(steps), _LAST_STEPS - 1, -1):
        if _height(full, columns) <= height:
            break
        kept = _last_events("steps", steps, count, evidence.fault_steps)
        full["steps"] = steps if kept == steps else [_OMITTED, *kept[1:]]


def other_messages(shown: Fields, test: TestResult, columns: int) -> List[str]:
    """The field `messages`, without what `requests` shows on this screen."""
    text = _squeezed(shown.get("requests", ()))
    known = {exchanges.message_of(line) for line in test.evidence.requests
             if _squeezed([line]) in text}
    return _indented((line for line in test.evidence.messages
                      if exchanges.message_of(line) not in known),
                     columns - LABEL_WIDTH)


def fit_screen(full: Fields, test: TestResult, height: int, columns: int
               ) -> Tuple[Fields, Fields]:
    """Like explanation.fit(), with both fields if there is room for them."""
    evidence = test.evidence
    shown, left_out = fit(full, height, columns, evidence.fault_steps)
    if "steps" not in shown:
        return shown, left_out
    height, fault = _height(shown, columns), _squeezed([evidence.last_fault])
    is_easy_to_see = fault in _squeezed(_lines(shown)[:_TOP_LINES]) or (
        "steps" not in left_out and fault in _squeezed(shown["steps"]))
    if not is_easy_to_see:
        shown, left_out = _with_fault(full, test, height, columns) or (
            shown, left_out)
    for first in range(len(evidence.requests)):
        requests = _indented(evidence.requests[first:], columns - LABEL_WIDTH)
        for count in range(len(shown["steps"]), _LAST_STEPS - 1, -1):
            steps = _last_events("steps", full["steps"], count,
                                 evidence.fault_steps)
            changed = _inserted({**shown, "steps": steps}, "steps",
                                "requests", requests)
            has_fault = fault in _squeezed(_lines(changed))
            if has_fault and _height(changed, columns) <= height:
                return changed, {**left_out, "steps": full["steps"]}
    return shown, left_out


def _with_fault(full: Fields, test: TestResult, height: int, columns: int
                ) -> Optional[Tuple[Fields, Fields]]:
    """A fault that is in `disk` moves up, with its source lines if those fit.
    Returns None if even a single step leaves no room for the fault."""
    fault = test.evidence.last_fault.strip()
    versions, disk = [_indented([fault], columns - LABEL_WIDTH)], []
    for event in _events("disk", full.get("disk", [])):
        if _squeezed(event).startswith(_squeezed([fault])):
            versions.insert(0, event)
        else:
            disk += event
    for last_steps in range(_LAST_STEPS, 0, -1):
        for lines in versions:
            fields = _inserted({**full, "disk": disk}, "actual", "fault",
                               lines)
            shown, left_out = fit(fields, height, columns,
                                  test.evidence.fault_steps, last_steps)
            if _height(shown, columns) <= height:
                return shown, left_out
    return None


def _inserted(fields: Fields, after: str, label: str, lines: List[str]
              ) -> Fields:
    """Returns the fields that have any lines, and the new one."""
    items = list(fields.items())
    position = list(fields).index(after) + 1 if after in fields else 0
    items.insert(position, (label, lines))
    return {name: text for name, text in items if text}


def _lines(fields: Fields) -> List[str]:
    return list(itertools.chain(*fields.values()))


def _height(fields: Fields, columns: int) -> int:
    return rows(_lines(fields), columns, LABEL_WIDTH)


def _squeezed(lines: Iterable[str]) -> str:
    """The text without white space, so that wrapping does not change it."""
    return "".join("".join(lines).split())
