"""Corrects a failure's hint with what the simulated disks have recorded."""

from __future__ import annotations

from ..course.results import TestResult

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
    "durable": _READ_BACK, "power-cut": _READ_BACK, "one-view": _READ_BACK}


def consistent(hint: str, result: TestResult, is_own_rule: bool = True) -> str:
    """If no crash undid a write, a sync of a file would have changed nothing.
    A check that cites another rule than its test is not about the crash."""
    if not result.evidence.lost_nothing or result.verdict.defect:
        return hint
    buffered = [BUFFERED] * (not result.evidence.has_own_files)
    if result.broken in _WITHOUT_LOSS:
        return " ".join([_UNWRITTEN, *buffered, _WITHOUT_LOSS[result.broken]])
    return hint and " ".join([NOTHING_LOST, *buffered * is_own_rule, hint])
