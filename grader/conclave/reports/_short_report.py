"""The parts of the short report that `make learn` fits into its window.

The parts are not wrapped. Those with the same label form a field, and are
ranked, so that a window without room for all can keep the most useful ones.
"""

from __future__ import annotations

from typing import Iterable, List, NamedTuple, Sequence

from ..course.results import TestResult
from ..course.spec import HUNTING
from ..observed.exchanges import frames_in
from ..observed.listing import named_in
from . import explanation
from .explanation import Workspace

HEADING, REMARK = "heading", "remark"  # labels that are not shown
_UNWRAPPED = 1 << 20  # columns


class Part(NamedTuple):
    label: str
    text: str      # It may have several lines.
    rank: int = 0  # among the parts of its field; 0 is the most useful


def parts_of(test: TestResult, workspace: Workspace) -> List[Part]:
    """Each field's parts are in the order in which they are read."""
    full = explanation.fields(test, None, workspace, _UNWRAPPED)
    short = test.evidence.short
    whole = ["expected", "actual", "measured", "seeds", "note", "hint", "also"]
    if test.headline.broken:  # Otherwise the rule is only a citation.
        whole.append("rule")
    if not test.diagnosis:
        whole.append("location")
    parts = [Part(label, "\n".join(full[label]))
             for label in whole if label in full]
    label = test.evidence.diagnosis_label
    parts += first_to_last(label, with_details(full.get(label, [])))
    if test.suspects:
        suspects = short.get("suspects", test.suspects)
        parts.append(Part("suspects",
                          ", ".join(suspects[:explanation.FEW_SUSPECTS])))
    parts += first_to_last("waits", short.get("waits", []))
    parts += _newest_first("your log", test.evidence.own_log)
    if test.state:
        parts.append(Part("state", "\n".join(short.get("state", test.state))))
    parts += first_to_last("disk", with_details(full.get("disk", [])))
    parts += _history(test.history)
    parts += _steps(test, full.get("steps", []))
    return parts + _messages(test)


def with_details(lines: Iterable[str]) -> List[str]:
    """Joins each line with the indented lines that follow it."""
    texts: List[str] = []
    for line in lines:
        if texts and line.startswith(" "):
            texts[-1] += f"\n{line}"
        else:
            texts.append(line)
    return texts


def first_to_last(label: str, texts: Iterable[str]) -> List[Part]:
    return [Part(label, text, rank) for rank, text in enumerate(texts)]


def _newest_first(label: str, texts: Sequence[str]) -> List[Part]:
    return first_to_last(label, reversed(texts))[::-1]


def _ranked(label: str, events: Sequence[str], faults: Sequence[str] = ()
            ) -> List[Part]:
    order = explanation._by_importance(events, faults)
    return [Part(label, event, order.index(at))
            for at, event in enumerate(events)]


def _history(lines: Sequence[str]) -> List[Part]:
    """The heading and the last event have the same rank."""
    if len(lines) < 2:
        return []
    heading, *events = lines
    return [Part("history", heading), *_ranked("history", events)]


def _messages(test: TestResult) -> List[Part]:
    """Those that the verdict cites rank first, and then the newest."""
    lines = test.evidence.short.get("messages", test.evidence.messages)
    cited = named_in(test.headline.expected, test.headline.observed)
    order = sorted(range(len(lines)), key=lambda at: (
        cited.isdisjoint(frames_in(lines[at])), -at))
    return [Part("messages", line, order.index(at))
            for at, line in enumerate(lines)]


def _steps(test: TestResult, steps: Sequence[str]) -> List[Part]:
    if test.kind == HUNTING:  # a matrix
        return [Part("steps", "\n".join(steps))] if steps else []
    events = [step.strip() for step in test.evidence.short.get("steps", steps)]
    return _ranked("steps", events, test.evidence.fault_steps)
