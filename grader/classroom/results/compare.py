"""Compares two grades of one submission, test by test.

What must be equal whenever the same kit grades the same submission with the
same options: points, verdicts, and the simulated world's trace hashes.
"""

from __future__ import annotations

from typing import Any, Dict, List, Mapping, NamedTuple, Optional

from conclave.course.scoring import OWN, Key

from .store import Graded

Result = Mapping[str, Any]
MAX_LISTED = 12


class Pair(NamedTuple):
    """Two grades of one student."""

    student: str
    before: float
    after: float
    tests: List[str]  # that went otherwise
    why: str = ""     # what was different about the second grade

    @property
    def same(self) -> bool:
        return not self.tests and self.before == self.after


def pair(first: Graded, second: Graded, hashes: bool = True) -> Pair:
    return Pair(first.student, first.score, second.score,
                differences(first.result, second.result, hashes))


def key_of(test: Result) -> Key:
    return test["name"], test.get("stack", OWN)


def verdicts(result: Optional[Result]) -> Dict[Key, Result]:
    """The tests of all runs."""
    return {key_of(test): test for lab in (result or {}).get("labs", [])
            for test in (*lab["tests"], *lab.get("other_tests", []))}


def differences(first: Result, second: Result, hashes: bool = True
                ) -> List[str]:
    """A sentence for each test that went otherwise; [] if none did."""
    found = []
    ours, theirs = verdicts(first), verdicts(second)
    skipped = {(lab["name"], stack) for result in (first, second)
               for lab in result.get("labs", [])
               for stack in lab.get("skipped", [])}
    for key in sorted(set(ours) | set(theirs)):
        if (key[0].partition("/")[0], key[1]) in skipped:
            continue
        name = key[0] + (" (on the reference)" if key[1] == "reference" else "")
        one, other = ours.get(key), theirs.get(key)
        if one is None or other is None:
            found.append(f"{name}: run only the {'first' if one else 'second'} time")
        elif (one["status"], one["score"]) != (other["status"], other["score"]):
            found.append(f"{name}: {one['status']} in {_world(one)}, then "
                         f"{other['status']} in {_world(other)}")
        elif hashes and one.get("trace_hash", "") != other.get("trace_hash", ""):
            found.append(f"{name}: {one['status']} both times, but the nodes "
                         "behaved differently in the simulator")
    return found


def _world(test: Result) -> str:
    """Where a test broke, or passed last."""
    return {"sim": "the simulator", "real": "real processes"}.get(
        str(test.get("world")), "both modes")


def shown(sentences: List[str]) -> List[str]:
    """Not too many of them."""
    rest = len(sentences) - MAX_LISTED
    return sentences if rest <= 0 else \
        sentences[:MAX_LISTED] + [f"... and {rest} more"]
