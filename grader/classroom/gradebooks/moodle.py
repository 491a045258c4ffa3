"""Fills Moodle's offline grading worksheet with marks and a sentence of
feedback.

Moodle reads back the file that it wrote ("Upload grading worksheet"), and
takes neither other columns nor marks above the maximum.
"""

from __future__ import annotations

import html
import pathlib
from typing import List, Optional, Sequence

from ..marks.marks import Mark
from ..reports import closing
from ..results.store import Graded
from ..roster import matching
from ..roster.people import Roster
from .posting import Filled, fill_absent, fill_one, listed, put, tell_kept


def fill(roster: Roster, graded: Sequence[Graded],
         marks: Sequence[Mark], missing: "str | None", scale: bool) -> Filled:
    """Sets marks of all who are known."""
    sheet = roster.sheet
    assert sheet is not None
    most = roster.most()
    worth = max((mark.max_score for mark in marks), default=0.0)
    factor = most / worth if scale and worth else 1.0
    filled = Filled(b"")
    if factor == 1.0 and worth != most:
        filled.notes.append(f"Moodle has {most:g} points for it, the grader "
                            f"gives up to {worth:g}: --scale makes one of the "
                            "other")
    found = matching.match(roster, [one for one in graded
                               if not one.meta.get("absent")])
    filled.notes += found.notes
    column = roster.columns["grade"]
    above = []
    for mark in marks:
        person = found.people.get(mark.student)
        if person is None:
            continue
        if mark.final * factor > most:
            above.append(f"{person.name} ({mark.final * factor:g})")
        is_ours = fill_one(filled, person, column,
                           sheet.number(mark.final * factor))
        at = roster.columns.get("feedback")
        if is_ours and at is not None and not person.row.value(at):
            person.row.set(at, html.escape(_feedback(mark), quote=False))
    tell_kept(filled)
    if above:
        filled.notes.append(f"{len(above)} have more than the {most:g} points "
                            f"that Moodle takes: {listed(above)}")
    fill_absent(filled, found.absent, column, missing, "Moodle")
    if sheet.comma != "," or sheet.decoded.name != "utf-8":
        filled.notes.append(
            f"{roster.name} was saved anew, with '{sheet.comma}' and in "
            f"{sheet.decoded.name}: say so where you upload it, or download "
            "it again, and do not open it before")
    filled.data = sheet.data()
    return filled


def _feedback(mark: Mark) -> str:
    """A line for the student; more is in the files of feedback."""
    return " ".join(filter(None, (
        f"{mark.final:g} of {mark.max_score:g} points.", *(
            f"{step}." for step in mark.steps), mark.why)))


def to_moodle(results: pathlib.Path, worksheet: Roster,
              missing: Optional[str], scale: bool) -> List[str]:
    """moodle.csv, and what there is to say."""
    told = closing.read(results)
    return put(results / "moodle.csv", fill(
        worksheet,
        [*told.graded, *matching.pending(results, told.graded)],
        told.marks, missing, scale),
        "upload it in Moodle ('Upload grading worksheet')")
