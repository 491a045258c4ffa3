"""From results to marks: the grader's verdict, then overrides, then lateness.

Every step is kept, so that a mark can be explained. Nothing here looks at a
clock or a submission: the same folder of results gives the same marks.
"""

from __future__ import annotations

import datetime
import math
import pathlib
import re
from dataclasses import dataclass, field
from typing import Any, Dict, List, Optional, Sequence, Tuple

from adapters import shown

from ..common.decoded import decode
from ..common.trouble import Trouble
from ..intake.content import AS_HANDED_OUT
from ..intake.platforms import lasting
from ..results import store
from ..results.for_student import at_home
from ..results.store import Graded
from .lateness import FILES, Late, read_late
from .overrides import (EVERYBODY, LAB, TEST, TOTAL, Override, priced,
                        read_overrides)

DAY, HOUR, MINUTE = (datetime.timedelta(**{name: 1})
                     for name in ("days", "hours", "minutes"))
# What the grader says of a submission's files where that costs points.
_COSTS = re.compile(f"{AS_HANDED_OUT}$|: it is damaged$|; it was left out$| was "
                    "left out, since |calls \\w+\\(\\)| was left out: it "
                    "defines | missing: ")


@dataclass
class LabMark:
    """One lab of one student."""

    score: float
    max_score: float


@dataclass
class Mark:
    """One student's mark, and how it came about."""

    student: str
    graded: float                  # what the grader gave
    max_score: float
    labs: Dict[str, LabMark]
    earned: float = 0.0            # with overrides of tests and labs
    days_late: int = 0
    free_days: int = 0             # of those: they cost nothing
    lost: float = 0.0              # by being late
    final: float = 0.0
    steps: List[str] = field(default_factory=list)    # in words
    notices: List[str] = field(default_factory=list)  # to be looked at
    undecided: List[str] = field(default_factory=list)  # of those: provisional
    why: str = ""                  # it is not full, in a sentence

    def as_json(self) -> Dict[str, Any]:
        return {
            "student": self.student, "graded": self.graded,
            "max_score": self.max_score,
            "labs": {name: {"score": lab.score, "max_score": lab.max_score}
                     for name, lab in self.labs.items()},
            "earned": self.earned, "days_late": self.days_late,
            "free_days": self.free_days, "lost": self.lost,
            "final": self.final, "why": self.why, "steps": self.steps,
            "notices": self.notices}


def full_marks(graded: Sequence[Graded]) -> Dict[str, float]:
    """What each lab is worth: the most that anybody could get."""
    most: Dict[str, float] = {}
    for one in graded:
        for lab in one.labs:
            name = str(lab["name"])
            most[name] = max(most.get(name, 0.0), float(lab["max_score"]))
    return most


def mark_all(graded: Sequence[Graded], late: Optional[Late],
             overrides: Sequence[Override]) -> List[Mark]:
    """All marks, in the order of the results."""
    graded = priced(graded, overrides)
    most = full_marks(graded)
    return [_mark(one, most, late,
                  [over for over in overrides
                   if over.student in (EVERYBODY, one.student)])
            for one in graded]


def _mark(one: Graded, most: Dict[str, float], late: Optional[Late],
          overrides: Sequence[Override]) -> Mark:
    labs = {str(lab["name"]): LabMark(float(lab["score"]),
                                      float(lab["max_score"]))
            for lab in one.labs}
    for name, points in most.items():
        labs.setdefault(name, LabMark(0.0, points))
    mark = Mark(one.student, one.score,
                sum(lab.max_score for lab in labs.values()),
                {name: labs[name] for name in most})
    # A share of a lab is one of all that its tests came to.
    for over in sorted(overrides, key=lambda one: (one.worth is None,
                                                   one.what == LAB)):
        if over.worth is not None:
            what = f"counts {_points(over.worth)}" if over.worth else \
                "does not count"
            mark.steps.append(f"{over.name} {what} for everybody: "
                              f"{over.because}")
        elif over.what == TEST:
            _override_test(mark, one, over)
        elif over.what == LAB:
            _override_lab(mark, over)
    mark.earned = mark.final = _round(
        sum(lab.score for lab in mark.labs.values()))
    if late is not None:
        _take_lateness(mark, one, late)
    for over in overrides:
        if over.what == TOTAL:
            _override_total(mark, over)
    decided = {over.name for over in overrides if over.what == TEST}
    mark.undecided = [str(sentence) for sentence in one.meta.get("look", ())
                      if str(sentence).split(" ")[0] not in decided]
    for sentence in (one.meta.get("trouble"), one.meta.get("refused"),
                     *mark.undecided):
        if sentence:
            mark.notices.append(str(sentence))
    if mark.final < mark.max_score or not mark.max_score:
        mark.why = _why(one, mark)
    return mark


def _why(one: Graded, mark: Mark) -> str:
    """What its owner could act on first, where a mark is not full."""
    if one.meta.get("refused") or one.meta.get("trouble"):
        return str(one.meta.get("refused") or one.meta["trouble"])
    if mark.final <= 0 < mark.earned:
        return mark.steps[-1]
    # A student reads it: it is made of what students are shown.
    view = shown.look(at_home({"labs": [], **one.result}))
    tests = [test for lab in view.result["labs"] for test in lab["tests"]]
    failed = [test for test in tests
              if test["status"] not in ("passed", "grader_error")]
    public = [test for test in failed if not test.get("hidden")]
    if not tests or failed and not public:
        return "only hidden tests failed: the report says what they claim" \
            if tests else "no test was run"
    if not failed:
        return ""
    if all(test["status"] == "not_built" for test in public):
        return f"it does not build: {public[0]['observed']}"
    told = next(filter(_COSTS.search, (
        str(sentence) for name in ("findings", "notes")
        for sentence in one.meta.get(name, ()))), "")
    if told and mark.final <= 0:
        return told
    first = public[0]
    return f"{told}; " * bool(told) + (
        f"{len(failed)} of {len(tests)} tests did not pass; the first, "
        f"{first['name']} ({first['title']}), saw: "
        f"{str(first['observed'] or first['status']).splitlines()[0]}")


def _override_test(mark: Mark, one: Graded, over: Override) -> None:
    """A test's points within its lab's."""
    for lab_name, test in one.tests():
        if test["name"] == over.name:
            before = float(test["score"])
            most = float(test["max_score"])
            after = over.score.of(before, most)
            lab = mark.labs[lab_name]
            lab.score = _round(lab.score + after - before)
            if test["status"] in ("grader_error", "not_run") and \
                    not test.get("provisional"):
                mark.labs[lab_name].max_score += most  # it counts now
                mark.max_score += most
            if after > most:
                mark.notices.append(f"the override of {over.name} gives "
                                    f"{_points(after)} of {_points(most)}")
            _note(mark, over, over.name, before, after,
                  float(test.get("given", before)))
            return
    mark.notices.append(f"the override of {over.name} met no such test here: "
                        "it was left out")


def _override_lab(mark: Mark, over: Override) -> None:
    lab = mark.labs.get(over.name)
    if lab is None:
        mark.notices.append(f"the override of lab {over.name} met no such lab: "
                            "it was left out")
        return
    before = lab.score
    lab.score = over.score.of(before, lab.max_score)
    _note(mark, over, f"lab {over.name}", before, lab.score)


def _override_total(mark: Mark, over: Override) -> None:
    before = mark.final
    mark.final = over.score.of(before, mark.max_score)
    _note(mark, over, "the total", before, mark.final)


def _note(mark: Mark, over: Override, what: str, before: float, after: float,
          given: Optional[float] = None) -> None:
    """given: before other decisions, where there may have been some."""
    mark.steps.append(f"{what}: {_points(after)} instead of {_points(before)}: "
                      f"{over.because}")
    given = before if given is None else given
    if over.was is not None and over.was != given:
        mark.notices.append(
            f"the override of {what} was made when {_points(over.was)} was "
            f"given; now it is {_points(given)}: decide anew")


def submitted(one: Graded, mark: Mark, late: Late
              ) -> Optional[datetime.datetime]:
    """When it was handed in, by the best that is known."""
    when = late.submitted.get(one.student)
    text = one.meta.get("when")
    if when is None and text:
        when = _in_course(str(text), late)
    if when is None and late.times == FILES and one.meta.get("handed_in"):
        when = datetime.datetime.fromisoformat(str(one.meta["handed_in"]))
    if when is None and one.meta.get("late"):
        mark.notices.append("the platform marks it as late and does not say by "
                            'how much: put the time into late.json, "submitted"')
    return when


def _in_course(text: str, late: Late) -> datetime.datetime:
    """A time that a platform or a list has, in the course's zone if in none."""
    when = datetime.datetime.fromisoformat(text)
    return when if when.tzinfo is not None else when.replace(tzinfo=late.zone)


def _days(due: datetime.datetime, when: datetime.datetime, late: Late) -> int:
    """Days begun after the due time, by the course's calendar: a day on which
    clocks change has 23 or 25 hours."""
    ours = [one.astimezone(late.zone).replace(tzinfo=None) for one in (due, when)]
    return max(1, math.ceil((ours[1] - ours[0]) / DAY))


def _take_lateness(mark: Mark, one: Graded, late: Late) -> None:
    when = submitted(one, mark, late)
    if when is None:
        return
    due = late.extensions.get(one.student, late.due)
    if one.meta.get("until") and one.student not in late.extensions:
        due = max(due, _in_course(str(one.meta["until"]), late))
    grace = datetime.timedelta(minutes=late.grace_minutes)
    over = when - due
    if over <= grace:
        if when - late.due > grace:
            mark.steps.append(f"in time: extended until {due:%Y-%m-%d %H:%M}")
        return
    mark.days_late = _days(due, when, late)
    rest = over - (mark.days_late - 1) * DAY
    if mark.days_late > 1 and rest <= HOUR and not late.has_zone:
        mark.notices.append(
            f"{mark.days_late} days late, the last by {math.ceil(rest / MINUTE)} "
            'min: if clocks were changed in between, put the course\'s "zone", such '
            "as Europe/Berlin, into late.json")
    who = lasting(one.student, str(one.meta.get("submission", "")))
    left = max(0, int(late.free_days) - late.used.get(who, 0))
    mark.free_days = min(mark.days_late, left)
    days = mark.days_late - mark.free_days
    if mark.days_late > late.closed_after_days:
        percent, why = 100.0, f"closed after {late.closed_after_days:g} days"
    else:
        percent = min(late.most_percent, days * late.percent_a_day)
        why = f"-{percent:g} %"
    if late.free_days:
        why = (f"{mark.free_days} of them free ({left - mark.free_days} of "
               f"{late.free_days:g} left){f', {why}' * (percent > 0)}")
    mark.lost = _round(mark.earned * percent / 100.0)
    mark.final = _round(mark.earned - mark.lost)
    told = f": {_points(mark.final)} instead of {_points(mark.earned)}"
    mark.steps.append(f"{mark.days_late} day{'s' * (mark.days_late != 1)} "
                      f"late, {why}{told * (mark.lost > 0)}")


def strangers(graded: Sequence[Graded], late: Optional[Late],
              overrides: Sequence[Override]) -> List[str]:
    """Names in the two files that no result is of: a typing error?"""
    known = {one.student for one in graded} | {EVERYBODY}
    named: List[Tuple[str, str]] = [("overrides.json", over.student)
                                    for over in overrides]
    if late is not None:
        named += [("late.json", name)
                  for name in (*late.extensions, *late.submitted)]
    return [f"{file} names {name}, of whom there are no results"
            for file, name in dict.fromkeys(named) if name not in known]


def _round(points: float) -> float:
    return round(points + 1e-9, 2)


def _points(points: float) -> str:
    return f"{points:g}"


def take_over(results: pathlib.Path, late: Optional[pathlib.Path],
              overrides: Optional[pathlib.Path]) -> None:
    """Checks what was named, and keeps it with the results. Trouble."""
    for path, name, reader in ((late, store.LATE, read_late),
                               (overrides, store.OVERRIDES, read_overrides)):
        if path is not None:
            if not path.is_file():
                raise Trouble(f"there is no file {path}")
            reader(path)
            results.mkdir(parents=True, exist_ok=True)
            store.write_text(results / name, decode(path.read_bytes()).text
                             .lstrip("\ufeff"))
        else:
            reader(results / name)
