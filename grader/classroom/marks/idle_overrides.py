"""Finds the overrides without which every grade would be the same."""

from __future__ import annotations

from dataclasses import replace
from typing import Iterator, Sequence

from ..common.notice import Names, Notice, notice
from ..results.store import Graded
from ..roster.identity import named
from .marks import Mark, Marker, Policy
from .overrides import EVERYBODY, Override


def _outcome(mark: Mark) -> tuple[object, ...]:
    return (mark.final, mark.max_score, mark.pending, mark.excused,
            mark.is_missing, mark.free_days, mark.undecided)


def warnings(rows: Sequence[Graded], marks: Sequence[Mark], policy: Policy
             ) -> Iterator[Notice]:
    """An entry for a pending student may still get an effect."""
    entries: dict[str, list[Override]] = {}  # A team's has one per member.
    by_student: dict[str, list[Override]] = {}
    for over in policy.overrides:
        entries.setdefault(over.where, []).append(over)
        by_student.setdefault(over.student, []).append(over)
    marker = Marker(rows, policy)
    places = {row.student: at for at, row in enumerate(rows)}

    def depends_on(entry: Override, at: int, marker: Marker) -> bool:
        rest = [over for student in (EVERYBODY, rows[at].student)
                for over in by_student.get(student, ())
                if over.where != entry.where]
        without = marker.mark(marker.rows[at], replace(policy, overrides=rest))
        return _outcome(without) != _outcome(marks[at])

    for where, (entry, *others) in entries.items():
        own = [places[over.student] for over in (entry, *others)
               if over.student != EVERYBODY]
        priced = marker if entry.worth is None else Marker(rows, replace(
            policy, overrides=[over for over in policy.overrides
                               if over is not entry]))
        if not any(marks[at].pending or depends_on(entry, at, priced)
                   for at in own or range(len(rows))):
            yield notice(
                "idle-override", "{} does not change the grade of {}; correct "
                "or remove it", where,
                named(*(rows[at] for at in own)) if own
                else Names(["any student"], ()))
