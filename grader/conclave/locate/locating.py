"""Where a student is after a grade, and what comes next.

locate() is the one answer. The terminal, the JSON with the feedback that is
made of it, and `make learn` only print it. `make bench-suspects` measures how
often it is right.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Collection, Dict, List, Optional, Sequence

from ..course.results import Grade, LabResult, TestResult
from ..course.tasks import Task
from ..explain import telling
from ..explain.student import Student
from . import failure_lead, failures
from .failures import Failure
from .workspace import Workspace


@dataclass(frozen=True)
class Place:
    step: Optional[Task] = None
    action: str = ""   # what to do, if there is no step to name
    reason: str = ""   # sentences that state only what was observed
    command: str = ""
    changed: str = ""  # the functions that were edited since the last "Done"
    failure: Sequence[str] = ()  # the step's report, if the grade has none

    @property
    def advice(self) -> str:
        if self.step:
            return f"{self.step.name} ({self.step.subject})."
        return self.action

    @property
    def text(self) -> str:
        """What follows "Next:"."""
        run = f" Run: {self.command}" if self.command else ""
        return self.advice + run


@dataclass(frozen=True)
class Located:
    """A grade with its ending: all that a report prints."""

    grade: Grade  # Its labs have their `next_step`.
    workspace: Workspace
    failure: Optional[Failure] = None  # the one that is explained last
    place: Optional[Place] = None


class Guide(Student):
    """Also knows the student's route. This one knows nothing."""

    def following(self, grade: Grade) -> Optional[Place]:
        """The route's next step after those that have passed."""
        return None

    def below(self, lab: LabResult, step: Optional[Task],
              failure: Optional[TestResult], checked: Collection[str] = ()
              ) -> Optional[Place]:
        """The first failing step of the labs on which a step runs. `checked`
        has the directories of labs whose written steps are known to pass."""
        return None

    def with_changes(self, place: Place, failed: Optional[Task],
                     suspects: Sequence[str]) -> Place:
        """Adds the latest edits. If they broke the check of `failed`, the step
        for which they were made comes next."""
        return place


def locate(grade: Grade, guide: Guide, workspace: Workspace) -> Located:
    """The guide may run the checks of earlier labs."""
    failure = failures.last(grade, workspace)
    place = None
    if not (grade.official or grade.interrupted
            or any(map(failures.has_build_errors, grade.labs))
            or failure and not failure.test.counts):
        place = _place(grade, failure, guide, workspace.learn_command)
    if guide.is_local:
        labs = _with_next_step(grade, _as_json(place, failure))
    else:
        labs = [replace(lab, next_step=_for_feedback(lab))
                for lab in grade.labs]
    return Located(replace(grade, labs=labs), workspace, failure, place)


def _place(grade: Grade, failure: Optional[Failure], guide: Guide, learn: str
           ) -> Optional[Place]:
    """`learn` starts `make learn`, or is empty if that cannot be used."""
    checked = [lab.folder for lab in grade.labs if lab.is_checked]
    if failure:
        lab, test, _ = failure
        if not lab.is_begun and (place := guide.following(grade)):
            return place
        step = failure_lead.check_of(lab, test)
        if place := guide.below(lab, step, test, checked):
            return guide.with_changes(place, place.step, ())
        suspects = [function for _, function in test.evidence.functions]
        place = _at_failure(lab, test, learn)
        return guide.with_changes(place, step, suspects)
    unfinished = [lab for lab in grade.labs if lab.has_unwritten_tests]
    begun = [lab for lab in unfinished if _last_written(lab)]
    for lab in begun:
        if place := guide.below(lab, _last_written(lab), None, checked):
            return guide.with_changes(place, place.step, ())
    place = guide.following(grade)
    if place is None and unfinished:
        place = Place(_first_unwritten(unfinished[0]), command=learn)
    if place is None or not begun:
        return place
    return replace(place, reason=_so_far(begun))


def _at_failure(lab: LabResult, test: TestResult, learn: str) -> Place:
    if lead := failure_lead.of(lab, test):
        reason = lead.reason
        if lead.step.label == lab.doubtful_step:
            if lab.is_checked:
                reason = f"The steps before {lead.step.name} pass."
            reason += " If you have not begun that step, this is no bug."
        return Place(lead.step, reason=reason,
                     command=learn and f"{learn} TASK={lead.step.name}")
    if failure_lead.covers_many_steps(lab, test):
        return Place(action="find the step that fails.",
                     reason="This test covers many steps.",
                     command=learn and f"{learn} LAB={lab.name}")
    subject = f"your {test.culprit}" if test.culprit else test.name
    return Place(action=f"{subject}, explained above.")


def _so_far(labs: Sequence[LabResult]) -> str:
    where = "this lab" if len(labs) == 1 else "these labs"
    if all(lab.is_checked for lab in labs):
        return (f"So far so good: the steps that you have written in {where} "
                "pass their checks.")
    return (f"The public tests that fail in {where} need later steps. The "
            "steps' checks without points were not run.")


def _last_written(lab: LabResult) -> Optional[Task]:
    return next((step for step in reversed(telling.required_steps(lab))
                 if step.label not in lab.unwritten_steps), None)


def _first_unwritten(lab: LabResult) -> Optional[Task]:
    return next((step for step in telling.required_steps(lab)
                 if step.label in lab.unwritten_steps), None)


def _with_next_step(grade: Grade, answer: Dict[str, str]) -> List[LabResult]:
    """A local grade has one answer, which each failing lab repeats."""
    failed = [lab.name for lab in grade.labs
              if any(map(telling.did_fail, lab.counted.tests))]
    names = failed or [lab.name for lab in grade.labs[-1:]]
    return [replace(lab, next_step=answer) if lab.name in names else lab
            for lab in grade.labs]


def _for_feedback(lab: LabResult) -> Dict[str, str]:
    """The answer without the student's history, and so with a plain
    `make learn`. It comes from the public tests that pass in no run, so it
    says nothing about hidden tests."""
    tests: List[TestResult] = [test for test in telling.public_failures(lab)
                               if not test.unwritten]
    test = telling.earliest(lab, tests)
    failure = Failure(lab, test) if test else None
    place = _place(Grade([lab], 0, ""), failure, Guide(), "")
    return _as_json(place and replace(place, command="make learn"), failure)


def _as_json(place: Optional[Place], failure: Optional[Failure]
             ) -> Dict[str, str]:
    if place is None or place.step is None:
        return {}
    return {"name": place.step.name,
            "test": failure.test.name if failure else "",
            "reason": place.reason, "command": place.command}
