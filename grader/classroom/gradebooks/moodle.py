"""Fills Moodle's offline grading worksheet with grades and a line of feedback.

Moodle reads back the file that it wrote ("Upload grading worksheet"), and
accepts neither other columns nor grades above the maximum.
"""

from __future__ import annotations

import html
import re
from dataclasses import replace
from typing import Sequence

from adapters import shown

from ..common.notice import notice
from ..marks.marks import Mark
from ..marks.scaling import Request
from ..reports.decision import Upload
from ..reports.standing import Class
from ..results.store import Graded
from ..roster.people import Roster
from . import posting
from .cell import Cell, meaning
from .posted import Posted
from .posting import Draft

_COMMENTS = "moodle: feedback"  # in posted.json
_ENGLISH = "Last modified (grade)"
_BOX = "Allow updating records that have been modified more recently"


def draft(roster: Roster, told: Class, request: Request, posted: Posted
          ) -> Draft:
    most, column = roster.most(), roster.columns.get("feedback")
    found = posting.draft(roster, roster.columns["grade"], most, told, request,
                          posted)
    rows = {row.student: row for row in told.graded}
    comments, above = [], []
    for cell in found.cells:
        if not (cell.has_our_grade and cell.student in rows):
            continue
        mark = told.mark_of(cell.student)
        if mark.is_missing:
            continue
        if float(meaning(cell.result)) > most:
            above.append(f"{cell.person.name} ({cell.result})")
        if column is not None:
            comments.append(Cell(
                cell.person, cell.student,
                _plain(cell.person.row.value(column)),
                posted.values(_COMMENTS).get(cell.person.number, ()),
                _feedback(rows[cell.student], mark)))
    warnings = list(found.warnings)
    if above:
        warnings.append(notice(
            "above-maximum", "Moodle will reject grades above {:g}: {}", most,
            "; ".join(above)))
    return replace(found, warnings=warnings, comments=comments)


def upload(draft: Draft) -> Upload:
    roster, sheet = draft.roster, draft.roster.sheet
    assert sheet is not None
    comments = {cell.student: cell for cell in draft.comments
                if cell.is_written}
    cells = sorted((cell for cell in draft.cells
                    if cell.is_written or cell.student in comments),
                   key=lambda cell: cell.person.line)
    rows = sheet.rows[:roster.header + 1]
    for cell in cells:
        rows.append(draft.row(cell))
        if cell.student in comments:
            rows[-1].set(roster.columns["feedback"], html.escape(
                comments[cell.student].result, quote=False))
    found = posting.upload(draft, rows)
    lines = [*found.lines, *_about_import(roster, cells)]
    if sheet.comma != ",":
        lines.append(f"{roster.name} was saved with the separator "
                     f"'{sheet.comma}'; select it for the upload, or use an "
                     "unopened download")
    return replace(found, lines=lines, values={
        **found.values, _COMMENTS: posting.values_after(draft.comments)})


def _about_import(roster: Roster, cells: Sequence[Cell]) -> list[str]:
    """Names the rows that Moodle skips without a word.

    It skips a row whose grade has changed since the row's time, and a time
    that is not in English counts as 1970."""
    column = roster.columns["modified"]
    is_english = roster.headings()[column] == _ENGLISH
    stale, zeros = [], []
    for cell in cells:
        has_time = re.search(r"\d", cell.person.row.value(column))
        if cell.is_outdated or has_time and not is_english:
            stale.append(cell.person.name)
        if cell.is_written and meaning(cell.result) == 0:
            zeros.append(cell.person.name)
    lines = []
    if stale:
        lines.append(f"tick '{_BOX}' for the upload, or Moodle may skip: "
                     + "; ".join(stale))
    if zeros:
        lines.append("Moodle 5.3 ignores a grade of 0 in a worksheet; with "
                     "that version, enter it by hand for: " + "; ".join(zeros))
    return lines


def _plain(comment: str) -> str:
    """Moodle may wrap a comment in HTML."""
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", comment)).split())


def _feedback(one: Graded, mark: Mark) -> str:
    """A line for the student; more is in the feedback files."""
    return " ".join(shown.names_only({"labs": one.labs}).without_secrets(
        " ".join((f"{mark.final:g} of {mark.max_score:g} points.",
                  *mark.deductions,
                  *(f"{step}." for step in mark.steps), mark.why))).split())
