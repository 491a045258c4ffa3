"""Runs a grade with --node or --history."""

from __future__ import annotations

import argparse
import functools
import os
import pathlib
import tempfile
from dataclasses import replace

from ..course.discover import Course
from ..course.spec import EXPLORATION, HUNTING, REAL
from ..engine.grading import Grading, Order, grade_all
from ..reports.explanation import Workspace
from ..reports.report import Report
from ..submissions.build import CHECKER, build_word
from ..submissions.submission import BadSubmission
from . import contract, history
from .grading import NodeGrading


def grade(order: Order, options: argparse.Namespace, report: Report) -> int:
    """Like grade_all, and obeys --node and --history. Raises BadSubmission
    if they cannot be used with the selected tests."""
    run = functools.partial(grade_all, report=report, kind=Grading)
    if options.node is not None:
        order = _for_node(order)
        report.workspace = Workspace(pages=order.html or order.pages)
        run = functools.partial(
            run,
            kind=functools.partial(
                NodeGrading, command=contract.read_command(options.node)
            ),
        )
    if options.history is None:
        return run(order)
    _check_history(order, options.history)
    with tempfile.TemporaryDirectory(prefix="cv-history-") as directory:
        recorded = pathlib.Path(directory, "history")
        status = run(replace(order, history=recorded))
        flavour = os.environ.get("FLAVOUR") or "release"
        checker = order.root / build_word() / flavour / CHECKER
        for line in history.export(
            recorded,
            options.history,
            options.history_format or history.PORCUPINE,
            checker,
        ):
            report.line(line)
        return status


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
