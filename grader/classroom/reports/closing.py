"""Writes all that follows from a folder of results, without any grading.

    RESULTS/index.html            the class: look here first
    RESULTS/marks.csv             a line a student: labs, lateness, the mark
    RESULTS/items.csv             a line a test: how hard, how telling
    RESULTS/changes.txt           what the last grade changed
    RESULTS/differences.txt       what a decision about everybody changed
    RESULTS/stuck.html            where the class is: to be shown, no names
    RESULTS/feedback-CANVAS.zip   for the platform that it came from
    RESULTS/students/NAME/grade.json              the mark, and how it came
    RESULTS/students/NAME/lost.txt                a line to replay each loss
    RESULTS/students/NAME/for-student/grade.txt   the same, to be sent
"""

from __future__ import annotations

import pathlib
from dataclasses import dataclass, field
from typing import Any, Dict, List, Optional, Tuple

from packing.archive import replace

from adapters import shown
from ..common import sheet
from ..grading import flakiness, grading
from ..marks import lateness, marks
from ..marks.overrides import Override, read_overrides
from ..marks.partners import with_partners
from ..results import for_student, lost, store
from ..results.store import Graded
from ..roster import matching
from . import feedback, grade_changes, items, similarity


@dataclass
class Class:
    """Everything about a class."""

    graded: List[Graded]
    marks: List[marks.Mark]
    items: List[items.Item]
    pairs: List[flakiness.Pair]
    changes: List[grade_changes.Change]
    alphas: Dict[str, Optional[float]]
    late: Optional[lateness.Late]
    differences: List[grade_changes.Difference]
    notices: List[str] = field(default_factory=list)  # to be looked at
    remarks: List[str] = field(default_factory=list)  # good to know

    def mark_of(self, student: str) -> marks.Mark:
        return next(one for one in self.marks if one.student == student)

    def present(self) -> List[marks.Mark]:
        """Of those who handed in."""
        absent = {one.student for one in self.graded if one.meta.get("absent")}
        return [mark for mark in self.marks if mark.student not in absent]


def read(results: pathlib.Path) -> Class:
    """Reads it all. Trouble if one of the instructor's files is wrong."""
    late = lateness.read_late(results / store.LATE)
    overrides = read_overrides(results / store.OVERRIDES)
    graded, notices = with_partners(results, store.read_all(results),
                                    overrides)
    graded, more = matching.with_people(results, graded)
    notices += more
    most = marks.full_marks(graded)
    told = Class(graded, marks.mark_all(graded, late, overrides),
                 items.items(graded), flakiness.pairs(results),
                 grade_changes.find(results),
                 {lab: items.alpha(graded, lab) for lab in most}, late,
                 grade_changes.differences(graded, late, overrides))
    told.notices = notices + _notices(results, told, overrides)
    told.remarks = _remarks(told)
    return told


def _notices(results: pathlib.Path, told: Class,
             overrides: List[Override]) -> List[str]:
    """What the instructor should know of the whole."""
    found = marks.strangers(told.graded, told.late, overrides)
    for name, what in (("grader", "kits"), ("options", "options"),
                       ("sandbox", "sandboxes")):
        seen = sorted({str(one.meta.get(name)) for one in told.graded
                       if not one.meta.get("absent")})
        if len(seen) > 1:
            found.append(f"graded with different {what}: "
                         f"{'; '.join(seen)}: grade again what is old")
    listed: Any = store.read_json(results / store.CLASS) or {}
    found += [twin.sentence for twin in similarity.find(
        told.graded, grading.ROOT.glob("labs/*/*.c"))]
    names = {one.student for one in told.graded if not one.meta.get("absent")}
    alone = {one.student for one in told.graded
             if one.student in names and not one.meta.get("with")}
    expected = set(listed.get("submissions", names))
    for missing, what in ((expected - names, "no results yet: the same "
                           "command goes on"),
                          (alone - expected, "results, but no submission any "
                           "more")):
        if missing:
            found.append(f"{', '.join(sorted(missing))}: {what}")
    found += [str(one) for one in listed.get("refused", [])]
    for pair in told.pairs:
        if not pair.same:
            found.append(f"{pair.student}, graded twice, did not get the same: "
                         f"{'; '.join(compare_first(pair.tests))}")
    for mark in told.marks:
        found += [f"{mark.student}: {notice}" for notice in mark.notices
                  if notice != matching.ABSENT]
    return found + _untimed(told)


def _remarks(told: Class) -> List[str]:
    """What was dealt with, and asks for nothing."""
    return [f"{one.student}: the grader itself failed in "
            f"{', '.join(one.meta['tried_twice'])}; run again, it came to a "
            "verdict, which counts"
            for one in told.graded if one.meta.get("tried_twice")]


def _untimed(told: Class) -> List[str]:
    """Who counts as in time only because nobody knows better."""
    if told.late is None:
        return []
    late = told.late
    names = [one.student for one in told.graded
             if not one.meta.get("absent") and not one.meta.get("late")
             and marks.submitted(one, told.mark_of(one.student), late) is None]
    return [f"nobody says when {similarity.listed(names)} handed in: they count as in "
            "time. --roster or --moodle FILE, or \"submitted\" in late.json, says it"
            ] if names else []


def compare_first(sentences: List[str]) -> List[str]:
    return sentences[:3] + ["..."] * (len(sentences) > 3)


def write(results: pathlib.Path) -> Tuple[List[str], bool]:
    """Writes it all: a few lines for the person at the terminal, and whether
    nothing has to be looked at."""
    from . import page
    told = read(results)
    comma = matching.comma(results)
    for name, table in (("marks.csv", _marks_table(told)),
                        ("items.csv", _items_table(told))):
        store.write_text(results / name, sheet.table(table, comma))
    store.write_text(results / "changes.txt", grade_changes.text(told.changes))
    store.write_text(results / "differences.txt",
                     grade_changes.differences_text(told.differences))
    for one in told.graded:
        mark = told.mark_of(one.student)
        one.folder.mkdir(exist_ok=True)  # a partner's
        store.write_json(one.folder / store.GRADE, mark.as_json())
        said = lost.text(one)
        if said:
            store.write_text(one.folder / lost.NAME, said)
        else:
            (one.folder / lost.NAME).unlink(missing_ok=True)
        if one.meta.get("with") or not (
                one.folder / store.FOR_STUDENT / for_student.REPORT).exists():
            for_student.write(one.folder, one.result)
        store.write_text(one.folder / store.FOR_STUDENT / for_student.GRADE,
                         grade_text(one, mark))
    store.write_text(results / "index.html", page.page(told))
    store.write_text(results / "stuck.html", page.stuck_page(told))
    for name, data in feedback.packages(
            told.graded, {mark.student: mark for mark in told.marks}).items():
        replace(results / name, data)
    return _said(results, told), not told.notices


def _said(results: pathlib.Path, told: Class) -> List[str]:
    finals = [mark.final for mark in told.present()]
    absent = len(told.marks) - len(finals)
    lines = [f"{len(finals)} students"]
    if finals:
        most = max(mark.max_score for mark in told.marks)
        lines[0] += (f": median {items.median(finals):g}, best "
                     f"{max(finals):g} of {most:g} points")
    if absent:
        lines.append(f"{absent} of the course handed in nothing")
    if told.pairs:
        same = sum(pair.same for pair in told.pairs)
        lines.append(f"graded twice: {len(told.pairs)}, of which {same} came "
                     "out the same to the last trace hash")
    found = sum(len(one.meta["findings"]) for one in told.graded)
    if found:
        lines.append(f"{found} findings about what submissions tried")
    if told.changes:
        lines.append(f"{grade_changes.headline(told.changes)}: "
                     f"{results / 'changes.txt'}")
    lines += [f"note: {one}" for one in told.remarks]
    lines += [f"look at this: {one}" for one in told.notices[:10]]
    if len(told.notices) > 10:
        lines.append(f"... and at {len(told.notices) - 10} more on the page")
    return lines + [f"The class: {results / 'index.html'}"]


def _marks_table(told: Class) -> List[List[object]]:
    labs = list(marks.full_marks(told.graded))
    table: List[List[object]] = [[
        "student", "id", *labs, "graded", "earned", "days late", "free days",
        "lost", "final", "out of", "percent", "why", "findings", "steps",
        "notices", "name", "handed in"]]
    for one in told.graded:
        mark = told.mark_of(one.student)
        percent = round(100 * mark.final / mark.max_score, 2) \
            if mark.max_score else None
        table.append([
            one.student, one.meta.get("id", ""),
            *(mark.labs[lab].score for lab in labs), mark.graded,
            mark.earned, mark.days_late, mark.free_days, mark.lost, mark.final,
            mark.max_score, percent, mark.why, len(one.meta["findings"]),
            " | ".join(mark.steps), " | ".join(mark.notices),
            one.meta.get("name", ""), str(one.meta.get("when") or "")])
    return table


def _items_table(told: Class) -> List[List[object]]:
    table: List[List[object]] = [[
        "lab", "test", "title", "points", "students", "passed", "pass rate",
        "difficulty", "discrimination", "spread", "remark"]]
    for item in told.items:
        table.append([
            item.lab, item.name, item.title, item.max_score, item.count,
            item.passed, *(None if one is None else round(one, 3) for one in (
                item.pass_rate, item.difficulty, item.discrimination,
                item.spread)), item.remark])
    return table


def grade_text(one: Graded, mark: marks.Mark) -> str:
    """grade.txt: what a student is sent."""
    view = shown.look({"labs": [], **one.result})
    lines = [f"{one.student}: {mark.final:g} of {mark.max_score:g} points", ""]
    for name, lab in mark.labs.items():
        lines.append(f"  {name:<14} {lab.score:>7g} of {lab.max_score:g}")
    if mark.steps:
        lines += ["", "By your instructor's rules and decisions:"]
        lines += [f"  {view.without_secrets(step)}" for step in mark.steps]
    if one.meta.get("with"):
        lines += ["", f"Handed in together with {one.meta['with']}."]
    if mark.why:
        heading = "Why it is 0" if mark.final <= 0 else "Look at this first"
        lines += ["", f"{heading}: {view.without_secrets(mark.why)}"]
    for name, heading in (("notes", "Of the files:"),
                          ("findings", "Found in it or on it:")):
        found = [sentence for sentence in view.public(one.meta.get(name, ()))
                 if sentence != mark.why and f"  {sentence}" not in lines]
        if found:
            lines += ["", heading, *(f"  {sentence}" for sentence in found)]
    if mark.undecided:
        lines += ["", "Provisional: the grader itself failed in some tests. "
                  "They give no points until", "your instructor has looked at "
                  "them."]
    if not one.meta["sha256"]:
        return "\n".join(lines) + "\n"
    lines += ["", "Content {}, kit {}, grader {}, sandbox {}, {}".format(
        str(one.meta["sha256"])[:16], *(one.meta.get(name, "?") for name in (
            "kit", "grader", "sandbox", "options")))]
    return "\n".join(lines) + "\n"
