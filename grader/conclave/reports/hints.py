"""Decides which hint a failure shows. It corrects the hint with what the
simulated disks have recorded, and removes it at the guidance level `open`."""

from __future__ import annotations

from dataclasses import replace

from basics.lab_names import name_of

from ..common.failure import GRADER_ERROR
from ..course import guidance
from ..course.results import TestResult
from .telling import ROOT

_GENERAL = "General advice for this test, not a finding of this run: "
_UNWRITTEN = "Check that the node wrote this data before the crash."
NOTHING_LOST = ("No crash undid a write, so any missing data was never "
                "written or not read back.")
BUFFERED = "A change may stay in memory until await_store_sync returns."
_READ_BACK = "Check that it is read back at startup."
# The rules whose own hints assume that a crash undid a write.
_WITHOUT_LOSS = {
    "term-kept": "Check that nothing stores a lower term afterward, and "
                 "that the term is read back at startup.",
    "vote-kept": "Check that the term and the vote are stored together, and "
                 "are both read back at startup.",
    "durable": _READ_BACK, "power-cut": _READ_BACK, "one-view": _READ_BACK,
    "term-durable": _READ_BACK}
_AFTER_FAILURE = ("The test made a write or a sync fail (see `disk`). Check "
                  "what happens to the changes of that operation, and what "
                  "await_store_sync returns to each waiting caller.")


def are_shown(lab: str) -> bool:
    """Whether the course gives hints in a lab, such as "election"."""
    folder = next((one.name for one in ROOT.glob("labs/[0-9]*-*")
                   if name_of(one.name) == lab), "")
    return guidance.level(ROOT, None, folder) != guidance.OPEN


def withhold(result: TestResult) -> None:
    """Removes a result's hints if its lab has none, so that no report, page or
    file can show them. The hint of a grader error is its traceback."""
    if result.passed or result.status == GRADER_ERROR or \
            are_shown(result.name.partition("/")[0]):
        return
    result.hint = result.evidence.line_hint = ""
    if result.verdict.check:
        result.amend(check=replace(result.verdict.check, hint=""))


def shown(result: TestResult) -> str:
    """The hint, as the terminal, the page and `make debug` print it."""
    hint = result.evidence.line_hint or result.hint
    if hint and result.evidence.hint_is_general:
        return _GENERAL + hint
    return hint


def consistent(hint: str, result: TestResult, is_own_rule: bool = True) -> str:
    """If no crash undid a write, a sync of a file would have changed nothing.
    A check that cites another rule than its test is not about the crash."""
    if result.evidence.disk_failed and result.broken in _WITHOUT_LOSS:
        return f"{_AFTER_FAILURE} If that is correct: {hint}"
    if not result.evidence.lost_nothing or result.verdict.defect:
        return hint
    buffered = [] if result.evidence.has_own_files else [BUFFERED]
    if result.broken in _WITHOUT_LOSS:
        return " ".join([_UNWRITTEN, *buffered, _WITHOUT_LOSS[result.broken]])
    if result.broken or not (is_own_rule and hint):
        return hint
    return " ".join([NOTHING_LOST, *buffered, hint])
