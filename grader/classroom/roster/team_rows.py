"""A row of a roster that has only a team's name is a row for each member."""

from __future__ import annotations

from dataclasses import replace
from typing import Callable, Sequence

from ..results.store import Graded
from .identity import Directory, ids_of, real_name
from .people import PLAIN, Person, Roster


def _has_only_name(person: Person, roster: Roster) -> bool:
    return roster.kind == PLAIN and not roster.is_of_course and \
        set(person.ids) <= {person.name}


def for_members(rosters: Sequence[Roster],
                students: Callable[[Sequence[Roster]], Sequence[Graded]]
                ) -> list[Roster]:
    """`students` finds the class, with its teams' names, from some rosters.
    The members' rows are a second list, because they may have their own."""
    certain = [replace(roster, people=[
        person for person in roster.people
        if not _has_only_name(person, roster)]) for roster in rosters]
    if certain == list(rosters):
        return certain
    directory, found = Directory(students(certain)), []
    for roster in rosters:
        own, shared = [], []
        for person in roster.people:
            names = _has_only_name(person, roster) and \
                directory.members(person.name)
            shared += [replace(person, name=real_name(row), ids=ids_of(row),
                               id_columns={})
                       for row in map(directory.row, names or ())]
            own += [] if names else [person]
        found.append(replace(roster, people=own))
        found += [replace(roster, people=shared)] if shared else []
    return found
