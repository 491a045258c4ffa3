"""The second stage of a grade: gives the points, by course/scoring.py, and
chooses the run of each lab that counts."""

from __future__ import annotations

from dataclasses import replace

from ..course.results import Grade, LabResult, award
from . import second_run
from .order import Order

_OWED = ("a test of the change that this lab asks you to make in an earlier "
         "lab fails with your own earlier labs, so it counts in both runs.")


def score(grade: Grade, order: Order) -> Grade:
    return replace(grade, labs=[_scored(lab, order, bool(grade.stopped))
                                for lab in grade.labs])


def _scored(lab: LabResult, order: Order, was_stopped: bool) -> LabResult:
    if lab.name in order.may_skip_second_run:
        lab = second_run.without_skipped(lab)
    lab = replace(lab, runs=award(lab.runs))
    if not order.official:
        lab = replace(lab, preferred=lab.stack_with_passing_checks())
    if was_stopped:
        lab = replace(lab, stopped_by=lab.failed_stack())
    if lab.counted.replaced:
        lab = replace(lab, note=f"{_OWED} {lab.note.capitalize()}".strip())
    return lab
