"""Puts a lab's grades into one column of a gradebook.

A platform imports every row of a file, even one with an empty or old cell. So
our file has only the rows that it is meant to change.
"""

from __future__ import annotations

import copy
import math
from dataclasses import dataclass, replace
from typing import AbstractSet, Mapping, Sequence

from ..common.notice import Names, Notice, notice
from ..common.sheet import Row
from ..common.trouble import Trouble
from ..ledger.postings import Posting, Proposal
from ..marks import deadlines
from ..marks.marks import Mark
from ..marks.overrides import EXCUSED
from ..marks.scaling import Request, scaled
from ..reports.decision import Upload
from ..reports.standing import Class
from ..results.store import Graded
from ..roster import enrollment, matching
from ..roster.identity import label, named
from ..roster.people import CANVAS, MOODLE, UNASSIGNED, Person, Roster
from .cell import Cell, meaning
from .posted import Posted

_MAX_REPEATED = 20  # names in the line about grades that are written again


@dataclass(frozen=True)
class Draft:
    """A column with every grade. Its warnings may put some in doubt."""

    roster: Roster
    column: int
    posting: Posting
    cells: Sequence[Cell]
    absent: Sequence[Cell]  # of those who submitted nothing
    warnings: Sequence[Notice]
    lines: Sequence[str]
    comments: Sequence[Cell] = ()  # Moodle's

    def proposal(self) -> Proposal:
        cells = [cell for cell in self.cells if cell.student]
        return Proposal(
            self.posting, {cell.student: cell.result for cell in cells},
            {cell.student: cell.possible for cell in cells if cell.new})

    def without(self, students: AbstractSet[str]) -> Draft:
        def others(cells: Sequence[Cell]) -> list[Cell]:
            return [cell for cell in cells if cell.student not in students]

        return replace(self, cells=others(self.cells),
                       absent=others(self.absent),
                       comments=others(self.comments))

    def written(self) -> list[Cell]:
        """In the order of the export."""
        return sorted((cell for cell in self.cells if cell.is_written),
                      key=lambda cell: cell.person.line)

    def row(self, cell: Cell) -> Row:
        row = Row(list(cell.person.row.cells))
        row.set(self.column, cell.result)
        return row


def _key(roster: Roster, column: int) -> str:
    """In posted.json."""
    return f"{roster.kind}: {roster.headings()[column]}"


def draft(roster: Roster, column: int, most: float | None, told: Class,
          request: Request, posted: Posted) -> Draft:
    """`most` is the platform's maximum. Raises Trouble."""
    platform = roster.kind.title()
    worth = _full_maximum(told)
    if not request.scale and most in (None, worth) and _only_sampled(told):
        request, most = replace(request, scale=True), worth
    warnings, lines = _about_maximum(platform, most, told, request.scale)
    found = matching.match(roster, [*told.rows, *told.dropped])
    filler = _Filler(roster, column, most, request, posted)
    cells = {row.student: filler.of_student(found.people[row.student],
                                            told.mark_of(row.student))
             for row in told.rows if row.student in found.people}
    unknown = [filler.of_absent(filler.cell(person, ""))
               for person in found.absent if enrollment.is_student(person)]
    absent, waiting = list(unknown), []
    for row in told.rows:
        cell, mark = cells.get(row.student), told.mark_of(row.student)
        if cell is None:
            continue
        if mark.pending and cell.new is None:
            waiting.append((label(row), cell.current))
        elif mark.is_missing and not mark.pending:
            absent.append(cell)
        elif mark.excused and roster.kind != CANVAS \
                and cell.exported != UNASSIGNED:
            warning = notice(
                "excused-in-moodle", "{} is excused; exclude the grade in "
                f"{platform}'s gradebook", label(row))
            if cell.current:
                warnings.append(warning)
            else:
                lines.append(str(warning))

    names = [name + (f", whose cell has {value}" if value else "")
             for name, value in waiting]
    warnings += found.doubts
    if any(value for _, value in waiting):
        warnings.append(notice(
            "pending-cells", "not graded yet, so their cells in {} were not "
            "changed: {}", platform, Names(names, ())))
    elif names:  # The warning about them says the rest.
        lines.append(f"not graded yet, so their cells in {platform} stay "
                     f"empty: {'; '.join(names)}")
    strangers = [row for row in found.strangers if not row.person.dropped
                 and not told.mark_of(row.student).is_missing]
    if strangers:
        warnings.append(notice(
            "not-in-gradebook", "not found in {}, so their grades were not "
            "posted: {}", roster.name, named(*strangers)))
    warnings += [*_about_kept(platform, list(cells.values()),
                              list(filter(filler.has_grade_for_work, absent))),
                 *_empty_sections(roster, [cell.person for cell in absent]),
                 *_before_deadline(told)]
    is_scaled = request.scale and any(mark.max_score != most
                                      for mark in told.present())
    posting = Posting(
        roster.headings()[column] if roster.kind != MOODLE else "",
        most if is_scaled else None, request.missing if absent else None)
    return Draft(roster, column, posting, [*cells.values(), *unknown], absent,
                 warnings, lines)


class _Filler:
    """Gives each cell of a column its new value."""

    def __init__(self, roster: Roster, column: int, most: float | None,
                 request: Request, posted: Posted):
        self._roster, self._column, self._most = roster, column, most
        self._request, self._posted = request, posted
        self._key = _key(roster, column)

    def cell(self, person: Person, student: str) -> Cell:
        return Cell(person, student, person.row.value(self._column),
                    self._posted.values(self._key).get(person.number, ()))

    def of_student(self, person: Person, mark: Mark) -> Cell:
        cell = self.cell(person, mark.student)
        if mark.pending:  # An extension takes back the grade for no work.
            has_no_work = mark.is_missing and not mark.is_held
            return self._cleared(cell) if has_no_work else cell
        if mark.is_missing:
            return self.of_absent(cell)
        if mark.excused:  # Only Canvas's file can say so.
            can_excuse = self._roster.kind == CANVAS \
                and cell.exported != UNASSIGNED
            return replace(cell, new=EXCUSED) if can_excuse else cell
        old = self._posted.old_grade(mark.student)
        if old is not None and cell.exported:
            forms = self._text(replace(mark, final=old)), f"{old:.10g}"
            cell = replace(cell, ours=[*cell.ours, *(
                form for form in forms
                if meaning(form) == meaning(cell.exported))])
        return replace(cell, new=self._text(mark))

    def of_absent(self, cell: Cell) -> Cell:
        """A missing grade stays posted when a later command omits it."""
        if self._request.missing is not None:
            return cell if cell.is_by_hand \
                else replace(cell, new=self._request.missing)
        if cell.student and self.has_grade_for_work(cell):
            return self._cleared(cell)
        return cell

    def has_grade_for_work(self, cell: Cell) -> bool:
        """Whether our last value was not the one for no submission."""
        for_no_work = 0, meaning(self._posted.missing(self._key))
        return bool(cell.possible) and meaning(cell.current) not in for_no_work

    def _cleared(self, cell: Cell) -> Cell:
        """Only Canvas takes an empty cell as a change."""
        if self._roster.kind == CANVAS and cell.possible:
            return replace(cell, new="")
        return cell

    def _text(self, mark: Mark) -> str:
        assert self._roster.sheet is not None
        return self._roster.sheet.number(self._request.value(mark, self._most))


def _about_kept(platform: str, cells: Sequence[Cell], absent: Sequence[Cell]
                ) -> list[Notice]:
    """About the cells that contradict our grades after the import."""
    by_hand = [f"{cell.person.name} ({cell.exported}, here {cell.new})"
               for cell in cells if cell.new and not cell.has_our_grade]
    warnings = [notice(
        "hand-entered", "these grades were entered by hand and were kept "
        "(to replace one, empty its cell): {1}", platform, Names(by_hand, ()))
    ] if by_hand else []
    return warnings + [
        notice("posted-without-work", "{} has no submission, but keeps the "
               "{} that was posted earlier; --missing replaces it",
               cell.person.name, cell.current)
        for cell in absent if cell.new is None]


def values_after(cells: Sequence[Cell]) -> Mapping[str, Sequence[str]]:
    """For posted.json."""
    return {cell.person.number: cell.values_after() for cell in cells
            if cell.new is not None and not cell.is_by_hand}


def upload(draft: Draft, rows: Sequence[Row]) -> Upload:
    """The file that consists of these rows."""
    sheet = copy.copy(draft.roster.sheet)
    assert sheet is not None
    sheet.rows = list(rows)
    key, missing = _key(draft.roster, draft.column), draft.posting.missing
    return Upload(
        sheet.data(), sum(bool(cell.new) for cell in draft.written()),
        [*draft.lines, *_about_changes(draft)],
        {key: values_after(draft.cells)}, {key: missing} if missing else {},
        frozenset(cell.student for cell in draft.cells if cell.new))


def _about_changes(draft: Draft) -> list[str]:
    """Names each posted grade that the file replaces."""
    updated, cleared, repeated = [], [], []
    for cell in draft.written():
        name = cell.person.name
        if not cell.new:
            cleared.append(f"{name} ({cell.current})")
        elif cell.current and meaning(cell.current) != meaning(cell.new):
            updated.append(f"{name} ({cell.current} to {cell.new})")
        elif cell.exported and meaning(cell.exported) != meaning(cell.new):
            updated.append(f"{name} ({cell.exported} to {cell.new})")
        elif cell.current:
            repeated.append(name)
    if len(repeated) > _MAX_REPEATED:
        repeated[_MAX_REPEATED:] = [f"{len(repeated) - _MAX_REPEATED} more"]
    absent = [cell.person.name for cell in draft.absent if cell.new != ""]
    what = "their cells were not changed (see --missing)" \
        if draft.posting.missing is None \
        else f"their empty cells were set to {draft.posting.missing}"
    return [f"{text}: {'; '.join(names)}" for text, names in (
        (f"{len(absent)} submitted nothing, and {what}", absent),
        ("updated grades that were posted earlier", updated),
        ("cleared grades that were posted earlier, because these students "
         "have no work", cleared),
        (f"{draft.roster.name} lacks these grades of an earlier file, so they "
         "were written again", repeated)) if names]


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
    filler = _Filler(roster, column, most, Request(), posted)
    found = []
    for student, person in matching.match(roster, told.rows).people.items():
        mark, cell = told.mark_of(student), filler.cell(person, student)
        equal = (EXCUSED, UNASSIGNED) if mark.excused else \
            (mark.final, scaled(mark, most) if most else mark.final)
        if cell.is_by_hand and meaning(cell.exported) not in equal:
            found.append(notice(
                "hand-entered-total", "{} has {} in {}, but the term's "
                'table counts {}; to change that, set the "total" in an '
                "override", person.name, cell.exported, roster.kind.title(),
                mark.total, students=[student]))
    return found


def _full_maximum(told: Class) -> float:
    return max((mark.max_score for mark in told.marks), default=0.0)


def _with_smaller_maximum(told: Class) -> list[Graded]:
    worth, rows = _full_maximum(told), []
    for row in told.graded:
        mark = told.mark_of(row.student)
        if mark.final and not mark.excused and mark.max_score < worth:
            rows.append(row)
    return rows


def _only_sampled(told: Class) -> bool:
    """Whether maximums differ, and only because not all were interviewed."""
    sample, fewer = told.policy.sample, _with_smaller_maximum(told)
    without = _full_maximum(told) - sum(
        column.most for column in told.policy.manual.values()
        if column.is_interview)
    return sample is not None and bool(fewer) and all(
        row.student not in sample
        and math.isclose(told.mark_of(row.student).max_score, without)
        for row in fewer)


def _about_maximum(platform: str, most: float | None, told: Class, scale: bool
                   ) -> tuple[list[Notice], list[str]]:
    """Warnings and other lines. Raises Trouble."""
    worth, fewer = _full_maximum(told), _with_smaller_maximum(told)
    if scale and not most:
        raise Trouble("--scale needs the assignment's maximum points, but "
                      f"{platform}'s file has none; set the points in "
                      f"{platform}, and export the file again with the "
                      "'Points Possible' row")
    if scale and most == worth and fewer:
        return [], [f"{len(fewer)} of the grades had a smaller maximum, and "
                    f"were scaled to {worth:g} points"]
    if scale:
        return [], [f"--scale changed nothing: both maximums are {worth:g}"
                    if most == worth else
                    f"grades were scaled from {worth:g} to {most:g} points"]
    if most is not None and most != worth:
        return [notice(
            "other-maximum", "the assignment has {:g} points in {} but {:g} "
            "here; add --scale, or change the maximum in {}", most, platform,
            worth, platform)], []
    return [notice("smaller-maximum",
                   "the maximum of {} is less than {:g} points; add --scale",
                   named(*fewer), worth)] if fewer else [], []
