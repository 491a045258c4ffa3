"""Builds one simulated test as a grade does, for tools that run it
themselves: the playground and the debuggers."""

from __future__ import annotations

import io
import pathlib
from dataclasses import replace
from typing import Collection, Optional, Sequence

from ..common.failure import GraderError
from ..course.discover import Course
from ..course.results import OWN
from ..course.spec import SIM, Lab, Test
from ..reports import timeline
from ..reports.report import Report
from ..stepping import page as stepping
from ..submissions.build import NotBuilt
from .grading import Grading
from .order import Order
from .trial import run_sim


class SingleTest:
    """Raises NotBuilt, BadSubmission and GraderError. The code comes from
    `folder`, except that the reference solution supplies the labs `given`."""

    def __init__(self, root: pathlib.Path, labs: Sequence[Lab], lab: Lab,
                 test: Test, folder: pathlib.Path, scratch: pathlib.Path,
                 report: Report, given: Collection[str] = (), seed: int = 1,
                 stack: str = OWN, kit: Optional[str] = None,
                 memory: Optional[pathlib.Path] = None):
        # As a course's test, it also runs with a kit that did not have it.
        course = Course(lab, (replace(test, from_course=True),))
        self._grading = grading = Grading(Order(
            root=root, all_labs=labs, courses=[course], asked=[lab.name],
            folder=folder, flag="", reference=False, seed=seed, jobs=1,
            replay=True, stack=stack, json=None, junit=None, world=SIM,
            kit=kit, record_labs=lab.stages[1:], memory=memory),
            report, scratch)
        self.builder = grading.builder
        self.builder.given = given
        grading.build()
        self._run, = grading.grade.labs[0].runs
        if not grading.trials:
            raise NotBuilt(self._run.tests[0].observed, self._run.build_log)
        self.trial = replace(grading.trials[0], replay="", trace=False,
                             scripts=scratch)

    def debugger_page(self, test: Test) -> str:
        """Runs a test on this build, and returns the step debugger's HTML."""
        scratch, grading = self.builder.run, self._grading
        trial = replace(self.trial, spec=test, trace=True, html=scratch)
        page = scratch / timeline.file_name(trial.name, SIM, trial.stack)
        page.unlink(missing_ok=True)
        result = self._run.tests[0] = run_sim(trial)
        if not page.exists():
            raise GraderError(result.observed)
        stepping.add(grading.order, grading.grade, self.builder, [trial],
                     Report(io.StringIO()))
        return page.read_text(encoding="utf-8")
