"""Skips a lab's run on the reference solution if it cannot change the grade.

Official grading runs a lab on the student's earlier labs and on the reference
solution's, and the better run counts. The second run waits until a test of the
first does not pass. It then takes its usual place among the remaining tests,
so a time limit cuts both runs at about the same test.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Collection, Sequence

from ..course.results import ON_REFERENCE, OWN, LabResult
from .trial import Trial

_NOTE = ("every test passed with your earlier labs, so the run on the "
         "reference solution was skipped.")


def on_standby(trials: Sequence[Trial], labs: Collection[str]) -> list[Trial]:
    """The trials of the second runs of `labs`. A first run that did not build
    has no trials, so its second run does not wait."""
    own = {trial.name for trial in trials if trial.stack == OWN}
    return [trial for trial in trials if trial.stack == ON_REFERENCE
            and trial.name in own and trial.name.partition("/")[0] in labs]


def without_skipped(lab: LabResult) -> LabResult:
    """For a lab whose second run was on standby, when all tests have ended."""
    own = lab.run(OWN)
    if own and lab.run(ON_REFERENCE) and \
            all(test.passed for test in own.tests):
        return replace(lab, runs=[own], skipped=[ON_REFERENCE], note=_NOTE)
    return lab
