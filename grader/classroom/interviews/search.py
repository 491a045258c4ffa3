"""Finds the questions for one submission by grading changes to its code.

A change makes a question if the code still builds, never crashes, and fails
only a few tests. The search ends after a fixed number of changes, so that its
result does not depend on the machine. It is saved after each change.
"""

from __future__ import annotations

import dataclasses
import io
import multiprocessing
import os
import pathlib
import random
import shutil
import signal
import tarfile
from dataclasses import dataclass, field
from typing import Any, Callable, Dict, List, Optional, Sequence

from conclave.common.failure import FAILED
from conclave.course import kit
from conclave.course.discover import Course
from conclave.course.results import TestResult
from conclave.course.spec import EXPLORATION, SIM
from conclave.engine import workers
from conclave.engine.grading import Grading
from conclave.engine.order import Order
from conclave.engine.trial import Trial
from conclave.processes import reaper
from conclave.reports.report import Report
from conclave.submissions.build import NotBuilt
from skeleton import BEGIN, make_skeleton

from ..common.trouble import Trouble
from ..grading.grading import ROOT
from ..results import store
from . import mutants
from .questions import Author, Question

MAX_QUESTIONS = 5        # per lab
MAX_CHANGES = 32         # per submission
CHANGE_LIMIT_S = 8.0     # of CPU time; a change that takes longer is discarded
# Long tests are slow, and hard to discuss. A test is used if its trace has at
# most this many lines, or is among this share of the lab's shortest.
SHORT_TRACE_LINES, SHORT_SHARE = 250, 0.6
MAX_LOST = 0.35          # of their points; more makes a dull question
MAX_PASSES = 20          # of the most relevant tests; then a change is dropped
FORK = multiprocessing.get_context("fork")


@dataclass
class Found:
    """The state of the search in one lab."""

    tests: Optional[List[str]] = None  # short ones that the student passes
    questions: List[Question] = field(default_factory=list)
    position: int = 0  # in the list of candidates
    tried: int = 0
    problem: str = ""  # why no further change can be tried


@dataclass
class Saved:
    """The state of the search in one submission."""

    labs: Dict[str, Found]
    cpu_s: float = 0.0
    finished: bool = False
    stopped: str = ""  # why the search ended early; if not finished, an error

    @staticmethod
    def load(path: pathlib.Path, labs: Sequence[str]) -> "Saved":
        data: Dict[str, Any] = store.read_json(path) or {
            "labs": {name: {} for name in labs}}
        saved = Saved(**data)
        for name, one in data["labs"].items():
            asked = [Question(**each) for each in one.pop("questions", ())]
            saved.labs[name] = Found(questions=asked, **one)
        return saved

    def save(self, path: pathlib.Path) -> None:
        store.write_json(path, dataclasses.asdict(self))


def search(orders: Sequence[Order], seed: str, path: pathlib.Path,
           scratch: pathlib.Path) -> None:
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
            labs[name] = _Lab(by_name[name], seed, scratch / name)
        labs[name].advance(saved.labs[name])
        saved.cpu_s = before_s + reaper.effort_of(os.getpid())[0]
        saved.save(path)
    saved.finished = True
    saved.save(path)


def usable(course: Course, failed: Sequence[str]) -> Course:
    """The lab with the tests that can give an answer."""
    return Course(course.lab, tuple(
        test for test in course.tests if SIM in test.worlds
        and test.kind != EXPLORATION and not test.hidden
        and f"{course.lab.name}/{test.name}" not in failed))


def starter_code(folder: str) -> str:
    """What any kit has handed out of a lab, squeezed."""
    sources = [content.decode()
               for name, content in kit.originals(ROOT).items()
               if name.startswith(f"{folder}/")]
    for path in sorted(ROOT.glob("solution/released/*/stages.tar.gz")):
        with tarfile.open(path) as tar:
            for member in tar:
                file = tar.extractfile(member)
                if file and member.name.startswith(f"{folder}/"):
                    text = file.read().decode()
                    if any(map(BEGIN.match, text.splitlines())):
                        text = make_skeleton(text, member.name)
                    sources.append(text)
    return "".join(mutants.squeezed(mutants.without_comments(source))
                   for source in sources)


class _Lab:
    """One lab of one submission, built in the sandbox."""

    def __init__(self, order: Order, seed: str, run: pathlib.Path):
        run.mkdir()
        self.lab, self.stack = order.courses[0].lab, str(order.stack)
        self.grading = Grading(order, Report(io.StringIO()), run)
        self.folder = order.folder / self.lab.folder
        sources = self.grading.submission.files(self.lab)
        shutil.rmtree(self.folder)  # keep only the files that are compiled
        self.folder.mkdir()
        for name, source in sources.items():
            (self.folder / name).write_bytes(source)
        self.grading.build()
        written = {name: mutants.text_of(source)
                   for name, source in sources.items()}
        self.files = {name: mutants.without_comments(text)
                      for name, text in written.items() if name.endswith(".c")}
        self.author = Author(written, {one.name: one.spec
                                       for one in self.grading.trials})
        self.candidates = mutants.candidates(
            self.files, starter_code(self.lab.folder), random.Random(seed))

    def advance(self, found: Found) -> None:
        """Grades the unchanged code, or the next change."""
        if found.tests is None:
            found.tests = _in_child(self._short_tests, float("inf"))
            if not found.tests:
                found.problem = "the code passes no test"
            return
        if found.position == len(self.candidates):
            found.problem = "the code has no more lines to change"
            return
        mutant = self.candidates[found.position]
        found.position += 1
        if self.author.repeats(mutant, found.questions):
            return
        path = self.folder / mutant.file
        tests = sorted(set(found.tests) & set(self.author.specs), key=lambda
                       name: (-self.author.relevance(mutant, name), name))
        original = path.read_bytes()
        path.write_bytes(mutant.apply(self.files[mutant.file]).encode())
        failures = _in_child(lambda: self._failures(tests), CHANGE_LIMIT_S)
        path.write_bytes(original)
        found.tried += 1
        question = self.author.question(mutant, failures, found.questions)
        found.questions += [question] if question else []

    def _short_tests(self) -> List[str]:
        results = (_run(trial, trace=True) for trial in self.grading.trials)
        lengths = {one.name: len(one.trace) for one in results if one.passed}
        shortest = sorted(lengths, key=lengths.__getitem__)
        return [name for at, name in enumerate(shortest)
                if lengths[name] <= SHORT_TRACE_LINES
                or at < SHORT_SHARE * len(shortest)]

    def _failures(self, tests: Sequence[str]) -> List[TestResult]:
        """The tests that the changed code fails; none if it is of no use."""
        grading, salvage = self.grading, self.grading.builder.salvage
        by_name = {one.name: one for one in grading.trials}
        trials = [by_name[name] for name in tests]
        trials[0].binary.unlink(missing_ok=True)
        notes = list(salvage.notes)
        try:
            grading.builder.node(self.lab, grading.labs, grading.submission,
                                 self.stack, [SIM])
        except NotBuilt:
            return []
        if salvage.notes != notes:  # the changed file does not compile
            return []
        spare = max(MAX_LOST * sum(one.spec.points for one in trials),
                    max(one.spec.points for one in trials))
        failures: List[TestResult] = []
        for at, trial in enumerate(trials):
            if at == MAX_PASSES and not failures:
                break
            result = _run(trial)
            if not result.passed:
                failures.append(result)
                spare -= 0 if result.held else trial.spec.points
                if spare < 0 or result.status != FAILED:
                    return []
        return failures


def _run(trial: Trial, trace: bool = False) -> TestResult:
    result = workers.run(dataclasses.replace(trial, trace=trace))
    if result.lacked:  # the machine's fault, so the next run tries again
        raise Trouble(f"{result.name} was {result.observed}")
    return result


def _in_child(function: Callable[[], List[Any]], limit_s: float) -> List[Any]:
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
