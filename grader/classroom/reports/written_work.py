"""Finds the answers, documents and hours that count for each student."""

from __future__ import annotations

import contextlib
import pathlib
import statistics
from typing import NamedTuple, Sequence

from basics import on_disk
from basics.lab_names import name_of
from conclave.common.failure import GraderError
from conclave.course import documents, hours_spent
from conclave.course.course_file import BadCourse, CourseFile
from conclave.course.itinerary import Itinerary

from ..intake.written_work import HOURS
from ..results import steps, store
from ..results.store import Graded

MIN_HOURS_ANSWERS = 5  # Fewer would say little, and identify their authors.


class Hours(NamedTuple):
    """What the submissions report for one lab."""

    lab: str
    answers: int
    quartiles: Sequence[float]
    estimate: str  # the kit's; "" if it has none


def _all_files(row: Graded) -> dict[str, pathlib.Path]:
    """By the names in intake/written_work.py."""
    found = {}
    for top in row.standing.written_work or [
            row.home / store.ANSWERS]:
        for path in on_disk.files_below(top):
            found[path.relative_to(top).as_posix()] = path
    return found


def files_of(row: Graded) -> dict[str, pathlib.Path]:
    """The answers, such as "1-rpc.md", and documents: "1-rpc/DESIGN.md"."""
    return {name: path for name, path in sorted(_all_files(row).items())
            if not name.endswith(HOURS)}


def by_submission(rows: Sequence[Graded]) -> dict[str, pathlib.Path]:
    """The files for RESULTS/answers/, by their paths there."""
    found = {}
    for row in rows:
        for name, path in files_of(row).items() if row.source else ():
            assert row.source is not None
            stage, _, document = name.partition("/")
            if document:
                found[f"{stage}/{row.source.name}/{document}"] = path
            else:
                found[f"{path.stem}/{row.source.name}.md"] = path
    return found


def other_answers(rows: Sequence[Graded]) -> list[str]:
    """A line on the PDF and Word files that may have answers, if any."""
    files = by_submission(rows)
    names = [f"{store.ANSWERS}/{name}" for name, path in files.items()
             if documents.may_have_answers(
                 path, f"{name.rpartition('/')[0]}.md" in files)]
    return ["Before you enter points, also look for answers in: "
            + ", ".join(names)] if names else []


def hours(rows: Sequence[Graded], plan: CourseFile) -> list[Hours]:
    """For each lab with enough answers. A team's answer counts once."""
    paths = {path: name_of(path.stem) for row in rows
             for name, path in _all_files(row).items() if name.endswith(HOURS)}
    by_lab: dict[str, list[float]] = {}
    for path, lab in paths.items():
        value = hours_spent.hours(path.read_text("utf-8", "replace"))
        if value is not None:
            by_lab.setdefault(lab, []).append(value)
    return [Hours(lab, len(values),
                  statistics.quantiles(values, method="inclusive"),
                  _estimate(lab, plan))
            for lab, values in by_lab.items()
            if len(values) >= MIN_HOURS_ANSWERS]


def _estimate(lab: str, plan: CourseFile) -> str:
    """For the deadline that was graded."""
    itinerary = Itinerary(steps.ROOT, plan)
    # Grading reports these errors.
    with contextlib.suppress(BadCourse, GraderError):
        section = plan.labs.get(lab)
        if section and not section.earlier and len(plan.sections_of(lab)) > 1:
            found = itinerary.hours(itinerary.deadlines(lab)[-1])
            return "-".join(map(str, sorted(set(found or ()))))
        return itinerary.lab_hours(lab)
    return ""
