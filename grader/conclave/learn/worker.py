"""Runs one grade for `make learn`, and reports it as lines of JSON.

    grader/learn --worker COLUMNS ROWS ARGUMENT ...

Each line is a string with the grade's progress, or the fields of an Outcome.
The debugger's page is recorded after the outcome, until the process exits.
"""

from __future__ import annotations

import dataclasses
import io
import json
import os
import pathlib
import signal
import sys
from typing import Dict, List, Tuple

from .. import cli
from ..common.failure import GRADER_ERROR, NOT_BUILT
from ..course import tasks
from ..course.results import Grade, LabResult, TestResult
from ..engine import suspects
from ..processes import reaper
from ..reports import explanation, summary
from ..reports.report import Report
from .check import Outcome


class JsonReport(Report):
    """Sends what the screen needs, and drops the rest of the report."""

    checks_single_test = True

    def __init__(self, size: Tuple[int, int]):
        super().__init__(io.StringIO(), size=size)
        # What a test prints must not get between the messages.
        self._pipe = open(os.dup(1), "w", buffering=1)
        os.dup2(2, 1)

    def live(self, text: str) -> None:
        print(json.dumps(text), file=self._pipe)

    def test_ended(self, result: TestResult) -> None:
        """The progress counts no failures: the task may be untouched."""

    def results(self, grade: Grade) -> None:
        self.grade = grade
        if grade.interrupted:
            raise KeyboardInterrupt
        print(json.dumps(dataclasses.asdict(self._outcome(grade))),
              file=self._pipe)

    def problem(self, grade: Grade) -> List[str]:
        """Also names the earlier task whose code the failing test is about."""
        last, labs = self._last_failure(grade), self.workspace.submission
        earlier = _earlier_task(last.test, last.lab, labs) \
            if last and labs and not last.lab.counted.compile_errors else []
        rows = explanation.rows(earlier, self._columns)
        self._rows -= rows
        lines = super().problem(grade)
        self._rows += rows
        return lines + earlier

    def _outcome(self, grade: Grade) -> Outcome:
        lab, = grade.labs
        tests = lab.counted.tests
        builds = not (lab.counted.compile_errors
                      or any(test.status == NOT_BUILT for test in tests))
        has_verdict = builds and all(test.status != GRADER_ERROR
                                     for test in tests)
        failure, pages = suspects.reported(grade), self.workspace.pages
        page = failure[1].page if failure and builds else ""
        return Outcome(
            passed=_verdicts(lab) if has_verdict else {}, builds=builds,
            tally=f"{sum(test.passed for test in tests)} of "
                  f"{summary.plural(len(tests), 'test')} passed",
            problem=self.problem(grade)
            or ([] if has_verdict else summary.remarks(grade)),
            warnings=[*grade.notes, *grade.warnings] if builds else [],
            table=summary.table(grade),
            page=str(pages / page) if pages and page else "")


def _earlier_task(test: TestResult, lab: LabResult,
                  submission: pathlib.Path) -> List[str]:
    assignment = cli.ROOT / "labs" / lab.folder
    about = tasks.section_of(assignment / "README.md", test.name, test.part)
    checked = tasks.checked_by(assignment, test.name, test.part)
    if not (isinstance(about, tasks.Task) and checked) or about == checked:
        return []
    directory = submission / lab.folder
    return [f"This test is about {about.title} ({about.id}), so also check:",
            *(f"  {explanation.short_path(directory)}/{place}"
              for place in tasks.places(about, directory))]


def _verdicts(lab: LabResult) -> Dict[str, bool]:
    """Whether each task passed. A task has no verdict if only another task's
    failure kept its tests from running, because it may pass on its own."""
    failed: Dict[str, List[TestResult]] = {}
    for test in lab.counted.tests:
        task = tasks.checked_by(cli.ROOT / "labs" / lab.folder, test.name,
                                test.part)
        if task:
            failed.setdefault(task.id, []).extend([test] * (not test.passed))
    return {task: not tests for task, tests in failed.items()
            if not (tests and all(one.needs for one in tests))}


def main() -> int:
    reaper.die_with_parent(signal.SIGTERM)
    columns, rows, *args = sys.argv[2:]
    return cli.main(args, JsonReport((int(columns), int(rows))))
