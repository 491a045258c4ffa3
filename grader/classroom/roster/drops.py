"""Students who were on the class list and have left it.

They stay known, so that files which name them remain valid and their partners
keep the shared work. Reports leave them out.
"""

from __future__ import annotations

from typing import Any, Iterable, Sequence

from ..results.store import Graded
from .identity import Index
from .matching import match
from .people import PLAIN, Person, Roster

Record = dict[str, Any]  # the fields of a Person that inputs.json stores
FORMER = "an earlier version of the roster"


def records(people: Iterable[Person]) -> list[Record]:
    return [{"name": one.name, "ids": one.ids, "id_columns": one.id_columns}
            for one in people]


def former(current: Sequence[Person], lists: Iterable[Sequence[Record]]
           ) -> Roster:
    """The people on any of the earlier lists who are not on the current one.
    A new row with an earlier row's name is a correction of its id."""
    found: list[Person] = []
    for earlier in lists:
        known = {(one["name"], *one["ids"]) for one in earlier}
        present, index = set(), Index()
        for at, one in enumerate((*current, *found)):
            key = (one.name, *one.ids)
            present.add(key)
            index.add(at, [one.name] if key not in known else [], one.ids)
        found += [Person(**one) for one in earlier
                  if (one["name"], *one["ids"]) not in present
                  and not any(map(index.by_id, one["ids"]))
                  and not index.by_name(one["name"])]
    return Roster(FORMER, PLAIN, found)


def flag(rows: Sequence[Graded], left: Roster, current: Sequence[Roster]
         ) -> None:
    """Marks the rows of the people who left."""
    if not left.people:
        return
    dropped = set(match(left, rows).people)
    for roster in current:
        dropped &= {one.student for one in match(roster, rows).strangers}
    for one in rows:
        one.person.dropped = one.student in dropped or \
            one.upload.is_test_student
