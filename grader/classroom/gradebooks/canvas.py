"""Fills one assignment of the gradebook that Canvas has exported.

Canvas reads back what it wrote: columns for the student, then one for each
assignment, "Lab 1 (4711)". We set the empty cells of one such column and leave
every other byte alone: what is there was entered by somebody, and "EX" excuses.
"""

from __future__ import annotations

import pathlib
import re
from types import MappingProxyType
from typing import List, Mapping, Optional, Sequence, Tuple

from ..common.sheet import Sheet
from ..common.trouble import Trouble
from ..marks.marks import Mark
from ..reports import closing
from ..results.store import Graded
from ..roster import matching, people
from .posting import Filled, fill_absent, fill_one, put, tell_kept

_FIXED = ("Student", "LastName", "FirstName", "ID", "SIS User ID", "SIS Login ID",
          "Integration ID", "Root Account", "Section")


def fill(path: pathlib.Path, column: Optional[str], marks: Sequence[Mark],
         ids: Mapping[str, str], missing: Optional[str], scale: bool,
         graded: Mapping[str, Graded] = MappingProxyType({})) -> Filled:
    """Sets marks; ids are student -> the platform's id, and graded is what else
    is known. Trouble."""
    roster = people.read_as(people.CANVAS, path)
    sheet = roster.sheet
    assert sheet is not None
    target = _column(sheet.rows[roster.header].values, column, path)
    factor, notes = _factor(sheet, target, marks, scale)
    filled = Filled(b"", notes=notes)
    marked = {mark.student for mark in marks}
    found = matching.match(roster, [graded.get(mark.student) or Graded(
        mark.student, path, {"id": ids.get(mark.student, "")})
        for mark in marks] + [one for name, one in graded.items()
                              if name not in marked])
    filled.notes += [one.replace(path.name, "Canvas's file")
                     for one in found.notes]
    for mark in marks:
        if mark.student in found.people:
            fill_one(filled, found.people[mark.student], target,
                     sheet.number(mark.final * factor))
    tell_kept(filled)
    fill_absent(filled, found.absent, target, missing, "Canvas")
    filled.data = sheet.data()
    return filled


def _column(header: Sequence[str], wanted: Optional[str], path: pathlib.Path
            ) -> int:
    """The assignment's column: its whole name, or a beginning that only one
    has."""
    open_ones = [at for at, name in enumerate(header)
                 if name not in _FIXED and re.search(r"\(\d+\)\Z", name)]
    names = ", ".join(f"'{header[at]}'" for at in open_ones) or "none"
    if wanted is None:
        raise Trouble(f"say which assignment, with --column: {names}")
    exact = [at for at in open_ones if header[at] == wanted
             or re.sub(r" \(\d+\)\Z", "", header[at]) == wanted]
    found = exact or [at for at in open_ones
                      if header[at].startswith(wanted)]
    if len(found) != 1:
        raise Trouble(f"{path.name} has {len(found) or 'no'} assignments that "
                      f"begin with '{wanted}': take one of {names}")
    return found[0]


def _factor(sheet: Sheet, target: int, marks: Sequence[Mark], scale: bool
            ) -> Tuple[float, List[str]]:
    """What to multiply with, and a note if points differ from Canvas's."""
    worth = max((mark.max_score for mark in marks), default=0.0)
    for row in sheet.rows:
        if row.value(0) != "Points Possible":
            continue
        try:
            possible = float(row.value(target).replace(",", "."))
        except ValueError:
            break
        if not worth or possible == worth:
            break
        if scale:
            return possible / worth, []
        return 1.0, [f"Canvas has {possible:g} points for it, the grader gives "
                     f"up to {worth:g}: --scale would make one of the other"]
    return 1.0, []


def to_canvas(results: pathlib.Path, export: pathlib.Path,
              column: Optional[str], missing: Optional[str], scale: bool
              ) -> List[str]:
    """canvas.csv, and what there is to say. Trouble."""
    told = closing.read(results)
    here = {one.student: one for one in told.graded
            if not one.meta.get("absent")}
    done = [mark for mark in told.marks if mark.student in here]
    here.update((one.student, one)
                for one in matching.pending(results, told.graded))
    filled = fill(export, column, done, {}, missing, scale, here)
    return put(results / "canvas.csv", filled, "import that in Canvas")
