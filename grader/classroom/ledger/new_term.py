"""Keeps a new term's submissions out of an earlier term's accepted results."""

from __future__ import annotations

import datetime
from typing import Iterator, Sequence

from conclave.course import schedule
from conclave.course.course_file import CourseFile

from ..common.trouble import Trouble
from ..intake.entries import Entry
from ..intake.unpack import fingerprint
from ..reports.inputs import Inputs
from ..results import pending, store
from ..roster import identity
from . import book, rows
from .rows import Row

_BETWEEN_TERMS = datetime.timedelta(days=60)


def check(entries: Sequence[Entry], inputs: Inputs, labs: Sequence[str]
          ) -> None:
    """Raises Trouble if most of the work is new, and either the deadline or
    the class is not that of the accepted grades."""
    results = inputs.results
    accepted = book.accepted_rows(results) or []
    signs = [*_other_deadline(accepted, inputs, labs),
             *_other_class(accepted, entries)] if accepted else []
    if not signs:
        return
    known = 0
    for entry in entries:
        old = store.meta_of(results, entry.student)
        known += bool(old and old.upload.digest == fingerprint(entry.paths))
    if 2 * known <= len(entries):
        raise Trouble(
            f"{results} has accepted grades that seem to be from another "
            f"term: {', and '.join(signs)}. Nothing was graded. Move the "
            "directory away (docs/teaching.md#the-next-term), or add "
            "--reassign if this is the same term")


def deadline(plan: CourseFile, labs: Sequence[str]) -> str:
    """For the list of the class, because a row without a time has none."""
    due = min(filter(None, (schedule.deadline(plan, lab) for lab in labs)),
              default=None)
    return due.isoformat() if due else ""


def _other_deadline(accepted: Sequence[Row], inputs: Inputs,
                    labs: Sequence[str]) -> Iterator[str]:
    listed, new = (
        datetime.datetime.fromisoformat(text) if text else None
        for text in (pending.listed(inputs.results).get("due"),
                     deadline(inputs.plan, labs)))
    old = min(filter(None, (rows.moment(row, "deadline") for row in accepted)),
              default=listed)
    if old and new and new - old > _BETWEEN_TERMS:
        yield (f"their deadline was {old:%Y-%m-%d}, but the course file has "
               f"{new:%Y-%m-%d}")


def _other_class(accepted: Sequence[Row], entries: Sequence[Entry]
                 ) -> Iterator[str]:
    """A few latecomers may have a download of their own."""
    directory = identity.Directory(list(map(rows.as_student, accepted)))

    def student_of(entry: Entry) -> str | None:
        for name in filter(None, (entry.student, entry.id)):
            try:
                return directory.find(name, "")
            except Trouble:
                continue
        return None

    students = [student_of(entry) for entry in entries]
    before = {row["student"] for row in accepted if row["work"]}
    new, gone = students.count(None), len(before.difference(students))
    if 2 * new > max(2, len(entries), len(before)) and 2 * gone > len(before):
        yield (f"{new} of these {len(entries)} students are new, and {gone} "
               f"of the {len(before)} who had submitted are absent")
