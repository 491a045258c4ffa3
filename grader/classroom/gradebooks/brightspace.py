"""Fills one grade item of the gradebook that Brightspace has exported.

    OrgDefinedId,...,Lab 1 Points Grade <Numeric MaxPoints:100>,End-of-Line...
    #41001,...,87.5,#

Brightspace imports every grade item in a file, so ours has only one.
"""

from __future__ import annotations

import re

from ..common import cells
from ..common.trouble import Trouble
from ..reports.standing import Class
from ..roster import columns
from ..roster.people import BRIGHTSPACE_END, Roster
from . import canvas, posting
from .posting import Filled, Posted, Request

_ITEM = re.compile(r"(?P<name>.+?)\s+Points\s+Grade\s*(<.*>)?", re.I | re.S)
_MAXIMUM = re.compile(r"Max\s*Points\s*:?\s*([\d.,]+)", re.I)


def fill(roster: Roster, told: Class, request: Request, posted: Posted
         ) -> Filled:
    """Sets the grades of all who are known. Raises Trouble."""
    assert roster.sheet is not None
    if request.missing and cells.number(request.missing) is None:
        raise Trouble(f"Brightspace cannot import {request.missing}; "
                      "give a number for missing work")
    target, headings = find_column(roster, request.column), roster.headings()
    filled = posting.fill(roster, target, maximum(roster, target), told,
                          request, posted)
    filled.notes.insert(0, f"Brightspace column: '{headings[target]}'")
    end = list(map(columns.letters, headings)).index(BRIGHTSPACE_END)
    kept = sorted({*roster.uses, target} - {end}) + [end]
    roster.sheet.rows[:] = [roster.sheet.rows[roster.header],
                            *(person.row for person in roster.people)]
    for row in roster.sheet.rows:
        row.cells = [row.cells[at] if at < len(row.cells) else ""
                     for at in kept]
    filled.data = roster.sheet.data()
    return filled


def find_column(roster: Roster, wanted: str | None) -> int:
    """The column of a grade item's points. Raises Trouble."""
    items = {}
    for at, heading in enumerate(roster.headings()):
        found = _ITEM.fullmatch(heading)
        if found:
            items[at] = found["name"]
    if not items:
        raise Trouble(f"{roster.name} has no column of points; export it "
                      "again with 'Points grade'")
    same = [at for at, name in items.items()
            if name.casefold() == (wanted or "").casefold()]
    if len(same) == 1:
        return same[0]
    return canvas._named_column(roster, wanted, items)


def maximum(roster: Roster, target: int) -> float | None:
    found = _MAXIMUM.search(roster.headings()[target])
    return cells.number(found[1]) if found else None
