"""The feedback for a submission that several students can open.

It is computed from the results and the overrides for the whole class alone,
so it cannot reveal a member's overrides, lateness or manual points.
"""

from __future__ import annotations

import collections
import contextlib
import functools
import pathlib
import tempfile
from typing import Dict, Iterator, List, Tuple

from ..marks import marks
from ..marks.marks import Mark
from ..marks.overrides import EVERYBODY
from ..marks.partners import submitter
from ..results import for_student, store
from ..results.store import Graded
from ..roster import matching
from .running_sum import grade_text
from .standing import Class

_TEAM = "Your team's work"
_REMARK = ("\nYour own grade may differ: late penalties, manually graded "
           "points and\npersonal adjustments are reported to each member "
           "separately.\n")


class SharedWork:
    def __init__(self, told: Class):
        self._told = told
        self._teams: Dict[str, List[Graded]] = collections.defaultdict(list)
        for row in (*told.rows, *told.dropped):
            self._teams[submitter(row)].append(row)

    def is_shared(self, row: Graded) -> bool:
        """Whether other students may see this student's page on a platform.
        Partners who have all submitted have separate pages."""
        if row.meta.get("partners") or matching.may_be_canvas_group(row):
            return True
        return any(member.meta.get("with") and not member.meta["submission"]
                   for member in self._teams[submitter(row)])

    def score(self, row: Graded) -> float:
        """The members' grade if all have the same, or else the work's."""
        members = {*row.meta.get("partners", ()), *(
            member.student for member in self._teams[submitter(row)])}
        totals = {self._told.mark_of(member).total for member in members
                  if member in self._told.all_marks}
        own = self._told.mark_of(row.student)
        return own.final if totals == {own.total} and not own.excused \
            else self._marks[row.student].final

    @functools.cached_property
    def _marks(self) -> Dict[str, Mark]:
        rows = [_anonymous(row, row.folder) for row in self._told.rows]
        policy = marks.Policy(overrides=[
            override for override in self._told.policy.overrides
            if override.student == EVERYBODY
            and override.name not in self._told.policy.manual])
        return {row.student: mark for row, mark
                in zip(self._told.rows, marks.mark_all(rows, policy))}

    @contextlib.contextmanager
    def written(self, row: Graded) -> Iterator[Tuple[Graded, Mark]]:
        """The work as a student would be, with a temporary for-student/."""
        mark = self._marks[row.student]
        with tempfile.TemporaryDirectory(prefix="cv-class-") as name:
            work = _anonymous(row, pathlib.Path(name))
            for_student.write(work.folder, work.full(),
                              work.meta.get("refused", ""), work.source)
            for_student.show_final(work, mark.as_final())
            store.write_text(
                work.folder / store.FOR_STUDENT / for_student.GRADE,
                grade_text(work, mark) + _REMARK)
            yield work, mark


def _anonymous(row: Graded, folder: pathlib.Path) -> Graded:
    meta = {key: row.meta[key] for key in (
        "sha256", "refused", "trouble", "look", "notes", "findings", "kit",
        "grader", "sandbox", "options") if key in row.meta}
    return Graded(_TEAM, folder, meta, row.result, row.source or row.folder)
