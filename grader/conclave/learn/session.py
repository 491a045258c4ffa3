"""The state of `make learn`: the current task, and which check runs next.

After a save, the current task is checked first, with the full diagnosis. Then
the other tasks whose code has changed are checked, one lab at a time. This
module starts no process and draws nothing.
"""

from __future__ import annotations

from typing import Dict, List, NamedTuple, Optional, Sequence

from .check import Outcome
from .progress import Progress
from .route import Step

EXPLAIN, VERIFY, SCORE = "explain", "verify", "score"


class Job(NamedTuple):
    """A grade of some tasks of one lab."""

    kind: str
    steps: Sequence[Step]

    @property
    def args(self) -> List[str]:
        """The arguments of grader/grade."""
        names = [self.steps[0].lab] if self.kind == SCORE else \
            [*(one.id for one in self.steps), "--world", "sim"]
        return names + ["--no-memory-checks"] * (self.kind != EXPLAIN)


class Session:
    """One run of `make learn`."""

    def __init__(self, progress: Progress, scope: Sequence[Step]):
        """The session starts at the first open task of `scope`."""
        self.progress = progress
        self.outcome: Optional[Outcome] = None  # of the current task
        self.is_outdated = False   # A file was saved after that outcome.
        self.wants_score = False
        self.score: Optional[Outcome] = None
        self.hints_shown: Dict[str, int] = {}
        # Until the student acts, each verdict may change the current task.
        self._scope = scope
        self._wants_failure = False
        self.step = progress.first_open(scope) or scope[-1]
        progress.open(self.step)

    @property
    def is_done(self) -> bool:
        """Whether the current task passes on the current code."""
        return self.outcome is not None and not self.is_outdated and \
            self.outcome.passed.get(self.step.id, False)

    @property
    def shows_failure(self) -> bool:
        return self._wants_failure or self.progress.is_started(self.step)

    def broken(self) -> List[Step]:
        """The earlier tasks that no longer pass."""
        earlier = self.progress.steps[:self.progress.steps.index(self.step)]
        return [one for one in self.progress.broken() if one in earlier]

    def following(self) -> Optional[Step]:
        """The task to do after the current one."""
        steps = self.progress.steps
        at = steps.index(self.step)
        return self.progress.first_open(
            [*self.broken(), *steps[at + 1:], *steps[:at]])

    # What the student does

    def saved(self) -> None:
        self.progress.reread()
        self._scope, self.score, self.is_outdated = (), None, True

    def explain(self) -> None:
        """Checks again, and shows a failure even if the task is untouched."""
        self.saved()
        self._wants_failure = True

    def go_to(self, step: Step) -> None:
        self._scope = ()
        self._show(step)

    def _show(self, step: Step) -> None:
        if step is not self.step:
            self.step, self.outcome, self.score = step, None, None
            self._wants_failure = False
            self.progress.open(step)

    # Checks

    def job(self) -> Optional[Job]:
        """The most urgent check, or None if everything is known."""
        if self.wants_score and self.score is None:
            return Job(SCORE, [self.step])
        if self.outcome is None or self.is_outdated:
            return Job(EXPLAIN if self.shows_failure else VERIFY, [self.step])
        stale = self._stale() if self.outcome.passed else []
        return Job(VERIFY, [one for one in stale if one.lab == stale[0].lab]) \
            if stale else None

    def _stale(self) -> List[Step]:
        progress = self.progress
        count = max(progress.steps.index(self.step), len(progress.reached()))
        # The later labs would only repeat the current task's failure.
        if self.shows_failure and not self.is_done:
            last = progress.of_lab(self.step)[-1]
            count = min(count, progress.steps.index(last) + 1)
        return sorted((
            one for one in progress.steps[:count]
            if not progress.is_checked(one)
            and (progress.code(one.folder).is_started
                 or progress.verdict(one).passed)),
            key=lambda one: one.lab != self.step.lab)

    def finish(self, job: Job, outcome: Outcome) -> None:
        """Takes the outcome of a job during which no file has changed."""
        if job.kind == SCORE:
            self.score = outcome
            return
        if list(job.steps) == [self.step]:
            self.outcome, self.is_outdated = outcome, False
            self.progress.record(outcome.passed)
        else:  # If another lab does not build, its tasks do not pass.
            self.progress.record(outcome.passed
                                 or {one.id: False for one in job.steps})
        if self._scope:
            self._show(self.progress.first_open(self._scope)
                       or self._scope[-1])
