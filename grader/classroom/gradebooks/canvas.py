"""Fills one assignment of the gradebook that Canvas has exported.

Canvas reads back what it wrote: columns for the student, then one for each
assignment, "Lab 1 (4711)". It imports every assignment in a file, so ours has
only one: the others' grades may have changed since the export.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import List, Mapping, Optional

from ..common import cells
from ..common.sheet import Row
from ..common.trouble import Trouble
from ..marks.scaling import Request
from ..reports.decision import Upload
from ..reports.standing import Class
from ..roster.people import Roster
from . import posting
from .posted import Posted
from .posting import Draft


def draft(roster: Roster, told: Class, request: Request, posted: Posted) -> Draft:
    """Trouble."""
    target = find_column(roster, request.column)
    found = posting.draft(roster, target, maximum(roster, target), told, request, posted)
    return replace(found, lines=[f"Canvas column: '{roster.headings()[target]}'", *found.lines])


def upload(draft: Draft) -> Upload:
    roster, headings = draft.roster, draft.roster.headings()
    assert roster.sheet is not None
    header, *others = roster.sheet.rows[roster.header:]
    rows = [header, *(row for row in others if not row.value(headings.index("ID"))),
            *map(draft.row, draft.written())]
    kept = {*range(headings.index("Section") + 1), *roster.uses} - set(_assignments(roster))
    kept.add(draft.column)
    return posting.upload(draft, roster.sheet.rows[:roster.header] + [
        Row([cell for at, cell in enumerate(row.cells) if at in kept]) for row in rows])


def _assignments(roster: Roster) -> List[int]:
    return [at for at, name in enumerate(roster.headings())
            if re.search(r"\(\d+\)\Z", name)]


def find_column(roster: Roster, wanted: Optional[str]) -> int:
    """The assignment's column: by its whole name, or by first words that only
    one has. "Lab 1" never means "Lab 10". Trouble."""
    header = roster.headings()
    return _named_column(roster, wanted, {
        at: re.sub(r" \(\d+\)\Z", "", header[at]) for at in _assignments(roster)})


def _named_column(roster: Roster, wanted: Optional[str], assignments: Mapping[int, str]) -> int:
    """`assignments` has their names, by column."""
    header = roster.headings()
    names = ", ".join(f"'{header[at]}'" for at in assignments) or "none"
    if wanted is None:
        raise Trouble(f"--{roster.kind} needs --column with the assignment's name, or the lab's "
                      "column in the course file; "
                      f"{roster.name} has {names}")
    exact = [at for at in assignments if wanted in (header[at], assignments[at])]
    found = exact or [at for at in assignments if re.match(
        rf"{re.escape(wanted)}(?!\w|\.\d)", header[at])]
    if len(found) != 1:
        raise Trouble(f"{roster.name} has {len(found) or 'no'} assignments "
                      f"that start with '{wanted}'; use one of {names}")
    return found[0]


def maximum(roster: Roster, target: int) -> Optional[float]:
    """From the row "Points Possible": in any language, the one without an id
    that has a number."""
    assert roster.sheet is not None
    for row in roster.sheet.rows[roster.header + 1:]:
        most = cells.number(row.value(target))
        if most is not None and not row.value(roster.headings().index("ID")):
            return most
    return None
