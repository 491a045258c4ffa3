"""Grades one lab's mutants in the simulator.

A test first runs on the unchanged code, which must pass; this control run
records the statements that the test reaches. A mutant takes the tests that
reach its statement until one fails: graded tests, step checks, hidden tests.

Two files in build/mutants/N-name/ save time. One has the result of each run,
and is valid until the kit changes. The other has each test's cost and kills;
it stays, because it decides only the order of the tests. Each deadline has
its own results, in a subdirectory.
"""

from __future__ import annotations

import collections
import functools
import os
import pathlib
import resource
import shutil
import signal
import tempfile
import time
from dataclasses import replace
from typing import Iterator, NamedTuple, Sequence

from conclave.common.failure import GRADER_ERROR, GraderError
from conclave.course import inputs, tasks
from conclave.course.discover import Course
from conclave.course.results import TestResult
from conclave.course.spec import Lab
from conclave.engine import workers
from conclave.engine.explore import CRASHES
from conclave.engine.build import build_trials, order_for
from conclave.engine.trial import Trial
from conclave.submissions.build import CHECKER, build_word
from conclave.worlds import sim_process

from .. import deadline_solution
from .memo import Memo
from .nodes import BuildError, Nodes
from .population import Mutant, Population

GRADED, CHECK, HIDDEN = "graded", "check", "hidden"  # the test that failed
SAME_CODE, INVALID = "same-code", "invalid"           # no test ran
SURVIVED, ERROR = "survived", "error"

_BUILT = "built"
_FIRST_SEEDS = 20   # of a test; its other seeds are a separate run
_GUESSED_S = 0.02   # the cost of a seed, until it is measured
_LIMIT_S = 60       # of the grader's own CPU time in one run
_LIMIT_MB = 1024    # of the grader's own memory


class Outcome(NamedTuple):
    verdict: str
    detail: str = ""


class ReferenceFails(GraderError):
    """No mutant can be graded."""


class _Overrun(SystemExit):
    """Unlike other exceptions, a SystemExit ends a test's event loop."""


class Bench:
    """Raises GraderError."""

    def __init__(self, root: pathlib.Path, labs: Sequence[Lab], course: Course,
                 population: Population, scratch: pathlib.Path, quick: bool):
        self._directory = root / "labs" / population.folder
        self._population, self._scratch = population, scratch
        kit = inputs.of_kit(root).digest[:16]
        kept = root / build_word() / "mutants" / population.folder
        self._order = Memo(kept / "order.jsonl")
        solution, deadline = root / "solution", population.deadline
        if deadline:
            kept /= f"{deadline.through}-{deadline.key}"
            solution = kept / "solution"
            shutil.rmtree(solution, ignore_errors=True)
            deadline_solution.write(root, course, deadline.steps, solution)
        order = order_for(root, labs, course, solution, reference=True,
                          memory_checks=False)
        build = build_trials(order, scratch)
        if not build.trials:
            raise GraderError(build.grade.labs[0].runs[0].build_log or
                              f"no selected test of {population.folder} runs "
                              "in the simulator")
        self._runs = list(_runs_of(build.trials, quick))
        self._code = {trial.name: self._code_of(trial) for trial in self._runs}
        self._nodes = Nodes(build.builder, course.lab, population.files)
        results = kept / f"results-{kit}.jsonl"
        for outdated in set(kept.glob("results-*")) - {results}:
            outdated.unlink(missing_ok=True)
        self._results = Memo(results)

    def refresh(self) -> None:
        """Takes over what the workers have found, for the next worker."""
        self._results.refresh()
        self._order.refresh()

    def grade(self, mutant: Mutant) -> Outcome:
        """Call it in a process of its own. Raises ReferenceFails."""
        with tempfile.TemporaryDirectory(dir=self._scratch) as directory:
            try:
                return self._grade(mutant, pathlib.Path(directory))
            except ReferenceFails:
                raise
            except (GraderError, _Overrun) as error:
                return Outcome(ERROR, str(error))
            finally:
                sim_process.end_idle()

    def _grade(self, mutant: Mutant, directory: pathlib.Path) -> Outcome:
        node = directory / "node.so"
        built = self._results.get(
            mutant.name, lambda: self._build(mutant, node))
        if built != _BUILT:
            return Outcome(built)
        probe = self._nodes.first_probe[mutant.file] + mutant.change.statement
        passed, differing = set(), set()
        for trial in self._ordered(mutant):
            control_hash, reached = self._results.get(
                _key(trial),
                functools.partial(self._control, trial, directory))
            if reached[probe] == "0":
                continue
            failure, trace_hash = self._results.get(
                f"{mutant.name} {_key(trial)}",
                functools.partial(self._try, mutant, trial, node))
            if failure:
                self._order.put(mutant.name, _key(trial))
                return Outcome(_kind(trial), f"{trial.name} {failure}")
            passed.add(trial.spec.name)
            if trace_hash != control_hash:
                differing.add(trial.spec.name)
        if not passed:
            return Outcome(SURVIVED, "no test reaches it")
        detail = f"{len(differing)} of {len(passed)} traces differ"
        if differing:
            detail += ": " + ", ".join(sorted(differing))
        return Outcome(SURVIVED, detail)

    def _build(self, mutant: Mutant, node: pathlib.Path) -> str:
        text = self._population.files[mutant.file]
        path = node.with_suffix(".o")
        try:
            self._nodes.compile(mutant.change.apply(text), path)
        except BuildError:
            self._nodes.compile(text, path)  # On a full disk, this fails too.
            return INVALID
        if path.read_bytes() == self._nodes.objects[mutant.file].read_bytes():
            return SAME_CODE
        self._nodes.link({mutant.file: path}, node)
        return _BUILT

    def _try(self, mutant: Mutant, trial: Trial, node: pathlib.Path
             ) -> tuple[str, str]:
        """The failure or "", and the trace hash."""
        if not node.exists():
            self._build(mutant, node)
        result = _run(replace(trial, binary=node))
        if result.status == GRADER_ERROR:
            raise GraderError(f"{trial.name}: {result.observed}")
        # A test of an earlier deadline can cost only the share for safety.
        is_free = result.paid_earlier and result.held and not result.violated
        if result.passed or is_free:
            return "", result.trace_hash
        return f"{result.status}: {result.observed}", ""

    def _control(self, trial: Trial, directory: pathlib.Path
                 ) -> tuple[str, str]:
        """The trace hash, and "1" or "0" for each statement."""
        # The marks are next to the simulator, so each worker needs its own.
        simulator = directory / trial.proxy.name
        for tool in (trial.proxy, trial.proxy.with_name(CHECKER)):
            if tool.exists() and not (directory / tool.name).exists():
                os.link(tool, directory / tool.name)
        marks = simulator.with_suffix(".statements")
        marks.write_bytes(bytes(self._nodes.probe_count))
        sim_process.end_idle()  # Only a child that has exited has a CPU time.
        began = _cpu_seconds()
        result = _run(
            replace(trial, binary=self._nodes.probed, proxy=simulator))
        sim_process.end_idle()
        if not result.passed:
            raise ReferenceFails("the solution of the required steps fails "
                                 f"{trial.name}: {result.observed}")
        self._order.put(_key(trial), round(_cpu_seconds() - began, 2))
        return result.trace_hash, "".join(map(str, marks.read_bytes()))

    def _code_of(self, trial: Trial) -> list[tuple[str, str]]:
        """The files and functions that a test is about."""
        code: list[tuple[str, str]] = []
        for task in tasks.owners(self._directory, trial.name):
            code += task.code
        return code

    def _ordered(self, mutant: Mutant) -> list[Trial]:
        """Within each kind, cheap tests and likely killers come first."""
        known = self._order.values
        function = mutant.file, mutant.change.function
        kills = collections.Counter(
            known.get(other.name)
            for other in self._population.mutants.values()
            if (other.file, other.change.function) == function)

        def rank(trial: Trial) -> tuple[int, bool, float]:
            key = _key(trial)
            cost = 0.01 + known.get(key, _GUESSED_S * trial.seeds)
            chance = 1 + 10 * kills[key]
            if function in self._code[trial.name]:
                chance *= 10
            return ((GRADED, CHECK, HIDDEN).index(_kind(trial)),
                    known.get(mutant.name) != key, cost / chance)

        return sorted(self._runs, key=rank)


def _runs_of(trials: Sequence[Trial], quick: bool) -> Iterator[Trial]:
    """Splits the tests with many seeds, because most mutants fail early."""
    for trial in trials:
        if quick and trial.spec.hidden:
            continue
        trial = replace(trial, brief=True,
                        any_failure=not trial.spec.paid_earlier)
        yield replace(trial, seeds=min(trial.seeds, _FIRST_SEEDS))
        if quick or trial.seeds <= _FIRST_SEEDS:
            continue
        if trial.spec.plan in CRASHES:  # Its seeds count crash points.
            yield trial
        else:
            yield replace(trial, seed=trial.seed + _FIRST_SEEDS,
                          seeds=trial.seeds - _FIRST_SEEDS)


def _key(trial: Trial) -> str:
    return f"{trial.name}:{trial.seed}+{trial.seeds}"


def _kind(trial: Trial) -> str:
    if trial.spec.hidden:
        return HIDDEN
    return GRADED if trial.spec.graded else CHECK


def _cpu_seconds() -> float:
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + children.ru_utime + children.ru_stime


def _run(trial: Trial) -> TestResult:
    """Raises _Overrun if a test lacks a limit of its own."""
    began = time.process_time()

    def check_limits(*_: object) -> None:
        if time.process_time() - began > _LIMIT_S:
            raise _Overrun(
                f"{trial.name} took more than {_LIMIT_S} CPU seconds")
        used_kb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        if used_kb > _LIMIT_MB * 1024:
            raise _Overrun(f"{trial.name} took more than {_LIMIT_MB} MB")

    # A simulator inherits this limit, and its end there is a grader error.
    hard = resource.getrlimit(resource.RLIMIT_CPU)[1]
    if hard == resource.RLIM_INFINITY:
        resource.setrlimit(resource.RLIMIT_CPU,
                           (int(began) + 2 * _LIMIT_S, hard))
    signal.signal(signal.SIGPROF, check_limits)
    signal.setitimer(signal.ITIMER_PROF, 0.5, 0.5)
    try:
        return workers.run(trial)
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
