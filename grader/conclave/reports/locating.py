"""Where a student is after a grade, and what comes next.

locate() is the one answer. The terminal, the JSON with the feedback that is
made of it, and `make learn` only print it. `make bench-suspects` measures how
often it is right.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Callable, Collection, Dict, List, Optional, Sequence, Tuple

from ..course.results import Grade, LabResult, TestResult
from ..course.tasks import Task
from . import failure_lead, telling

Failure = Tuple[LabResult, TestResult]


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


class Guide:
    """What is known about a student besides the grade. This one knows nothing;
    learn/guide.py reads the code, the history and the route."""

    is_local = False  # The student runs the grade, and sees all of its tests.
    whole_labs: Collection[str] = ()  # A named test is always explained.

    def assess(self, lab: LabResult, is_final: bool = True) -> None:
        """Finds the steps that are not begun, and if `is_final`, marks their
        failed tests."""

    def changed(self, lab: LabResult) -> Collection[str]:
        """The functions that were edited since the last "Done"."""
        return ()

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


def locate(grade: Grade, failure: Optional[Failure], guide: Guide, learn: str
           ) -> Optional[Place]:
    """`failure` is the one that is explained. `learn` starts `make learn`, or
    is empty if that cannot be used."""
    checked = [lab.folder for lab in grade.labs if lab.is_checked]
    if failure:
        lab, test = failure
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


def record(grade: Grade, failure: Optional[Failure], guide: Guide,
           place: Callable[[], Optional[Place]]) -> None:
    """Sets the field `next_step` of the JSON. A local grade has one answer,
    `place`, which each lab with a failed test repeats."""
    if not guide.is_local:
        for lab in grade.labs:
            lab.next_step = for_feedback(lab)
        return
    failed = [lab for lab in grade.labs
              if any(map(telling.did_fail, lab.counted.tests))]
    for lab in failed or grade.labs[-1:]:
        lab.next_step = _as_json(place(), failure)


def for_feedback(lab: LabResult) -> Dict[str, str]:
    """The answer without the student's history, and so with a plain
    `make learn`. It comes from the public tests that pass in no run, so it
    says nothing about hidden tests."""
    tests: List[TestResult] = [test for test in telling.public_failures(lab)
                               if not test.unwritten]
    test = telling.earliest(lab, tests)
    failure = (lab, test) if test else None
    place = locate(Grade([lab], 0, ""), failure, Guide(), "")
    return _as_json(place and replace(place, command="make learn"), failure)


def _as_json(place: Optional[Place], failure: Optional[Failure]
             ) -> Dict[str, str]:
    if place is None or place.step is None:
        return {}
    return {"name": place.step.name,
            "test": failure[1].name if failure else "",
            "reason": place.reason, "command": place.command}
