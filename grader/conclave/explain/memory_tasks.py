"""Runs each lab's memory checks on a worker while other tests still run.

A lab's check starts when its scripted tests have passed in the simulator, on
the assumption that its other tests will pass too. diagnose.py later asks
for the check that the final results call for. If that is another one, it runs
then, so the warnings never depend on the order in which tests ended.
"""

from __future__ import annotations

import hashlib
from dataclasses import replace
from functools import partial
from typing import Callable, NamedTuple

from ..common.failure import PASSED
from ..common.optional import optional
from ..course.results import LabResult, TestResult, award
from ..course.spec import EXPLORATION, SIM
from ..diagnosis import valgrind
from ..diagnosis.bug import Bug
from ..diagnosis.memory import Job, MemoryChecks
from ..diagnosis.rerun import Rerun
from ..diagnosis.sources import Sources
from . import diagnose
from ..engine.build import Build
from ..engine.trial import Trial
from ..engine.workers import Task


class Found(NamedTuple):
    """The outcome of one lab's check."""

    bugs: list[Bug]
    notices: list[str]
    cause: Bug | None = None  # the bug in the failure's own run
    is_complete: bool = True     # every tool that was tried has worked


class MemoryTasks:
    """The memory checks of one grade."""

    def __init__(self, build: Build):
        self._build = build
        self._builder, self._trials = build.builder, build.trials
        self._reuse = build.order.reuse
        self._found: dict[str, Found] = {}  # by _key()
        self._latest: dict[tuple[str, str], TestResult] = {}
        # By lab: the runs in the simulator that have not ended.
        self._open: dict[str, set[tuple[str, str, bool]]] = {}

    def _list_open_runs(self) -> None:
        """A single test may need no check. With some options, it is not known
        early what is to be checked."""
        order = self._build.order
        if order.repeat > 1 or order.fail_fast or order.is_for_learn or \
                len({one.name for one in self._trials}) == 1:
            return
        for trial in self._trials:
            if trial.scripts and trial.world == SIM:
                self._open.setdefault(_lab(trial), set()).add(_run(trial))

    def after(self, trial: Trial, result: TestResult) -> list[Task]:
        """Notes the end of a run; returns the task that can start now."""
        with optional("the early memory check"):
            return self._tasks_after(trial, result)
        return []

    def _tasks_after(self, trial: Trial, result: TestResult) -> list[Task]:
        if not self._latest:
            self._list_open_runs()
        self._latest[trial.name, trial.stack] = result
        name = _lab(trial)
        if name not in self._open:
            return []
        self._open[name].discard(_run(trial))
        if any(is_scripted for _, _, is_scripted in self._open[name]):
            return []
        lab = self._expected(name)
        if lab.score < lab.max_score:
            return []
        del self._open[name]
        job = diagnose.job_for(lab, self._builder, self._trials)
        if job is None or self._known(job) is not None:
            return []
        return [Task(f"memory of {name}", partial(self._check, job),
                     partial(self._keep, job))]

    def check(self, checks: MemoryChecks, job: Job) -> Bug | None:
        """Like checks.check(job), but uses the work that is already done."""
        found = self._known(job)
        if found is None:
            found = self._check(job, checks.on_step)
            self._keep(job, found)
        checks.bugs += found.bugs
        checks.notices = list(dict.fromkeys(checks.notices + found.notices))
        return found.cause

    def _expected(self, name: str) -> LabResult:
        """A copy of a lab in which every unfinished test has passed."""
        lab = next(one for one in self._build.grade.labs if one.name == name)
        runs = [replace(run, tests=[
            self._latest[test.name, run.stack]
            if (test.name, run.stack) in self._latest
            else test.with_verdict(status=PASSED) if test.was_run else test
            for test in run.tests]) for run in lab.runs]
        return replace(lab, runs=award(runs))

    def _check(self, job: Job,
               on_step: Callable[[str], None] = lambda _: None) -> Found:
        checks = MemoryChecks(Sources(self._builder.sources), on_step)
        bug = checks.check(job)
        return Found(checks.bugs, checks.notices, bug, not checks.unavailable)

    def _known(self, job: Job) -> Found | None:
        key = self._key(job)
        if key not in self._found and self._reuse is not None:
            entry = self._reuse.read(_entry(job), key)
            if entry is not None:
                self._found[key] = Found([], entry[0])
        return self._found.get(key)

    def _keep(self, job: Job, found: Found) -> None:
        """Only a complete check that found nothing outlives the grade."""
        with optional("saving the memory check"):
            key = self._key(job)
            self._found[key] = found
            if self._reuse is not None and found.is_complete \
                    and not found.bugs:
                self._reuse.write(_entry(job), key, found.notices)

    def _key(self, job: Job) -> str:
        """A digest of all that a check depends on."""
        recipe = job.build.recipe
        trial = next(
            one for one in self._trials
            if one.world == SIM and _lab(one) == recipe.lab and not one.guests
            and self._builder.recipes[recipe.lab, one.stack] is recipe)
        return hashlib.sha256(repr((
            recipe, self._reuse and self._reuse.programs(trial),
            [(one.test, one.script and one.script.seed, one.trace_hash,
              one.steps, one.plan, rerun.seeds)
             for rerun in (Rerun(job.scripts), job.failed_run, *job.randomized)
             if rerun for one in rerun.replays],
            job.failure and (job.failure.name, job.failure.status),
            valgrind.is_installed())).encode()).hexdigest()


def _lab(trial: Trial) -> str:
    return trial.name.partition("/")[0]


def _run(trial: Trial) -> tuple[str, str, bool]:
    return trial.name, trial.stack, trial.spec.kind != EXPLORATION


def _entry(job: Job) -> str:
    return f"{job.build.recipe.lab}.memory"
