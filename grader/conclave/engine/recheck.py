"""Checks that an edit has fixed the failure of a randomized test.

Almost any edit changes the timing of a seed, so the seed can pass although the
bug remains. A local grade therefore remembers each failure. When the test next
passes, it also runs the failed seed, the test's usual seeds, and the failure's
faults with other timings. The failure is forgotten once all of these pass.

A failure with another timing leaves the memory unchanged. Its seed therefore
leads to the same failure again, in a replay and in `make debug`.
"""

from __future__ import annotations

import contextlib
import pathlib
import tempfile
from dataclasses import replace
from typing import Callable, Sequence

from ..common.failure import GRADER_ERROR, GraderError
from ..course import raft_rules
from ..course.results import TestResult
from . import failure_memory, explore
from .failure_memory import Remembered
from .trial import Retiming, Trial

TIMINGS = 300    # of a shrunk schedule
MAX_RETIMED = 3  # failures in one grade; of the others, only the seeds run
_USUAL_SEED = 1  # at which a grade starts
_MARGIN_US = 500_000  # With another timing, the failure may come later.

Run = Callable[[Trial], TestResult]


def run(trial: Trial, run_once: Run) -> TestResult:
    """Runs a trial, and rechecks or remembers its failures."""
    if trial.memory is None or trial.brief:
        return run_once(trial)
    known = failure_memory.load(trial)
    due = [failure for failure in known if _is_due(trial, failure)]
    result = run_once(trial)
    if due and result.status == GRADER_ERROR and \
            _is_crash_point(trial, trial.seed):
        # The edited code may have fewer crash points.
        trial = _with_usual_count(trial, _start_of(trial, trial.seed))
        result = run_once(trial)
    if due and result.passed:
        result = _recheck(trial, result, due, run_once)
    evidence = result.evidence
    if evidence.recheck:
        failure_memory.save(trial, [old for old in known if old not in due])
    elif result.counts and not (result.passed
                                or evidence.reproduction.retimed):
        new = _to_remember(trial, result)
        others = [old for old in known
                  if (old.seed, old.rule) != (new.seed, new.rule)]
        failure_memory.save(trial, [new, *others])
    return result


def _to_remember(trial: Trial, failure: TestResult) -> Remembered:
    shrunk, whole = failure.evidence.reproduction.shrunk, ""
    if shrunk:
        with contextlib.suppress(GraderError):  # The verdict stands.
            whole = explore.Explorer(trial).schedule(failure.seed).text
    return Remembered(failure.seed, failure.broken, failure.evidence.at_us,
                      whole,
                      "" if failure.broken in explore.NEED_HEALING else shrunk)


def _recheck(trial: Trial, passed: TestResult, due: Sequence[Remembered],
             run_once: Run) -> TestResult:
    """Returns the first failure of the further runs, or else `passed`."""
    seeds, timings, seconds = passed.seeds, 0, passed.seconds
    retimed = [failure for failure in due if failure.schedule][:MAX_RETIMED]
    with tempfile.TemporaryDirectory(prefix="cv-recheck-") as directory:
        further = _other_seeds(trial, due)
        for number, failure in enumerate(retimed):
            path = pathlib.Path(directory, str(number))
            if failure.shrunk:
                further.append(_with_shrunk_faults(trial, failure, path))
            further.append(_with_all_faults(trial, failure, path))
        for other in further:
            result = run_once(
                replace(other, brief=True, trace=False, html=None))
            seconds += result.seconds
            if not result.counts:
                return result
            if not result.passed:
                return _explained(other, result, due, run_once)
            if other.retiming:
                timings += result.seeds
            else:
                seeds += result.seeds
    text = (f"{trial.name} failed earlier with seed {due[0].seed}. "
            f"Now {seeds + timings} runs passed")
    if timings:
        text += f"; {timings} of them had the same faults with other timings"
    passed = passed.with_execution(seconds=seconds)
    return passed.with_evidence(recheck=f"{text}.")


def _explained(trial: Trial, brief: TestResult, due: Sequence[Remembered],
               run_once: Run) -> TestResult:
    """Repeats a failed run, now with the evidence."""
    if trial.retiming:
        timing = brief.evidence.reproduction.timing
        result = run_once(replace(trial, seed=timing, seeds=1))
        note = (f"Seed {brief.seed} passes now, but its faults still cause a "
                "failure with another timing.")
    else:
        result = run_once(trial.with_seed(brief.seed))
        note = f"Seed {due[0].seed} passes now, but seed {brief.seed} fails."
    if result.passed:  # The node does not behave the same twice.
        return brief
    if trial.retiming or brief.seed not in (failure.seed for failure in due):
        return result.with_evidence(notes=[note, *result.evidence.notes])
    return result


def _is_due(trial: Trial, failure: Remembered) -> bool:
    """A run without the usual seeds rechecks only the seeds that it has."""
    if _is_crash_point(trial, trial.seed):
        return failure.seed == trial.seed
    if trial.seed == _USUAL_SEED and trial.seeds >= trial.spec.seeds:
        return True
    return _start_of(trial, failure.seed) in _seeds_of(trial)


def _is_crash_point(trial: Trial, seed: int) -> bool:
    return trial.spec.plan in explore.CRASHES and \
        seed >= explore.CRASHES_STRIDE


def _start_of(trial: Trial, seed: int) -> int:
    """An edit renumbers the crash points, so their whole scenario must run."""
    if _is_crash_point(trial, seed):
        return seed // explore.CRASHES_STRIDE
    return seed


def _seeds_of(trial: Trial) -> range:
    """The seeds, or the one scenario of crash points, that a trial runs."""
    count = 1 if trial.spec.plan in explore.CRASHES else trial.seeds
    return range(trial.seed, trial.seed + count)


def _with_usual_count(trial: Trial, first_seed: int) -> Trial:
    return replace(trial.with_seed(first_seed), seeds=trial.spec.seeds)


def _other_seeds(trial: Trial, due: Sequence[Remembered]) -> list[Trial]:
    """The remembered and the usual seeds that a trial has not run."""
    wanted = {_start_of(trial, failure.seed) for failure in due}
    wanted.update(_seeds_of(_with_usual_count(trial, _USUAL_SEED)))
    if trial.spec.plan in explore.CRASHES:
        if trial.seeds >= trial.spec.seeds:
            wanted.discard(trial.seed)
        return [_with_usual_count(trial, seed) for seed in sorted(wanted)]
    runs: list[Trial] = []
    for seed in sorted(wanted.difference(_seeds_of(trial))):
        if runs and _seeds_of(runs[-1]).stop == seed:
            runs[-1] = replace(runs[-1], seeds=runs[-1].seeds + 1)
        else:
            runs.append(trial.with_seed(seed))
    return runs


def _with_all_faults(trial: Trial, failure: Remembered, stem: pathlib.Path
                     ) -> Trial:
    """Shrinking fits a schedule to one timing, so the whole one runs too."""
    path = stem.with_suffix(".whole")
    path.write_text(failure.schedule)
    return replace(trial.with_seed(failure.seed), seed=1,
                   seeds=min(trial.spec.seeds, TIMINGS),
                   retiming=Retiming(failure.seed, path, 0))


def _with_shrunk_faults(trial: Trial, failure: Remembered, stem: pathlib.Path
                        ) -> Trial:
    """These faults may never end, so progress is not checked."""
    path = stem.with_suffix(".shrunk")
    path.write_text(failure.shrunk)
    checked = {"node-ends", *raft_rules._with_split_rules([failure.rule]),
               *raft_rules.safety_rules()}
    ignored = [rule for rule in raft_rules.known_to(trial.proxy)
               if rule not in checked or rule in explore.NEED_HEALING]
    # A history is checked at the end, and scripted peers wait for the node.
    runs_to_end = failure.rule == "one-store" or \
        trial.spec.plan in explore.ONE_NODE
    until_us = 0 if runs_to_end else failure.at_us + _MARGIN_US
    return replace(trial.with_seed(failure.seed), seed=1, seeds=TIMINGS,
                   replaced=(*trial.replaced, *ignored),
                   retiming=Retiming(failure.seed, path, until_us))
