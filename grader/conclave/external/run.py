"""Runs a grade with --node or --history."""

from __future__ import annotations

import os
import pathlib
from dataclasses import replace
from typing import TYPE_CHECKING

from .. import pipeline
from ..course.discover import Course
from ..course.results import Grade
from ..course.spec import EXPLORATION, HUNTING, REAL
from ..engine.grading import Grading
from ..engine.order import Order
from ..locate.locating import Guide
from ..locate.workspace import Workspace
from ..reports.report import Report
from ..submissions.build import CHECKER, build_word
from ..submissions.submission import BadSubmission
from . import contract, history
from .grading import NodeGrading

if TYPE_CHECKING:
    from ..command.grade_settings import Settings


def grade(
    order: Order,
    settings: Settings,
    report: Report,
    guide: Guide,
    workspace: Workspace,
) -> Grade:
    """Obeys --node and --history. Raises BadSubmission if they cannot be used
    with the selected tests."""
    command = None
    if settings.node is not None:
        order = _for_node(order)
        workspace = Workspace(pages=workspace.pages)
        command = contract.read_command(settings.node)
    with pipeline.scratch() as scratch, pipeline.scratch() as directory:
        recorded = directory / "history"
        if settings.history is not None:
            _check_history(order, settings.history)
            order = replace(order, history=recorded)
        grading = (
            NodeGrading(order, report, scratch, command)
            if command
            else Grading(order, report, scratch)
        )
        result = pipeline.grade(grading, report, guide, workspace)
        if settings.history is not None:
            flavour = os.environ.get("FLAVOUR") or "release"
            report.lines(history.export(
                recorded,
                settings.history,
                settings.history_format or history.PORCUPINE,
                order.root / build_word() / flavour / CHECKER,
            ))
        return result


def _for_node(order: Order) -> Order:
    """The same order for real processes only."""
    if any(
        course.lab.name not in contract.COMMANDS for course in order.courses
    ):
        raise BadSubmission(
            "--node works for the labs election, replication and kv. "
            "Name one, as in: grader/grade election --node COMMAND"
        )
    return replace(
        order,
        world=REAL,
        memory_checks=False,
        courses=[
            Course(
                course.lab,
                tuple(replace(test, skips=()) for test in course.tests),
            )
            for course in order.courses
        ],
    )


def _check_history(order: Order, path: pathlib.Path) -> None:
    tests = [test for course in order.courses for test in course.tests]
    if len(tests) != 1:
        raise BadSubmission(
            f"--history needs exactly one test, but {len(tests)} are "
            "selected. Select one with --only or --replay"
        )
    if tests[0].kind in (EXPLORATION, HUNTING):
        raise BadSubmission(
            f"--history cannot export {tests[0].name}, whose clients "
            "run inside the simulator. Select a scenario, such as "
            "kv/partitions"
        )
    if path.is_dir() or not path.absolute().parent.is_dir():
        raise BadSubmission(
            f"--history: cannot write {path}. Name a file in a "
            "directory that exists"
        )
