"""Tells a grade what `make learn` knows: the code, the history and the route.

locate/locating.py asks these questions, and explains each of them.
"""

from __future__ import annotations

import pathlib
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Callable, Collection, Mapping, Sequence

from basics import step_names

from ..common import switches
from ..common.optional import optional
from ..course import tasks
from ..course.course_file import CourseFile
from ..course.discover import Course, stages_of, test_id
from ..course.results import OWN, Grade, LabResult, TestResult
from ..course.spec import HUNTING
from ..course.steps import Step
from ..course.tasks import Task
from ..explain import telling
from ..explain.student import LabWork
from ..reports.layout import Part
from ..locate.locating import Guide, NeedsCheck, Place, Unchecked
from . import unused_code, work_signs
from .code import LabCode

if TYPE_CHECKING:  # A passing grade must not wait for these to load.
    from .check import Outcome
    from .progress import Progress

_REPORT_SIZE = 80, 20  # columns and rows
_MAX_CHECKS = 3  # of steps that a grade runs to find the next one


@dataclass
class StudentGuide(Guide):
    root: pathlib.Path
    submission: pathlib.Path
    plan: CourseFile
    # Returns the labs with all of their tests. None: there is no route.
    courses: Callable[[], Sequence[Course]] | None = None
    is_local: bool = False  # If not, only the code is read.
    # The labs of which all tests are graded, with their directories.
    whole_labs: Mapping[str, str] = field(default_factory=dict)
    is_verbose: bool = False
    by_lab: dict[str, Progress] = field(default_factory=dict)
    _work: dict[str, LabWork | None] = field(default_factory=dict)
    # About the checks that this guide has asked for:
    _outcomes: dict[NeedsCheck, Outcome | None] = field(default_factory=dict)
    _asking: Progress | None = None  # It records the next outcome.
    _is_interrupted: bool = False
    _tried_below: set[str] = field(default_factory=set)
    _tried_before: set[str] = field(default_factory=set)
    _tried_on_route: set[str] = field(default_factory=set)
    _found_below: dict[object, Place | None] = field(default_factory=dict)

    def _progress(self, lab: str = "") -> Progress:
        """With `lab` on the route in any case."""
        from .progress import Progress
        if lab not in self.by_lab:
            self.by_lab[lab] = Progress(self.root, self.submission, self.plan,
                                        lab)
        return self.by_lab[lab]

    def work(self, lab: str) -> LabWork | None:
        if lab not in self._work:
            self._work[lab] = None
            with optional("the search for unwritten steps"):
                self._work[lab] = self._read_work(lab)
        return self._work[lab]

    def _read_work(self, lab: str) -> LabWork | None:
        if lab not in self.whole_labs:
            return None
        folder = self.whole_labs[lab]
        code = LabCode(self.root, self.submission / folder)
        steps = tasks.of_lab(self.root / "labs" / folder)
        progress = self._progress(lab) if self.is_local and code.is_started \
            else None
        unused = progress.unused(folder) if progress \
            else unused_code.find(self.root, folder, code, steps)
        return work_signs.of_lab(steps, code, unused, progress)

    def changed(self, lab: LabResult) -> Collection[str]:
        if not self.is_local:
            return ()
        from . import recent_edits
        return recent_edits.latest(self._progress(lab.name),
                                   lab.folder).functions

    def with_changes(self, place: Place, failed: Task | None,
                     suspects: Sequence[str]) -> Place:
        lead = place.step
        if not (self.is_local and lead and failed):
            return place
        from . import recent_edits
        progress = self._progress(failed.lab)
        broken = next((step for step in progress.steps
                       if step.id == failed.id), None)
        if broken is None:
            return place
        edits = recent_edits.latest(progress, broken.folder)
        place = replace(place, changed=edits.text)
        if not edits.functions:
            return place
        if recent_edits.has_passed(progress, broken):
            place = replace(place, reason=f"{failed.name} passed before your "
                                          "latest changes.")
        elif lead.id == failed.id:
            return place
        step = recent_edits.purpose(progress, edits, lead, suspects)
        if step is None or step.id == lead.id:
            return place
        return replace(
            place, step=step.task,
            command=f"{progress.command} TASK={step.name}",
            reason=f"{place.reason} You have changed code of {step.name}.")

    def failing_before(self, step: Task) -> Task | None:
        """Checks the first few steps after the last one with signs of work."""
        if not self.is_local:
            return None
        progress = self._progress(step.lab)
        unproven: list[Step] = []
        for other in progress.steps:
            if other.lab != step.lab or other.task.line >= step.line:
                continue
            if progress.shows_work(other):
                unproven = []
            elif other.task.code and other.id not in progress.skipped:
                unproven.append(other)
        if not any(map(progress.is_unwritten, unproven)):
            return None
        for other in unproven:
            self._tried_before.add(other.id)
            if len(self._tried_before) > _MAX_CHECKS:
                break
            if self._verdict(other.task) is False:
                return other.task
        return None

    def passes(self, step: Task) -> bool:
        return self._verdict(step) is True

    def _verdict(self, step: Task) -> bool | None:
        """Whether its check passes, or None if this grade may not run it."""
        if not self.is_local:
            return None
        progress = self._progress(step.lab)
        own = next((other for other in progress.steps if other.id == step.id),
                   None)
        if own is None:
            return None
        if not progress.is_checked(own) and switches.is_on(switches.SUSPECTS):
            self._ask(progress, [own], f"checking {step.name}")
        if not progress.is_checked(own):
            return None
        return progress.verdict(own).passed

    def below(self, lab: LabResult, step: Task | None,
              failure: TestResult | None, checked: Collection[str] = ()
              ) -> Place | None:
        """The first answer stands, although later checks may add verdicts."""
        key = lab.name, step and step.id, failure and failure.name
        if key not in self._found_below:
            self._found_below[key] = self._below(lab, step, failure, checked)
        return self._found_below[key]

    def _below(self, lab: LabResult, step: Task | None,
               failure: TestResult | None, checked: Collection[str]
               ) -> Place | None:
        stack = failure.stack if failure else lab.counted.stack
        supplied = () if stack == OWN else lab.partly_supplied
        if stack != OWN and not supplied or not self.is_local \
                or not lab.is_begun or failure and failure.kind == HUNTING \
                or len(stages_of(self.root / "labs", lab.folder)) < 2:
            return None
        from . import earlier_labs  # A passing check does not need it.
        progress = self._progress(lab.name)
        above = progress.itinerary.step_of(lab.name, step)
        blamed = failure and failure.diagnosis.culprit or ""
        if not blamed and any(other.folder in supplied
                              for other in progress.steps):
            return None  # This run has replaced a lab of the student's.
        # With the whole solution, the second run has cleared those labs.
        are_cleared = set(above.stack[:-1]) <= set(checked) or \
            (self.root / "solution").is_dir() and not (
                failure and telling.passes_on_reference(lab, failure))
        # Without a failure here, no written step below may fail either.
        args = blamed, failure is None
        may_run = switches.is_on(switches.SUSPECTS)
        if may_run and not are_cleared and not self._is_interrupted:
            tried = self._tried_below
            if batch := earlier_labs.next_to_check(progress, above, tried,
                                                   *args):
                tried.update(other.id for other in batch)
                self._ask(progress, batch, f"checking your {batch[0].folder}; "
                                           "Ctrl-C skips this")
        for first in earlier_labs.lacking(progress, above, *args):
            is_shown = may_run and not failure and progress.is_started(first)
            return Place(first.task, reason=earlier_labs.note(progress, first),
                         command=f"{progress.command} TASK={first.name}",
                         failure=self._explained(progress, first)
                         if is_shown else ())
        return None

    def _explained(self, progress: Progress, step: Step) -> list[str]:
        """The short report that `make learn` has for a step."""
        from . import fitting
        outcome = self._ask(progress, [step], f"examining {step.name}",
                            is_diagnosed=True)
        if outcome is None:
            return []
        parts = [Part(*fields) for fields in outcome.parts
                 if fields[0] != "hint"]
        return [line.text for line in fitting.fit(parts, *_REPORT_SIZE)]

    def _ask(self, progress: Progress, steps: Sequence[Step], activity: str,
             is_diagnosed: bool = False) -> Outcome | None:
        """The outcome of a check. Raises Unchecked the first time."""
        check = NeedsCheck(tuple(step.id for step in steps), activity,
                           is_diagnosed)
        if check not in self._outcomes:
            self._asking = progress
            raise Unchecked(check)
        return self._outcomes[check]

    def run_check(self, needed: NeedsCheck) -> None:
        from . import check
        assert self._asking is not None
        args = [*needed.steps, "--world=sim"]
        if not needed.is_diagnosed:
            args.append("--no-memory-checks")
        self._outcomes[needed] = None
        try:
            outcome = check.run(self.root, self.submission, args,
                                switched_off=[switches.LAST_FAILURES])
        except KeyboardInterrupt:  # The report follows.
            self._is_interrupted = True
            return
        self._outcomes[needed] = outcome
        if not needed.is_diagnosed:
            self._asking.record(outcome.passed)
            self._asking.leads.update(outcome.leads)

    def following(self, grade: Grade) -> Place | None:
        if self.courses is None:
            return None
        seen, incomplete, unchecked = self._steps_in(grade, self.courses())
        is_workspace = self.submission == self.root / "labs"
        if len(seen) == 1 and seen <= incomplete and is_workspace:
            return Place(action="the step's other tests.", command=(
                f"grader/grade {step_names.shown(seen.pop())}"))
        from .next_step import candidates
        progress = self._progress()
        progress.note_passed(seen - incomplete - unchecked)
        if any(lab.is_begun and lab.has_unwritten_tests and all(
                step.lab != lab.name for step in progress.steps)
                for lab in self._whole(grade).values()):
            return None  # The student works on a lab that is not on the route.
        # A grade of a lab or a part has no test of a task whose check gives no
        # points. Such a task counts as passed if the task after it does.
        for before, after in zip(progress.steps[-2::-1], progress.steps[::-1]):
            if before.lab == after.lab and after.id in seen - incomplete and \
                    before.id not in incomplete:
                seen.add(before.id)
        current = next((step for step in reversed(progress.steps)
                        if step.id in seen), None)
        ordered = candidates(progress, current)
        if current:
            ordered[:0] = [*progress.earlier(current), current]
        ordered = [
            other for other in ordered if other.id not in seen - incomplete
            and (other.is_assigned or current and not current.is_assigned)
            and (self.submission / other.folder).is_dir()]
        place = self._first_open(progress, ordered, seen, self._whole(grade))
        return place or ending(progress)

    def _first_open(self, progress: Progress, steps: list[Step],
                    seen: set[str], graded_labs: Collection[str]
                    ) -> Place | None:
        """A step that may be written already is checked before it is named."""
        while True:
            step = progress.first_open(steps, is_final=True)
            if step is None:
                return None
            place = opening(progress, step, seen)
            is_written = progress.shows_work(step)
            if place.step is None or step.folder in graded_labs \
                    or not progress.code(step.folder).is_started \
                    or step.new_code and not is_written:
                return place
            self._tried_on_route.add(step.id)
            if len(self._tried_on_route) > _MAX_CHECKS:
                break
            passes = self._verdict(step.task)
            if passes is None and is_written:
                break
            if not passes:
                return place
            steps = [other for other in steps if other is not step]
            seen = seen | {step.id}
        return Place(action="find your next step.", command=progress.command)

    def _whole(self, grade: Grade) -> dict[str, LabResult]:
        return {lab.folder: lab for lab in grade.labs
                if lab.name in self.whole_labs}

    def _steps_in(self, grade: Grade, courses: Sequence[Course]
                  ) -> tuple[set[str], set[str], set[str]]:
        """The steps with a test that passed, with a graded test that did not,
        and with a check without points that was not run."""
        passed = {test.name for test in grade.tests() if test.passed}
        graded = {lab.folder for lab in grade.labs}
        seen, incomplete, unchecked = set(), set(), set()
        for course in courses:
            if course.lab.folder not in graded:
                continue
            lab = self._whole(grade).get(course.lab.folder)
            directory = self.root / "labs" / course.lab.folder
            for test in course.lab.with_checks(course.tests):
                task = tasks.step_of(directory, test)
                if task is None:
                    continue
                if lab and task.label in lab.waiting_steps:
                    incomplete.add(task.id)
                elif test_id(course.lab, test) in passed or lab and \
                        lab.is_checked and task in telling.required_steps(lab):
                    seen.add(task.id)
                elif test.graded:
                    incomplete.add(task.id)
                else:
                    unchecked.add(task.id)
        return seen, incomplete, unchecked


def ending(progress: Progress, is_tested: bool = False) -> Place | None:
    """What follows the route's last step. `is_tested` says that a plain grade
    has passed, also on real processes."""
    from . import choices
    from .next_step import has_extras
    if has_extras(progress) and choices.unfinished(progress):
        return Place(action="choose what to learn next.",
                     command=progress.command)
    if not progress.is_in_labs:
        return None
    if progress.has_plain_grade and not is_tested:
        return Place(action="check all of your work.", command="make grade")
    return Place(action="pack your work.", command="make submission")


def opening(progress: Progress, step: Step, seen: Collection[str]) -> Place:
    """The command names the step only if `make learn` would show another."""
    from .history import History
    from .next_step import unseen_steps, candidates
    previous: list[Step] = progress.steps[:progress.steps.index(step)][-1:]
    code = progress.code(step.folder)
    if code.is_started and code.has_own_design and seen and \
            progress.verdict(step).passed is None and not any(
                other.id in seen or other.id in progress.skipped
                or progress.verdict(other).passed for other in previous):
        # Neither the code nor a check shows whether that step is open.
        return Place(action="find your next step.", command=progress.command)
    command = progress.command
    if progress.bookmark.step:
        unseen = [other for other
                  in unseen_steps(progress, History(progress).done_steps())
                  if not progress.is_edited_since_opened(other)]
        if progress.first_open(candidates(progress), True, unseen) is not step:
            command += f" TASK={step.name}"
    return Place(step.task, command=command)
