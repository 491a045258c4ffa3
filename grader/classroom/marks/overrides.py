"""The instructor's decisions: overrides.json, a list of entries.

    {"student": "alice", "test": "election/swarm", "score": 8, "was": 0,
     "reason": "Showed the proof in office hours", "by": "M. K."}
    {"student": "*", "test": "rpc/A", "worth": 0, "reason": "We skip part A"}
    {"student": "bob", "lab": "rpc", "score": "-10 %", "reason": "Style"}
    {"student": "bob", "lab": "kv", "safety": "waived", "reason": "Fixed it"}
    {"student": "bob", "total": 120, "reason": "Illness"}
    {"student": "dee", "total": "excused", "reason": "Joined late"}
    {"student": "eve", "total": "held", "reason": "Integrity review"}
    {"student": "carla", "with": "bob", "reason": "Partners"}
    {"student": "fay", "attempt": "2026-10-01 22:15", "reason": "Wrong file"}

read_overrides() checks the form. resolved() then checks every name against the
results. docs/manual-points.md has the meaning of each key.
"""

from __future__ import annotations

import collections
import dataclasses
import fnmatch
import itertools
import math
import pathlib
import re
from dataclasses import dataclass
from typing import Any, Iterator, Mapping, Sequence

from basics import lab_names
from conclave.course import scoring
from conclave.course.course_file import suggest

from ..common.notice import Notice, notice
from ..common.trouble import CONFLICT, Trouble
from ..results import store
from ..results.store import Graded
from ..roster.identity import Directory

EVERYBODY, FULL, EXCUSED, HELD = "*", "full", "EX", "held"
TEST, PART, LAB, TOTAL, WITH = "test", "part", "lab", "total", "with"
ATTEMPT = "attempt"
_WHAT = (TEST, PART, LAB, TOTAL, WITH, ATTEMPT)
SAFETY, WAIVED = "safety", "waived"
_KEYS = ("student", *_WHAT, "score", "worth", "total_stays", "was", "reason",
         "by", "date", SAFETY)
_RELATIVE = re.compile(r"(?P<by>[+-] ?\d+(?:\.\d+)?) ?(?P<percent>%?)")
Lab = dict[str, Any]


@dataclass(frozen=True)
class Score:
    """What an override makes of points."""

    points: float = 0.0
    is_full: bool = False
    is_relative: bool = False
    is_share: bool = False  # of what there is, in per cent
    is_excused: bool = False
    is_held: bool = False   # It is relative, so it conflicts with no total.

    def of(self, before: float, most: float, least: float = 0.0,
           base: float | None = None) -> float:
        """The points then. A change takes none below `least`. A percentage is
        of `base`, the points before the other changes."""
        if self.is_full:
            return max(most, before)
        if not self.is_relative:
            return self.points
        if not self.points:
            return before
        if self.is_share:
            base = before if base is None else base
            after = round(before + abs(base) * self.points / 100, 2)
        else:  # Rescaled tests have more decimals, which must stay.
            after = round(before + round(self.points, 2), 9)
        return max(min(least, before), after)


# The keys and totals that need one student.
_PERSONAL = {WITH: Score(), ATTEMPT: Score(),
             HELD: Score(is_relative=True, is_held=True),
             **dict.fromkeys(("excused", "ex"), Score(is_excused=True))}


@dataclass(frozen=True)
class Override:
    """One entry of overrides.json."""

    student: str                  # or EVERYBODY
    what: str                     # TEST (also parts), LAB, SAFETY, TOTAL, WITH
    name: str                     # of the tests, lab, partner or attempt
    score: Score
    was: float | None
    reason: str
    by: str
    worth: float | None = None  # the tests' points for everybody
    total_stays: bool = False
    where: str = ""               # the file and the entry, for messages
    tests: tuple[str, ...] = ()   # that name selects; set by resolved()
    file: str = ""
    # The student or team as the entry names them.
    written_for: str = dataclasses.field(default="", compare=False)

    @property
    def because(self) -> str:
        return f"{self.reason} ({self.by})" if self.by else self.reason


def number(value: Any, where: str) -> float:
    """A JSON number that is not negative. Trouble."""
    if isinstance(value, bool) or not isinstance(value, (int, float)) or \
            not 0 <= value < math.inf:
        raise Trouble(f"{where}: {value!r} must be a number, 0 or more, "
                      "without quotes")
    return float(value)


def check_keys(data: Mapping[str, Any], known: Sequence[str], where: str
               ) -> None:
    for key in data:
        if key not in known:
            raise Trouble(f"{where}: unknown key '{key}'; "
                          f"{suggest(key, known)}")


def read_overrides(path: pathlib.Path, name: str = "", encoding: str = ""
                   ) -> list[Override]:
    """name is what messages call the file. Trouble."""
    name = name or path.name
    data = store.read_json(path, True, encoding)
    if not isinstance(data, list):
        raise Trouble(f"{name} must be a list of overrides: [{{...}}]")
    return [dataclasses.replace(_override(one, f"{name}: entry {count}"),
                                file=name)
            for count, one in enumerate(data, 1)]


def _override(data: Any, where: str) -> Override:
    if not isinstance(data, dict):
        raise Trouble(f"{where} must be an object: {{...}}")
    check_keys(data, _KEYS, where)
    whats = [name for name in _WHAT if name in data]
    if SAFETY in data and (data[SAFETY] != WAIVED or whats != [LAB]
                           or data.keys() & {"score", "worth", "was"}):
        raise Trouble(f'{where}: write "{SAFETY}": "{WAIVED}" with a "lab", '
                      'and without "score", "worth" or "was"')
    if len(whats) != 1:
        raise Trouble(f"{where} must have exactly one of the keys "
                      f"{', '.join(_WHAT)}")
    what = SAFETY if SAFETY in data else TEST if whats == [PART] else whats[0]
    for name in ("student", "reason"):
        if not str(data.get(name) or "").strip():
            raise Trouble(f'{where} needs a "{name}"')
    score, worth = _points(data, what, where)
    was, stays = data.get("was"), data.get("total_stays", False)
    if not isinstance(stays, bool) or stays and worth is None:
        raise Trouble(f'{where}: "total_stays" must be true or false, and '
                      'requires "worth"')
    return Override(
        student=str(data["student"]).strip(), what=what,
        name="" if what == TOTAL else str(data[whats[0]]).strip(), score=score,
        was=None if was is None else number(was, f'{where}: "was"'),
        reason=str(data["reason"]).strip(), by=str(data.get("by", "")),
        worth=worth, total_stays=stays, where=where,
        written_for=str(data["student"]).strip())


def _points(data: Mapping[str, Any], what: str, where: str
            ) -> tuple[Score, float | None]:
    """The score that an entry gives, or what it makes tests worth."""
    if what == SAFETY:
        return Score(), None
    if "worth" in data:
        if what != TEST or data["student"] != EVERYBODY or "score" in data:
            raise Trouble(f'{where}: "worth" requires "test" or "part", and '
                          '"student": "*"; omit "score"')
        return Score(), number(data["worth"], f'{where}: "worth"')
    if what in (WITH, TOTAL, ATTEMPT) and "score" in data:
        raise Trouble(f'{where}: "{what}" takes no "score"')
    word = what if what in (WITH, ATTEMPT) else str(data.get(TOTAL)).lower()
    if word in _PERSONAL and (what != TOTAL or word not in _WHAT):
        if data["student"] == EVERYBODY:
            raise Trouble(f'{where}: "{word}" requires one student, not "*"')
        return _PERSONAL[word], None
    key = TOTAL if what == TOTAL else "score"
    return _score(data.get(key), f'{where}: "{key}"'), None


def _score(value: Any, where: str) -> Score:
    """A number, FULL, "+2" or "-10 %"."""
    if value == FULL:
        return Score(is_full=True)
    found = _RELATIVE.fullmatch(str(value).strip())
    if found is not None and isinstance(value, str):
        return Score(float(found["by"].replace(" ", "")), is_relative=True,
                     is_share=bool(found["percent"]))
    if found is not None:
        raise Trouble(f"{where}: a plain number sets the score, so it cannot "
                      f'be negative. To deduct points, write "{value}" with '
                      "quotes")
    if not isinstance(value, (int, float)):
        raise Trouble(f'{where} must be a number without quotes, "full", or '
                      'a change in quotes such as "+2", "-5" or "-10 %"')
    return Score(number(value, where))


def resolved(overrides: Sequence[Override], graded: Sequence[Graded],
             directory: Directory, more_labs: Sequence[str] = (),
             titles: Mapping[str, str] = {}) -> list[Override]:
    """The entries that change points, with the exact names of their students,
    labs and tests. `titles` has the lab of each deadline in effect. Trouble if
    a name matches nothing."""
    parts = {test["name"]: f"{lab}/{test.get('part', '')}"
             for one in graded for lab, test in one.tests()}
    labs = [*dict.fromkeys(lab["name"] for one in graded for lab in one.labs),
            *more_labs]
    found = []
    with_safety = {lab["name"] for student in graded for lab in student.labs
                   if scoring.deduction_of(lab).percent}
    priced: dict[str, Override] = {}
    for over in (one for one in overrides if one.what not in (WITH, ATTEMPT)):
        students = [EVERYBODY] if over.student == EVERYBODY else \
            directory.find_all(over.student, over.where)
        if over.what in (LAB, SAFETY):
            over = dataclasses.replace(over, name=_lab(
                titles.get(over.name, over.name), labs, over.where))
        if over.what == SAFETY and over.name not in with_safety:
            raise Trouble(f"{over.where}: {over.name} has no safety deduction "
                          "in these results; remove the entry")
        if over.what == TEST:
            over = dataclasses.replace(over, tests=_tests(over, parts))
        for test in over.tests if over.worth is not None else ():
            if priced.setdefault(test, over) is not over:
                raise Trouble(f'{over.where} sets the "worth" of {test} '
                              f"again, after {priced[test].where}")
        found += [dataclasses.replace(over, student=student)
                  for student in students]
    return found


def is_version_of(new: Sequence[Override], old: Sequence[Override]) -> bool:
    """Whether a list is empty, or has an entry of the old list with at most
    its student, its score or its reason corrected."""
    def keys(entries: Sequence[Override]) -> set[tuple[Any, ...]]:
        return {(one.what, one.name, *two) for one in entries
                for two in itertools.combinations(
                    (one.student, (one.score, one.worth), one.reason), 2)}

    return not new or bool(keys(new) & keys(old))


def _named(over: Override) -> list[str] | None:
    return None if over.student == EVERYBODY else [over.student]


def _doubled(overrides: Sequence[Override]) -> Iterator[Notice]:
    """A warning if two files adjust one score for one reason."""
    first: dict[tuple[Any, ...], Override] = {}
    for over in overrides:
        other = first.setdefault((
            over.student, over.what, over.tests or over.name,
            over.reason.lower()), over)
        if other.file != over.file and (over.score.is_relative
                                        or other.score.is_relative):
            yield notice(
                "doubled-override", "{} and {} both adjust {} of {} for "
                "'{}', and both were applied; if one file replaces the "
                "other, remove the old one with --withdraw", other.where,
                over.where, over.name or "the total", over.student,
                over.reason, students=_named(over))


def combined(overrides: Sequence[Override]
             ) -> tuple[list[Override], list[Notice]]:
    """The resolved entries of all files, and warnings. Trouble."""
    first: dict[Override, Override] = {}
    unique, warnings = [], []
    for over in overrides:
        same = first.setdefault(
            dataclasses.replace(over, where="", by="", file=""), over)
        if same is not over:
            outcome = notice("twice", "both were applied") \
                if same.file == over.file else \
                notice("once", "was applied once; remove one of them")
            warnings.append(notice(
                "repeated-override", "{} repeats {}, and {}", over.where,
                same.where, outcome, students=_named(over)))
        if same.file == over.file:
            unique.append(over)
    _check_sets(unique)
    return unique, [*warnings, *_doubled(unique)]


def _check_sets(overrides: Sequence[Override]) -> None:
    """Trouble if the order of two entries would decide a score."""
    setters: dict[tuple[str, str, str], list[Override]] = {}
    for over in overrides:
        if over.worth is not None or over.score.is_relative:
            continue
        for name in over.tests or (over.name,):
            earlier = setters.setdefault((over.student, over.what, name), [])
            for other in earlier:
                if not _can_combine(over, other):
                    raise Trouble(
                        f"{other.where} and {over.where} set "
                        f"{over.name or 'the total'} differently for one "
                        "student; " + (CONFLICT if other.file != over.file
                                       else "remove one of them"))
            if all(other.tests != over.tests for other in earlier):
                earlier.append(over)


def _can_combine(first: Override, second: Override) -> bool:
    """An entry for some of another's tests applies to that one's result."""
    ours, theirs = set(first.tests), set(second.tests)
    if ours == theirs:
        return first.score == second.score
    return ours < theirs or theirs < ours or \
        first.score == second.score and not first.score.points


def _lab(text: str, labs: Sequence[str], where: str) -> str:
    name = text if text in labs else \
        re.sub(r"^\d+-", "", lab_names.canonical(text))
    if name not in labs:
        raise Trouble(f"{where}: these results have no lab '{text}'; "
                      f"{suggest(name, labs)}")
    return name


def _tests(over: Override, parts: Mapping[str, str]) -> tuple[str, ...]:
    """A test, a part or a pattern. The lab may be omitted if there is one."""
    labs = {part.partition("/")[0] for part in parts.values()}
    name = over.name
    if "/" in name:
        name = lab_names.canonical(name)
    elif len(labs) == 1:
        name = f"{min(labs)}/{name}"
    found = [test for test in parts if fnmatch.fnmatchcase(test, name)] or \
        [test for test, part in parts.items() if part.lower() == name.lower()
         and not name.endswith("/")]
    if not found:
        known = [*parts, *dict.fromkeys(parts.values())]
        raise Trouble(f"{over.where}: no test or part in these results "
                      f"matches '{over.name}'; {suggest(name, known)}")
    return tuple(found)


def priced(graded: Sequence[Graded], overrides: Sequence[Override]
           ) -> list[Graded]:
    """The results as if the tests had always had their new "worth". Several
    tests share it in proportion to their points. What a test gave before is
    kept as "given"."""
    entries = [over for over in overrides if over.worth is not None]
    if not entries:
        return list(graded)
    most = collections.defaultdict(float, {
        test["name"]: test["max_score"]
        for one in graded for _, test in one.tests()})
    prices: dict[str, tuple[float, bool]] = {}
    for over in entries:
        whole = sum(most[test] for test in over.tests)
        for test in over.tests:
            share = most[test] / whole if whole else 1 / len(over.tests)
            if share or not over.worth:  # One without points stays.
                prices[test] = (share * (over.worth or 0.0), over.total_stays)
    found = []
    shared: dict[Any, dict[str, Any]] = {}  # as in summary.py
    for one in graded:
        labs = [_priced(lab, prices) for lab in one.labs]
        labs = [{**lab, "tests": [shared.setdefault(
            (scoring.outcome_of(test), test["score"], test.get("unpaid")),
            test) for test in lab["tests"]]} for lab in labs]
        found.append(dataclasses.replace(one, result={
            **one.result, "labs": labs,
            "score": sum(lab["score"] for lab in labs),
            "max_score": sum(lab["max_score"] for lab in labs)}))
    return found


def _priced(lab: Lab, prices: Mapping[str, tuple[float, bool]]) -> Lab:
    mine = [prices[test["name"]] for test in lab["tests"]
            if test["name"] in prices]
    if not mine:
        return lab
    tests = [{**test, "given": test["score"]}
             for test in (*lab["tests"], *lab.get("other_tests", ()))]
    for test in (test for test in tests if test["name"] in prices):
        worth = prices[test["name"]][0]
        test.update(score=worth * test["score"] / (test["max_score"] or 1),
                    max_score=worth, paid_earlier=False)
    new = scoring.scored(lab, tests)
    factor = lab["max_score"] / new["max_score"] \
        if new["max_score"] > 1e-9 and any(stays for _, stays in mine) else 1
    new = scoring.scored(lab, ({**test, "score": test["score"] * factor,
                                "max_score": test["max_score"] * factor}
                               for test in tests), new["counted"])
    return {**new, "score": round(new["score"], 2),
            "max_score": round(new["max_score"], 2)}
