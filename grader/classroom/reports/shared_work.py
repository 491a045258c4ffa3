"""The feedback for a submission that several students can open.

It follows from the results, the team's points and the overrides for the whole
class, so it cannot reveal a member's overrides, lateness or personal points.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import functools
import pathlib
import tempfile
from typing import Iterator

from ..marks import marks
from ..marks.manual import Manual
from ..marks.marks import Mark
from ..marks.overrides import EVERYBODY
from ..marks.partners import submitter
from ..marks.points_table import TEAM
from ..results import for_student, store
from ..results.records import Person, Upload
from ..results.store import Graded
from ..roster import matching
from .running_sum import grade_text
from .standing import Class

_TEAM = "Your team's work"
_REMARK = ("\nYour own grade may differ: late penalties, personal points "
           "and\nadjustments are reported to each member separately.\n")


class SharedWork:
    def __init__(self, told: Class):
        self._told = told
        self._places = {row.student: at for at, row in enumerate(told.rows)}
        self._teams: dict[str, list[Graded]] = collections.defaultdict(list)
        for row in (*told.rows, *told.dropped):
            self._teams[submitter(row)].append(row)

    def is_shared(self, row: Graded) -> bool:
        """Whether other students may see this student's page on a platform.
        Partners who have all submitted have separate pages."""
        if row.person.partners or matching.may_be_canvas_group(row):
            return True
        return any(member.standing.shared_by and not member.person.submission
                   for member in self._teams[submitter(row)])

    def _members(self, row: Graded) -> set[str]:
        names = {*row.person.partners, *(
            member.student for member in self._teams[submitter(row)])}
        return names & self._places.keys()

    def score(self, row: Graded) -> float:
        """The members' grade if all have the same, or else the work's."""
        totals = {self._told.mark_of(member).total
                  for member in self._members(row)}
        own = self._told.mark_of(row.student)
        return own.final if totals == {own.total} and not own.excused \
            else self._mark(row).final

    @functools.cached_property
    def _policy(self) -> marks.Policy:
        return marks.Policy(overrides=[
            override for override in self._told.policy.overrides
            if override.student == EVERYBODY
            and override.name not in self._told.policy.manual])

    @functools.cached_property
    def _marker(self) -> marks.Marker:
        return marks.Marker([_anonymous(row, row.folder)
                             for row in self._told.rows], self._policy)

    def _mark(self, row: Graded) -> Mark:
        return self._marker.mark(
            self._marker.rows[self._places[row.student]],
            dataclasses.replace(self._policy, manual=self._team_points(row)))

    def _team_points(self, row: Graded) -> dict[str, Manual]:
        """The [team] columns in which all members have the same points, with
        the comment if they all have that too."""
        found = {}
        for name, column in self._told.policy.manual.items():
            points, comment = column.of(row.student)
            others = list(map(column.of, self._members(row)))
            if column.scope == TEAM and points is not None \
                    and all(theirs == points for theirs, _ in others):
                is_common = all(theirs == comment for _, theirs in others)
                found[name] = Manual(column.most, {
                    _TEAM: (points, comment if is_common else "")})
        return found

    @contextlib.contextmanager
    def written(self, row: Graded) -> Iterator[tuple[Graded, Mark]]:
        """The work as a student would be, with a temporary for-student/."""
        mark = self._mark(row)
        with tempfile.TemporaryDirectory(prefix="cv-class-") as name:
            work = _anonymous(row, pathlib.Path(name))
            for_student.write(work.folder, work.full(),
                              work.grading.refused, work.source)
            for_student.show_final(work, mark.as_final())
            store.write_text(
                work.folder / store.FOR_STUDENT / for_student.GRADE,
                grade_text(work, mark) + _REMARK)
            yield work, mark


def _anonymous(row: Graded, folder: pathlib.Path) -> Graded:
    return Graded(_TEAM, folder, Person(), Upload(), row.grading,
                  result=row.result, source=row.home)
