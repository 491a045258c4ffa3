"""overrides.json: a list; each holds one of "test", "lab", "total" and "with".

    [
     {"student": "alice", "test": "election/swarm", "score": 8,
      "was": 0, "reason": "Her proof in the office hour", "by": "M. K."},
     {"student": "*", "test": "kv/odd_one", "worth": 0,
      "reason": "The text of the task was wrong"},
     {"student": "bob", "lab": "rpc", "score": "-10 %", "reason": "Questions"},
     {"student": "bob", "total": 120, "reason": "Illness; final"},
     {"student": "carla", "with": "bob", "reason": "Partners"}
    ]

A score is a number, "full", or relative to what there is: "+2", "-5", "-10 %".
"worth" sets a test's points for everybody: 0 leaves it out; with "total_stays",
the lab's other tests fill the gap. Tests are set first, then labs; lateness takes
its part, and "total" comes last. "was" is optional: what was given when you
decided; if a regrade gives something else, you are told.

Results with other points for some tests, for everybody: what a test turned
out to be worth when the class had tried it. Nothing is graded for that.

    graded = priced(graded, overrides)

A test that is worth nothing is left out. What it gave is kept as "given". If the total is to stay, the points of
the lab's other tests grow or shrink by one factor.
"""

from __future__ import annotations

import dataclasses
import pathlib
import re
from dataclasses import dataclass
from typing import Any, Dict, List, Mapping, Optional, Sequence, Tuple, Union

from ..common.trouble import Trouble
from ..results import store
from ..results.store import Graded

EVERYBODY, FULL = "*", "full"
TEST, LAB, TOTAL, WITH = _WHAT = ("test", "lab", "total", "with")
_OVERRIDE_NAMES = ("student", *_WHAT, "score", "worth", "total_stays", "was",
                   "reason", "by", "date")
_RELATIVE = re.compile(r"(?P<by>[+-] ?\d+(?:\.\d+)?) ?(?P<percent>%?)")


@dataclass(frozen=True)
class Score:
    """What an override makes of points."""

    points: float = 0.0
    is_full: bool = False
    is_relative: bool = False
    is_share: bool = False  # of what there is, in per cent

    def of(self, before: float, most: float) -> float:
        """The points then; never less than nothing."""
        if self.is_full:
            return most
        if not self.is_relative:
            return self.points
        by = before * self.points / 100 if self.is_share else self.points
        return max(0.0, round(before + by, 2))


@dataclass(frozen=True)
class Override:
    """One entry of overrides.json."""

    student: str                  # or EVERYBODY
    what: str                     # TEST, LAB, TOTAL or WITH
    name: str                     # of the test, the lab or the partner
    score: Score
    was: Optional[float]
    reason: str
    by: str
    worth: Optional[float] = None  # a test's points for everybody
    total_stays: bool = False

    @property
    def because(self) -> str:
        return f"{self.reason} ({self.by})" if self.by else self.reason


def _number(value: Any, where: str) -> float:
    if isinstance(value, bool) or not isinstance(value, (int, float)) or \
            value < 0:
        raise Trouble(f"{where}: '{value}' must be a number from 0 up")
    return float(value)


def _score(value: Any, where: str) -> Score:
    """A number, FULL, "+2", "-10 %"."""
    if value == FULL:
        return Score(is_full=True)
    found = _RELATIVE.fullmatch(value.strip()) if isinstance(value, str) \
        else None
    if found is not None:
        return Score(float(found["by"].replace(" ", "")), is_relative=True,
                     is_share=bool(found["percent"]))
    return Score(_number(value, where))


def _known(data: Mapping[str, Any], names: Any, where: str) -> None:
    unknown = sorted(set(data) - set(names))
    if unknown:
        raise Trouble(f"{where}: nothing is called '{unknown[0]}' there: take "
                      f"{', '.join(names)}")


def read_overrides(path: pathlib.Path) -> List[Override]:
    """[] if there is no such file. Trouble."""
    data = store.read_json(path)
    if data is None:
        return []
    if not isinstance(data, list):
        raise Trouble(f"{path.name}: it must be a list of overrides")
    return [_override(one, f"{path.name}: entry {number}")
            for number, one in enumerate(data, 1)]


def _override(data: Any, where: str) -> Override:
    if not isinstance(data, dict):
        raise Trouble(f"{where}: it must be an object")
    _known(data, _OVERRIDE_NAMES, where)
    whats = [name for name in _WHAT if name in data]
    if len(whats) != 1:
        raise Trouble(f"{where}: it must hold just one of test, lab, total and "
                      "with")
    what = whats[0]
    for name in ("student", "reason"):
        if not str(data.get(name, "")).strip():
            raise Trouble(f'{where}: it must name its "{name}"')
    score, worth = _points(data, what, where)
    was = data.get("was")
    return Override(
        student=str(data["student"]), what=what,
        name="" if what == TOTAL else str(data[what]), score=score,
        was=None if was is None else _number(was, f"{where}: was"),
        reason=str(data["reason"]).strip(), by=str(data.get("by", "")),
        worth=worth, total_stays=bool(data.get("total_stays", False)))


def _points(data: Mapping[str, Any], what: str, where: str
            ) -> Tuple[Score, Union[float, None]]:
    """The score that an entry gives, or what it makes a test worth."""
    if what == WITH:
        if data["student"] == EVERYBODY:
            raise Trouble(f"{where}: it must name one student")
        return Score(), None
    if "worth" not in data:
        value = data["total"] if what == TOTAL else data.get("score")
        return _score(value, f"{where}: its score"), None
    if what != TEST or data["student"] != EVERYBODY or "score" in data:
        raise Trouble(f'{where}: "worth" is of a test, for everybody ("*"), '
                      "and without a score")
    return Score(), _number(data["worth"], f"{where}: worth")


Lab = Dict[str, Any]


def priced(graded: Sequence[Graded], overrides: Sequence[Override]
           ) -> List[Graded]:
    """The same results, as if tests had been worth that all along."""
    prices = {over.name: over for over in overrides if over.worth is not None}
    if not prices:
        return list(graded)
    found = []
    for one in graded:
        labs = [_priced(lab, prices) for lab in one.labs]
        found.append(dataclasses.replace(one, result={
            **one.result, "labs": labs,
            "score": sum(lab["score"] for lab in labs),
            "max_score": sum(lab["max_score"] for lab in labs)}))
    return found


def _priced(lab: Lab, prices: Dict[str, Override]) -> Lab:
    mine = [prices[test["name"]] for test in lab["tests"]
            if test["name"] in prices]
    if not mine:
        return lab
    score, most, tests = lab["score"], lab["max_score"], []
    for test in ({**test, "given": test["score"]} for test in lab["tests"]):
        if test["name"] not in prices:
            tests.append(test)
            continue
        worth = prices[test["name"]].worth or 0.0
        share = test["score"] / test["max_score"] if test["max_score"] else 0.0
        if test["status"] not in ("grader_error", "not_run") or \
                test.get("provisional"):
            most += worth - test["max_score"]
        score += share * worth - test["score"]
        tests.append({**test, "score": share * worth, "max_score": worth})
    if most > 0 and any(over.total_stays for over in mine):
        factor = lab["max_score"] / most
        score, most = score * factor, lab["max_score"]
        tests = [{**test, "score": test["score"] * factor,
                  "max_score": test["max_score"] * factor} for test in tests]
    return {**lab, "tests": tests, "score": round(score, 2),
            "max_score": round(most, 2)}
