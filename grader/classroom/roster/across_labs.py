"""Recognizes the same students in the results of different labs.

Directory names do not do that: Moodle numbers its participants again for each
assignment, and a course may change platforms. Ids decide first, then names.
"""

from __future__ import annotations

from typing import Sequence

from ..common.notice import Names, Notice, notice
from ..results.store import Graded
from .identity import (Index, id_key, ids_of, label, names_of, number_of,
                       platform_of)
from .matching import id_shapes
from .people import BRIGHTSPACE, CANVAS, MOODLE


def lasting_ids(one: Graded) -> list[str]:
    """The ids that stay the same throughout a term."""
    ids = [*ids_of(one), *canvas_ids(one)]
    if platform_of(one) == BRIGHTSPACE and number_of(one):
        ids.append(number_of(one))
    return list(dict.fromkeys(ids))


def canvas_ids(one: Graded) -> list[str]:
    ids = [*one.person.numbers,
           number_of(one) if platform_of(one) == CANVAS else ""]
    return [key for key in ids if key]


def id_columns(students: Sequence[Graded]) -> list[tuple[str, dict[int, str]]]:
    """A heading and its cells for each kind of id. The rosters' columns come
    first; any other id is sorted by its form."""
    columns: dict[str, dict[int, str]] = {}
    for line, one in sorted(enumerate(students), key=lambda pair: (
            not pair[1].person.has_roster_id,
            -len(pair[1].person.id_columns))):
        for heading, text in one.person.id_columns.items():
            columns.setdefault(heading, {})[line] = text
    for line, one in enumerate(students):
        for text in lasting_ids(one):
            key = id_key(text)
            if text in canvas_ids(one) or all(
                    id_key(cells.get(line, "")) != key
                    for cells in columns.values()):
                kind = "Canvas id" if text in canvas_ids(one) else \
                    "email" if "@" in key else "number" if key.isdigit() \
                    else "login"
                while columns.setdefault(kind, {}).get(line, text) != text:
                    kind = f"other {kind}"
                columns[kind][line] = text
    found: list[tuple[str, dict[int, str]]] = []
    for heading, cells in columns.items():  # two rosters may name one id
        for other_heading, other in () if found else columns.items():
            if cells.items() < other.items():  # It has more students.
                heading, cells = other_heading, other
        if not any(cells.items() <= other.items() for _, other in found) \
                and not any(cells.items() < other.items()
                            for other in columns.values()):
            found.append((f"{heading} 2" if heading == "id" else heading,
                          cells))
    return found or [("id", {})]


def lab_id_columns(students: Sequence[Graded]
                   ) -> list[tuple[str, dict[int, str]]]:
    """The same for one lab. The column "id" comes first. It has the roster's
    ids, or without a roster the platform's numbers."""
    columns = id_columns(students)
    numbers = {line: number_of(one) for line, one in enumerate(students)
               if platform_of(one) and number_of(one)}
    if numbers and not any(one.person.has_roster_id for one in students):
        return [("id", numbers), *(one for one in columns
                                   if one[1] not in ({}, numbers))]
    return [("id", columns[0][1]), *columns[1:]]


def pair(these: Sequence[Graded], those: Sequence[Graded], where: str
         ) -> tuple[dict[str, Graded], list[Notice]]:
    """Each of these students' row among those, and a message for each student
    who cannot be told apart. where names those."""
    index = Index()
    for at, one in enumerate(those):
        index.add(at, names_of(one), lasting_ids(one))
    by_id = [{at for key in lasting_ids(one) for at in index.by_id(key)}
             for one in these]
    claimed = {at for found in by_id for at in found}
    candidates = [found or _by_name(one, those, index) - claimed
                  for one, found in zip(these, by_id)]
    claims: dict[int, int] = {}
    for at in (at for found in candidates for at in found):
        claims[at] = claims.get(at, 0) + 1
    same, doubts = {}, []
    for one, found in zip(these, candidates):
        if len(found) == 1 and claims[min(found)] == 1:
            same[one.student] = those[min(found)]
        elif found:
            doubts.append(notice(
                "namesakes", "cannot tell whether {} is {} in {}; give both "
                "labs a --roster with ids", label(one),
                Names([label(those[at]) for at in sorted(found)], (), " or "),
                where, students=[one.student]))
    return same, doubts


def _by_name(one: Graded, those: Sequence[Graded], index: Index) -> set[int]:
    shapes = id_shapes(lasting_ids(one))
    found = {at for name in names_of(one) for at in index.by_name(name)}
    found |= index.by_id(one.student) if not platform_of(one) else set()
    found = {at for at in found
             if not shapes & id_shapes(lasting_ids(those[at]))}
    exact = {at for at in found if those[at].student == one.student}
    return exact if exact and platform_of(one) != MOODLE else found
