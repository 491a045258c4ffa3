"""The fields that show what led up to a failure: `fault` and `requests`."""

from __future__ import annotations

from typing import Iterable, List, Tuple

from ..course.results import TestResult
from ..observed import exchanges
from .explanation import LABEL_WIDTH, Fields, indented, fit


def add_to(full: Fields, test: TestResult, columns: int) -> None:
    """Adds both fields."""
    evidence, width = test.evidence, columns - LABEL_WIDTH
    if evidence.last_fault:
        full["fault"] = indented([evidence.last_fault.strip()], width)
    if evidence.requests:
        full["requests"] = indented(evidence.requests, width)
    if "messages" in full:
        full["messages"] = other_messages(full, test, columns)


def other_messages(shown: Fields, test: TestResult, columns: int) -> List[str]:
    """The field `messages`, without what `requests` shows on this screen."""
    text = _squeezed(shown.get("requests", ()))
    known = {exchanges.message_of(line) for line in test.evidence.requests
             if _squeezed([line]) in text}
    return indented((line for line in test.evidence.messages
                     if exchanges.message_of(line) not in known),
                    columns - LABEL_WIDTH)


def fit_screen(full: Fields, test: TestResult, height: int, columns: int
               ) -> Tuple[Fields, Fields]:
    """Like explanation.fit(), with both fields. It leaves out `fault` if
    another field on the screen shows that fault."""
    evidence, full = test.evidence, dict(full)
    if "steps" in full:  # A replay has neither.
        add_to(full, test, columns)
    shown, left_out = fit(
        {label: lines for label, lines in full.items() if label != "fault"},
        height, columns, evidence.fault_steps, last_steps=0)
    if _squeezed([evidence.last_fault]) in _squeezed(sum(shown.values(), [])):
        return shown, left_out
    return fit(full, height, columns, evidence.fault_steps, last_steps=0)


def _squeezed(lines: Iterable[str]) -> str:
    """The text without white space, so that wrapping does not change it."""
    return "".join("".join(lines).split())
