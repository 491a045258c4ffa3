"""Fills Moodle's offline grading worksheet with grades and a line of feedback.

Moodle reads back the file that it wrote ("Upload grading worksheet"), and
accepts neither other columns nor grades above the maximum.
"""

from __future__ import annotations

import html
import re

from adapters import shown

from ..common.notice import notice
from ..marks.marks import Mark
from ..reports.standing import Class
from ..results.store import Graded
from ..roster.people import Roster
from . import posting
from .posting import Filled, Posted, Request


def fill(roster: Roster, told: Class, request: Request, posted: Posted
         ) -> Filled:
    """Sets the grades of all who are known."""
    sheet, most = roster.sheet, roster.most()
    assert sheet is not None
    column, comments = roster.columns["grade"], roster.columns.get("feedback")
    filled = posting.fill(roster, column, most, told, request, posted)
    written = posted.values("moodle: feedback")
    above = []
    for person, one, mark in filled.ours:
        grade = person.row.value(column)
        if float(grade.replace(",", ".")) > most:
            above.append(f"{person.name} ({grade})")
        if comments is None:
            continue
        there, text = _plain(person.row.value(comments)), _feedback(one, mark)
        if not there or there in written.get(person.number, ()):
            person.row.set(comments, html.escape(text, quote=False))
            written[person.number] = list(dict.fromkeys(
                [*written.get(person.number, ()), text]))
    if above:
        filled.warnings.append(notice(
            "above-maximum", "Moodle will reject grades above {:g}: {}", most,
            "; ".join(above)))
    if sheet.comma != ",":
        filled.notes.append(
            f"{roster.name} was saved with the separator '{sheet.comma}'; "
            "select it for the upload, or use an unopened download")
    filled.data = sheet.data()
    return filled


def _plain(comment: str) -> str:
    """Moodle may wrap a comment in HTML."""
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", comment)).split())


def _feedback(one: Graded, mark: Mark) -> str:
    """A line for the student; more is in the feedback files."""
    return " ".join(shown.names_only({"labs": one.labs}).without_secrets(
        " ".join((f"{mark.final:g} of {mark.max_score:g} points.",
                  *mark.deductions,
                  *(f"{step}." for step in mark.steps), mark.why))).split())
