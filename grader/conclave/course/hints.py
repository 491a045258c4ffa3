"""Decides which hint a failure shows, and how certain it sounds."""

from __future__ import annotations

import pathlib
from dataclasses import replace

from basics.lab_names import name_of

from ..common.failure import GRADER_ERROR
from . import guidance, own_tests
from .results import TestResult
from .citations import with_names
from .rule import Rule
from .spec import HUNTING

_ROOT = pathlib.Path(__file__).resolve().parents[3]
POSSIBLY = "One possibility: "
NOTHING_LOST = "No crash undid a write."
BUFFERED = "A change may stay in memory until await_store_sync returns."
_AFTER_FAILURE = ("The test made a write or a sync fail. Check "
                  "what happens to the changes of that operation, and what "
                  "await_store_sync returns to each waiting caller.")
# The keys are Evidence.entry_fate.
_BY_FATE = {
    "not recovered": "Check where recovery stops reading, and whether the "
                     "record there has the header and checksum that it "
                     "expects.",
    "destroyed": "Check where the next write begins, also after a restart, "
                 "and when a file may be truncated, reused or removed."}
# The rules whose own hints assume that a crash undid a write.
_ABOUT_SYNCS = ("term-kept", "vote-kept", "durable", "power-cut", "one-view",
                "term-durable")
# The labs whose code the hints of Raft's rules are about. In a later lab, that
# code is supplied or has its own tests, so the new code is more suspect.
_RULES_OF_LABS = {
    ("election",): (
        "election-safety", "vote-once", "vote-quorum", "log-check",
        "grant-term", "vote-granted", "stands"),
    ("election", "replication", "persistence"): (
        "silence", "steps-down", "old-term", "term-taken", "sender", "decodes",
        "term-durable", "durable", "term-kept"),
    ("election", "persistence"): ("vote-kept",),
    ("replication",): (
        "calm", "leader-append-only", "log-matching", "leader-completeness",
        "commit-quorum", "commit-own-term", "commit-kept", "own-disk",
        "match-kept", "apply-order", "seen-commit", "applied-once", "invented",
        "match-true", "refusal-true", "confirmed"),
    ("persistence",): ("power-cut", "restore-failed", "restarts",
                       "damage-noticed"),
    ("kv",): ("state",)}


def _level(lab: str) -> str:
    folder = next((one.name for one in _ROOT.glob("labs/[0-9]*-*")
                   if name_of(one.name) == lab), "")
    return guidance.level(_ROOT, None, folder)


def are_shown(lab: str) -> bool:
    """Whether the course gives hints in a lab, such as "election"."""
    return _level(lab) != guidance.OPEN


def withheld(result: TestResult) -> TestResult:
    """A result without hints if its lab has none, so that no report, page or
    file can show them. The hint of a grader error is its traceback."""
    if result.passed or result.status == GRADER_ERROR or \
            are_shown(result.name.partition("/")[0]):
        return result
    check = result.verdict.check
    result = result.with_verdict(check=check and replace(check, hint=""))
    result = result.with_evidence(hint="", first_hint="")
    return result.with_diagnosis(hint=None, line_hint="")


def needs_no_request(result: TestResult) -> bool:
    """A guess comes on request, unless the lab is guided."""
    lab = result.name.partition("/")[0]
    return _is_certain(result) or _level(lab) == guidance.GUIDED


def _is_certain(result: TestResult) -> bool:
    """Whether the hint is about what was observed, or how to run the test."""
    return bool(
        result.diagnosis.location and result.diagnosis.label != "exited"
        or result.headline.defect or result.evidence.hint_is_observed
        or not (result.was_run and result.counts)
        or result.part == own_tests.PART or result.kind == HUNTING)


def shown(result: TestResult) -> str:
    """The hint, as the terminal, the page and `make debug` print it."""
    hint = with_names(result.diagnosis.line_hint or result.hint)
    return hint if _is_certain(result) or not hint else POSSIBLY + hint


def of_rule(rule: Rule, test_name: str) -> str:
    """The hint of one of Raft's rules, unless it is about another lab."""
    lab = test_name.partition("/")[0]
    for labs, rules in _RULES_OF_LABS.items():
        if rule.name in rules and lab not in labs:
            return ""
    return rule.hint


def fitted_to_disks(result: TestResult, rule: str) -> TestResult:
    """If no crash undid a write, a sync would have changed nothing. What the
    disks show then replaces the hint. `rule` is the violated one; a check that
    covers it knows more about its disk faults than the rule does."""
    disk = result.evidence.disk
    if not result.hint or rule not in _ABOUT_SYNCS:
        return result
    if result.broken and disk.entry_fate in _BY_FATE:
        return result.with_evidence(hint=_BY_FATE[disk.entry_fate])
    if result.broken and disk.has_failed:
        return result.with_evidence(hint=_AFTER_FAILURE)
    if disk.lost_nothing and not disk.entry_fate:
        hint = NOTHING_LOST
        if not disk.has_own_files:
            hint += f" {BUFFERED}"
        return result.with_evidence(hint=hint, hint_is_observed=True)
    return result
