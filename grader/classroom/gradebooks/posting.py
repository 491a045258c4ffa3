"""Writes grades into a gradebook file, and remembers which ones it wrote.

An empty cell is filled. A cell that holds a grade which we wrote earlier is
updated. Any other cell was entered by hand and stays. RESULTS/posted.json
records our values, and a digest of the grades that each file was made from, so
that a file is deleted as soon as it is out of date.
"""

from __future__ import annotations

import hashlib
import pathlib
from dataclasses import dataclass, field
from typing import Any, Sequence

from basics import on_disk

from ..common.notice import Names, Notice, notice
from ..common.trouble import Trouble
from ..ledger.postings import Posting, Request
from ..marks import deadlines
from ..marks.marks import Mark
from ..marks.overrides import EXCUSED
from ..reports.standing import Class
from ..results import store
from ..results.store import Graded
from ..roster import enrollment, matching
from ..roster.identity import label, named
from ..roster.people import (BRIGHTSPACE, CANVAS, MOODLE, UNASSIGNED, Person,
                             Roster)

PLATFORMS = (CANVAS, MOODLE, BRIGHTSPACE)


@dataclass
class Filled:
    """The new file, and what the instructor should know about it."""

    data: bytes = b""
    count: int = 0  # of the cells that changed
    warnings: list[Notice] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    ours: list[tuple[Person, Graded, Mark]] = field(default_factory=list)
    cells: dict[str, str] = field(default_factory=dict)  # by student
    posting: Posting = Posting("", None, None)


class Posted:
    """RESULTS/posted.json."""

    def __init__(self, results: pathlib.Path):
        self._results = results
        self._data: dict[str, Any] = \
            store.read_json(results / store.POSTED) or {}

    def path(self, platform: str) -> pathlib.Path:
        return self._results / f"{platform}.csv"

    def values(self, column: str) -> dict[str, list[str]]:
        """Person's number -> our values that the platform may hold now."""
        found: dict[str, list[str]] = \
            self._data.setdefault("values", {}).setdefault(column, {})
        return found

    def old_grade(self, student: str) -> float | None:
        """Usable once: after that, values() knows better."""
        found: float | None = \
            self._data.get("old_grades", {}).pop(student, None)
        return found

    def write(self, platform: str, data: bytes, told: Class) -> None:
        self._data[platform] = _digest(told)
        self._data[f"{platform}: dropped"] = _dropped(told)
        self._data[f"{platform}: doubted"] = sorted(told.doubted)
        store.write_json(self._results / store.POSTED, self._data)
        store.write_bytes(self.path(platform), data)

    def remove_stale(self, told: Class | None,
                     spared: Sequence[pathlib.Path | None] = ()
                     ) -> list[str]:
        """Deletes the files that were made from other grades than told's,
        except inputs of this command. Returns their platforms."""
        inputs = [path.resolve() for path in spared if path]
        stale = [one for one in PLATFORMS if on_disk.exists(self.path(one))
                 and self.path(one).resolve() not in inputs
                 and (told is None or not self._is_current(one, told))]
        for platform in stale:
            self.path(platform).unlink()
        return stale

    def _is_current(self, platform: str, told: Class) -> bool:
        """A file may have a grade for missing work, which the digest omits."""
        dropped = _dropped(told)
        left_out = self._data.get(f"{platform}: doubted", ())
        return self._data.get(platform) == _digest(told) \
            and self._data.get(f"{platform}: dropped", dropped) == dropped \
            and told.doubted.issubset(left_out)


def _dropped(told: Class) -> list[str]:
    return sorted(one.student for one in told.dropped)


def _digest(told: Class) -> str:
    return hashlib.sha256(repr([
        (one.student, one.final, one.max_score, str(one.pending or ""),
         one.steps)
        for one in told.all_marks.values()
        if one.pending or not one.is_missing
    ]).encode()).hexdigest()


def fill(roster: Roster, column: int, most: float | None, told: Class,
         request: Request, posted: Posted) -> Filled:
    """Sets the cells of one column. most is the platform's maximum."""
    sheet, platform = roster.sheet, roster.kind.title()
    assert sheet is not None
    filled = Filled()
    _check_maximum(filled, platform, most, told, request.scale)
    values = posted.values(f"{roster.kind}: {roster.headings()[column]}")
    found = matching.match(roster, [*told.rows, *told.dropped])
    cells = _Cells(column, values, filled)
    absent, waiting = list(filter(enrollment.is_student, found.absent)), []
    has_old_grade = False
    for one in told.rows:
        person, mark = found.people.get(one.student), told.mark_of(one.student)
        if person is None or mark.excused and \
                person.row.value(column) == UNASSIGNED:
            continue
        if mark.pending:
            there = person.row.value(column)
            has_old_grade |= bool(there)
            waiting.append(
                label(one) + (f", whose cell has {there}" if there else ""))
        elif one.student in told.doubted:
            continue
        elif mark.is_missing:
            absent.append(person)
        elif mark.excused and roster.kind == CANVAS:
            cells.set(person, EXCUSED)
        elif mark.excused:  # Only Canvas's file can say so.
            warning = notice(
                "excused-in-moodle", "{} is excused; exclude the grade in "
                f"{platform}'s gradebook", label(one))
            if person.row.value(column):
                filled.warnings.append(warning)
            else:
                filled.notes.append(str(warning))
        else:
            factor = mark.factor_to(most) if request.scale and most else 1.0
            old = posted.old_grade(one.student)
            if old is not None and person.row.value(column):
                values.setdefault(person.number, []).extend(
                    sheet.number(old * each) for each in {1.0, factor})
            if cells.set(person, sheet.number(mark.final * factor)):
                filled.ours.append((person, one, mark))
    strangers = [one for one in found.strangers
                 if not one.person.dropped
                 and not told.mark_of(one.student).is_missing]
    if waiting and not has_old_grade:  # The warning about them says the rest.
        filled.notes.append(f"not graded yet, so their cells in {platform} "
                            f"stay empty: {'; '.join(waiting)}")
        waiting = []
    filled.warnings += found.doubts + [
        notice(kind, template, where, names)
        for kind, template, where, names in (
            ("pending-cells", "not graded yet, so their cells in {} were not "
             "changed: {}", platform, Names(waiting, ())),
            ("not-in-gradebook", "not found in {}, so their grades were not "
             "posted: {}", roster.name, named(*strangers)),
            ("hand-entered", "these grades were entered by hand and were kept "
             "(to replace one, empty its cell): {1}", platform,
             Names(cells.kept, ())))
        if names.labels]
    _fill_absent(cells, absent, request.missing, filled)
    filled.warnings += [
        *_empty_sections(roster, absent), *_before_deadline(told)]
    is_scaled = request.scale and any(mark.max_score != most
                                      for mark in told.present())
    filled.posting = Posting(
        roster.headings()[column] if roster.kind != MOODLE else "",
        most if is_scaled else None,
        request.missing if absent else None)
    filled.cells = {student: person.row.value(column)
                    for student, person in found.people.items()}
    if cells.updated:
        filled.notes.append("updated grades that were posted earlier: "
                            + "; ".join(cells.updated))
    return filled


def _empty_sections(roster: Roster, absent: Sequence[Person]) -> list[Notice]:
    """Canvas can limit a download to the section that is selected."""
    if roster.kind != CANVAS:
        return []
    column = roster.headings().index("Section")
    missing = {one.number for one in absent}
    sections: dict[str, list[bool]] = {}
    for person in filter(enrollment.is_student, roster.people):
        sections.setdefault(person.row.value(column),
                            []).append(person.number in missing)
    return [
        notice(
            "empty-section",
            "none of the {} students of section '{}' has a submission; "
            "check that the download has all sections", len(some), name)
        for name, some in sections.items() if len(some) > 1 and all(some)]


def _before_deadline(told: Class) -> list[Notice]:
    late = told.policy.late
    return [
        notice(
            "not-due",
            "the lab is not due until {:%Y-%m-%d %H:%M}, so these grades "
            "may not be final", late.due)
    ] if late and deadlines.now() < late.due else []


def entered_by_hand(roster: Roster, column: int, most: float | None,
                    told: Class, posted: Posted) -> list[Notice]:
    """A warning for each cell of an export that contradicts a grade."""
    cells = _Cells(column, posted.values(
        f"{roster.kind}: {roster.headings()[column]}"), Filled())
    found = []
    for student, person in matching.match(roster, told.rows).people.items():
        mark, there = told.mark_of(student), person.row.value(column)
        scaled = mark.final * (most or 0) / (mark.max_score or 1)
        equal = (EXCUSED, UNASSIGNED) if mark.excused else \
            (mark.final, round(scaled, 2) if most else mark.final)
        if not cells.is_ours(person) and _number(there) not in equal:
            found.append(notice(
                "hand-entered-total", "{} has {} in {}, but the term's "
                'table counts {}; to change that, set the "total" in an '
                "override", person.name, there, roster.kind.title(),
                mark.total, students=[student]))
    return found


def _check_maximum(filled: Filled, platform: str, most: float | None,
                   told: Class, scale: bool) -> None:
    worth = max((mark.max_score for mark in told.marks), default=0.0)
    if scale and not most:
        raise Trouble("--scale needs the assignment's maximum points, but "
                      f"{platform}'s file has none; set the points in "
                      f"{platform}, and export the file again with the "
                      "'Points Possible' row")
    if scale:
        filled.notes.append(
            f"--scale changed nothing: both maximums are {worth:g}"
            if most == worth else
            f"grades were scaled from {worth:g} to {most:g} points")
    elif most is not None and most != worth:
        filled.warnings.append(notice(
            "other-maximum", "the assignment has {:g} points in {} but {:g} "
            "here; add --scale, or change the maximum in {}", most, platform,
            worth, platform))
    else:
        fewer = []
        for row in told.graded:
            mark = told.mark_of(row.student)
            if mark.final and not mark.excused and mark.max_score < worth:
                fewer.append(row)
        if fewer:
            filled.warnings.append(
                notice("smaller-maximum",
                       "the maximum of {} is less than {:g} points; "
                       "add --scale",
                       named(*fewer), worth))


class _Cells:
    """One column of a gradebook."""

    def __init__(self, column: int, values: dict[str, list[str]],
                 filled: Filled):
        self.column = column
        self._values = values
        self._filled = filled
        self.kept: list[str] = []
        self.updated: list[str] = []

    def is_ours(self, person: Person) -> bool:
        """Whether the cell is empty or holds a value that we wrote."""
        there = person.row.value(self.column)
        return not there or _number(there) in map(
            _number, self._values.get(person.number, ()))

    def set(self, person: Person, text: str) -> bool:
        """Returns whether the cell holds this grade now."""
        there = person.row.value(self.column)
        is_equal = _number(there) == _number(text)
        if not self.is_ours(person):
            if not is_equal:
                self.kept.append(f"{person.name} ({there}, here {text})")
            return is_equal
        # Older values cannot come back, except by hand. Newer ones may be in
        # files that have not been imported yet.
        known = self._values.get(person.number, [])
        start = list(map(_number, known)).index(_number(there)) if there else 0
        self._values[person.number] = list(dict.fromkeys(
            [*known[start:], text]))
        if not is_equal:
            person.row.set(self.column, text)
            self._filled.count += 1
            if there:
                self.updated.append(f"{person.name} ({there} to {text})")
        return True


def _number(text: str) -> float | str:
    """7, 7.00 and 7,0 are one grade; EX is no number."""
    try:
        return float(text.replace(",", "."))
    except ValueError:
        return text.upper()


def _fill_absent(cells: _Cells, absent: Sequence[Person],
                 missing: str | None, filled: Filled) -> None:
    for person in absent:
        if missing is not None and cells.is_ours(person):
            cells.set(person, missing)
        elif cells.is_ours(person) and _number(person.row.value(cells.column)):
            filled.warnings.append(notice(
                "posted-without-work", "{} has no submission, but keeps the "
                "{} that was posted earlier; --missing replaces it",
                person.name, person.row.value(cells.column)))
    names = [one.name for one in absent]
    if names:
        what = "their cells were not changed (see --missing)" \
            if missing is None else f"their empty cells were set to {missing}"
        filled.notes.append(f"{len(names)} submitted nothing, and {what}: "
                            + "; ".join(names))
