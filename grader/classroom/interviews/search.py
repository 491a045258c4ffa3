"""Finds the questions for one submission by grading changes to its code.

Each lab starts with the puzzles' search, for the staff's witnesses. Then
a change makes a question if the code still builds, works without faults, and
fails a test that is about the changed line (keys.txt). The search ends after a
fixed number of changes, so that its result does not depend on the machine. It
is saved after each change.
"""

from __future__ import annotations

import copy
import dataclasses
import io
import itertools
import multiprocessing
import os
import pathlib
import random
import shutil
import signal
from dataclasses import dataclass, field
from typing import Any, Callable, Sequence

from conclave.course.discover import Course
from conclave.course.itinerary import Itinerary
from conclave.course.results import TestResult
from conclave.course.spec import EXPLORATION, SIM
from conclave.course.tasks import Task
from conclave.engine import workers
from conclave.engine.build import Build
from conclave.engine.order import Order
from conclave.engine.trial import Trial
from conclave.processes import reaper
from conclave.puzzles import mutants
from conclave.puzzles import search as puzzles
from conclave.puzzles.candidates import Code
from conclave.puzzles.catalog import Puzzle
from conclave.reports.report import Report
from conclave.submissions.build import NotBuilt

from ..common.trouble import Trouble
from ..reports import shipped
from ..results import store
from .questions import (Author, Question, candidates, explains, read_keys,
                        witnesses)

MAX_QUESTIONS = 5        # per lab
MAX_WITNESSED = 3        # of those
MAX_FOR_WITNESS = 8      # changes; together they count as one
MAX_CHANGES = 40         # per submission
CHANGE_LIMIT_S = 8.0     # of CPU time; a change that takes longer is discarded
# A change that fails one of these breaks everything: a dull question.
BASIC_TESTS = ("election/grants_a_vote", "election/first_leader",
               "replication/agreement", "persistence/serves",
               "kv/sets_and_gets")
FORK = multiprocessing.get_context("fork")


@dataclass
class Found:
    """The state of the search in one lab."""

    tests: list[str] | None = None  # that the student's code passes
    questions: list[Question] = field(default_factory=list)
    witnesses: int = 0  # that were tried
    position: int = 0  # in the list of candidates
    tried: int = 0
    problem: str = ""  # why no further change can be tried


@dataclass
class Saved:
    """The state of the search in one submission."""

    labs: dict[str, Found]
    cpu_s: float = 0.0
    finished: bool = False
    stopped: str = ""  # why the search ended early; if not finished, an error

    @staticmethod
    def load(path: pathlib.Path, labs: Sequence[str]) -> "Saved":
        data: dict[str, Any] = store.read_json(path) or {
            "labs": {name: {} for name in labs}}
        saved = Saved(**data)
        for name, one in data["labs"].items():
            asked = [Question(**each) for each in one.pop("questions", ())]
            saved.labs[name] = Found(questions=asked, **one)
        return saved

    def save(self, path: pathlib.Path) -> None:
        store.write_json(path, dataclasses.asdict(self))


def search(orders: Sequence[Order], itinerary: Itinerary, seed: str,
           path: pathlib.Path, scratch: pathlib.Path) -> None:
    """Continues the search that is saved at `path`. Each order names one lab
    and a copy of the submission, which is modified."""
    reaper.adopt_orphans()  # so that the sandbox's CPU time counts as ours
    by_name = {order.courses[0].lab.name: order for order in orders}
    saved = Saved.load(path, list(by_name))
    saved.stopped = ""
    before_s, labs = saved.cpu_s, {}
    while sum(one.tried for one in saved.labs.values()) < MAX_CHANGES:
        wanting = [name for name, one in saved.labs.items() if not one.problem
                   and len(one.questions) < MAX_QUESTIONS]
        if not wanting:
            break
        name = min(wanting, key=lambda name: (
            len(saved.labs[name].questions), saved.labs[name].tried))
        if name not in labs:
            labs[name] = _Lab(by_name[name], itinerary.unassigned(name), seed,
                              scratch / name)
        labs[name].advance(saved.labs[name])
        saved.cpu_s = before_s + reaper.effort_of(os.getpid())[0]
        saved.save(path)
    saved.finished = True
    saved.save(path)


def usable(course: Course, failed: Sequence[str]) -> Course:
    """The lab with the tests that can give an answer."""
    known = set(BASIC_TESTS).union(*(key.tests for key in read_keys()))
    return Course(course.lab, tuple(
        test for test in course.tests if SIM in test.worlds
        and test.kind != EXPLORATION and not test.hidden
        and f"{course.lab.name}/{test.name}" in known - set(failed)))


def starter_code(folder: str) -> str:
    """What any kit has handed out of a lab, squeezed."""
    return mutants.starter_code(
        source.encode() for source in shipped.all_starter_code(folder))


class _Lab:
    """One lab of one submission, built in the sandbox. No question is about
    the steps in `later`."""

    def __init__(self, order: Order, later: Sequence[Task], seed: str,
                 run: pathlib.Path):
        run.mkdir()
        self.lab, self.stack = order.courses[0].lab, str(order.stack)
        self.build = Build(order, Report(io.StringIO()), run)
        self.folder = order.folder / self.lab.folder
        self.sources = sources = self.build.submission.files(self.lab)
        shutil.rmtree(self.folder)  # keep only the files that are compiled
        self.folder.mkdir()
        self._restore()
        self.build.build_labs()
        written = {name: mutants.text_of(source)
                   for name, source in sources.items()}
        given = starter_code(self.lab.folder)
        self.code = Code(sources, given)
        self.files = self.code.files
        self.author = Author(written)
        self.trials = {one.name: one for one in self.build.trials}
        later_ids = {step.id for step in later}
        self.later_code = {code for step in later for code in step.new_code}
        self.witnesses = [one for one in witnesses()
                          if one.lab == self.lab.name
                          and one.after not in later_ids]
        random.Random(seed + self.lab.name).shuffle(self.witnesses)
        # Each build replaces the trials' node, so a witness gets a copy.
        self.unchanged = [dataclasses.replace(
            one, guests=(), binary=shutil.copy2(one.binary, run / "own.so"))
            for one in self.build.trials[:1]]
        # Every rule gets its first try before any rule gets a second.
        by_rule: dict[str, list[mutants.Mutant]] = {}
        for mutant in candidates(self.files, given, random.Random(seed)):
            rules = [key.rule for key, test in self.author.keys_for(mutant)
                     if test in self.trials]
            if rules and self._is_assigned(mutant):
                by_rule.setdefault(rules[0], []).append(mutant)
        self.candidates = [one for turn in itertools.zip_longest(
            *by_rule.values()) for one in turn if one]

    def _is_assigned(self, mutant: mutants.Mutant) -> bool:
        """A student may have written functions of steps that are not due."""
        return (mutant.file, mutant.function) not in self.later_code

    def advance(self, found: Found) -> None:
        """Grades the unchanged code, or tries the next witness or change."""
        if found.tests is None:
            found.tests = _in_child(
                lambda: [name for name, trial in self.trials.items()
                         if _run(trial).passed], float("inf"))
            if not found.tests:
                found.problem = "the code passes no test"
            return
        if found.witnesses < len(self.witnesses) and \
                len(found.questions) < MAX_WITNESSED:
            witness = self.witnesses[found.witnesses]
            found.witnesses += 1
            found.tried += 1
            found.questions += _in_child(
                lambda: self._witnessed(witness, found.questions),
                MAX_FOR_WITNESS * CHANGE_LIMIT_S / 2)
            self._restore()
            return
        if found.position == len(self.candidates):
            found.problem = "the code has no more lines to change"
            return
        mutant = self.candidates[found.position]
        found.position += 1
        keys = [(key, test) for key, test in self.author.keys_for(mutant)
                if test in found.tests]
        asked = {one.rule for one in found.questions}
        if self.author.repeats(mutant, found.questions) or \
                all(key.rule in asked for key, _ in keys):
            return
        tests = [name for name in BASIC_TESTS if name in found.tests] + \
            list(dict.fromkeys(test for _, test in keys))
        failures = _in_child(lambda: self._failures(mutant, tests),
                             CHANGE_LIMIT_S)
        self._restore()
        found.tried += 1
        for failure in filter(explains, failures):
            key = next((key for key, test in keys if test == failure.name),
                       None)
            if key is not None and key.rule not in asked:
                failure = failure.with_verdict(
                    rule=failure.rule or self.trials[failure.name].spec.rule)
                found.questions.append(
                    self.author.question(mutant, key, failure))

    def _restore(self) -> None:
        for name, source in self.sources.items():
            (self.folder / name).write_bytes(source)

    def _build(self, name: str, text: str) -> pathlib.Path | None:
        """Replaces the trials' node, if the changed file compiles."""
        build, builder = self.build, self.build.builder
        self._restore()
        (self.folder / name).write_bytes(text.encode())
        build.trials[0].binary.unlink(missing_ok=True)
        salvage, notes = builder.salvage, builder.account().notes()
        builder.salvage = copy.deepcopy(salvage)  # It remembers failed files.
        try:
            node = builder.node(self.lab, build.labs, build.submission,
                                self.stack, [SIM])[SIM]
            return node if builder.account().notes() == notes else None
        except NotBuilt:
            return None
        finally:
            builder.salvage = salvage

    def _witnessed(self, witness: Puzzle, asked: Sequence[Question]
                   ) -> list[Question]:
        """The question for a witness, if the student's own lines have one."""
        changes = [one for one in self.code.candidates(witness)
                   if self._is_assigned(one)
                   and not (self.code.is_starter(one)
                            or self.author.repeats(one, asked))]
        try:
            mutant, _, events = puzzles.find(
                witness, self.unchanged[0], changes[:MAX_FOR_WITNESS],
                self.files, self._build)
        except puzzles.Unavailable:
            return []
        return [self.author.witnessed(mutant, witness, events)]

    def _failures(self, mutant: mutants.Mutant, tests: Sequence[str]
                  ) -> list[TestResult]:
        """The first of these tests that the changed code fails, if any."""
        if not self._build(mutant.file, mutant.apply(self.files[mutant.file])):
            return []
        return next(([result] for name in tests
                     if not (result := _run(self.trials[name])).passed), [])


def _run(trial: Trial) -> TestResult:
    result = workers.run(trial)
    if result.lacked:  # the machine's fault, so the next run tries again
        raise Trouble(f"{result.name} was {result.observed}")
    return result


def _in_child(function: Callable[[], list[Any]], limit_s: float) -> list[Any]:
    """The function's result, or [] if it needs too much CPU time."""
    ours, theirs = FORK.Pipe(duplex=False)

    def work() -> None:
        reaper.die_with_parent(signal.SIGKILL)
        try:
            theirs.send(function())
        except Exception as error:
            theirs.send(Trouble(str(error) or repr(error)))

    child = FORK.Process(target=work)
    limit_s += reaper.effort_of(os.getpid())[0]
    child.start()
    theirs.close()
    try:
        while not ours.poll(0.5):
            if reaper.effort_of(os.getpid())[0] > limit_s:
                return []
        result = ours.recv()
    finally:
        child.kill()
        child.join()
        reaper.kill_orphans(set())
    if isinstance(result, Trouble):
        raise result
    return list(result)
