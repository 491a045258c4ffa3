"""Fills one grade item of the gradebook that Brightspace has exported.

    OrgDefinedId,...,Lab 1 Points Grade <Numeric MaxPoints:100>,End-of-Line...
    #41001,...,87.5,#

Brightspace imports every grade item in a file, so ours has only one.
"""

from __future__ import annotations

import re
from dataclasses import replace

from ..common import cells
from ..common.sheet import Row
from ..common.trouble import Trouble
from ..marks.scaling import Request
from ..reports.decision import Upload
from ..reports.standing import Class
from ..roster import columns
from ..roster.people import BRIGHTSPACE_END, Roster
from . import canvas, posting
from .posted import Posted
from .posting import Draft

_ITEM = re.compile(r"(?P<name>.+?)\s+Points\s+Grade\s*(<.*>)?", re.I | re.S)
_MAXIMUM = re.compile(r"Max\s*Points\s*:?\s*([\d.,]+)", re.I)


def draft(roster: Roster, told: Class, request: Request, posted: Posted
          ) -> Draft:
    """Raises Trouble."""
    if request.missing and cells.number(request.missing) is None:
        raise Trouble(f"Brightspace cannot import {request.missing}; "
                      "give a number for missing work")
    target = find_column(roster, request.column)
    found = posting.draft(roster, target, maximum(roster, target), told,
                          request, posted)
    return replace(found, lines=[
        f"Brightspace column: '{roster.headings()[target]}'", *found.lines])


def upload(draft: Draft) -> Upload:
    roster = draft.roster
    assert roster.sheet is not None
    end = list(map(columns.letters, roster.headings())).index(BRIGHTSPACE_END)
    kept = sorted({*roster.uses, draft.column} - {end}) + [end]
    rows = [roster.sheet.rows[roster.header], *map(draft.row, draft.written())]
    return posting.upload(draft, [
        Row([row.cells[at] if at < len(row.cells) else "" for at in kept])
        for row in rows])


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
