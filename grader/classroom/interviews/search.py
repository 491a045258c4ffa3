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
import re
import shutil
import signal
import tarfile
from dataclasses import dataclass, field
from typing import Any, Callable, Dict, List, Optional, Sequence, Set

from conclave.common.failure import FAILED
from conclave.course import kit
from conclave.course.discover import Course
from conclave.course.results import TestResult
from conclave.course.spec import EXPLORATION, PEER, SIM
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
from .mutants import Mutant

MAX_QUESTIONS = 5        # per lab
MAX_CHANGES = 32         # per submission
CHANGE_LIMIT_S = 8.0     # of CPU time; a change that takes longer is discarded
MAX_TRACE_LINES = 250    # a longer test is slow, and too hard to discuss
MAX_LOST = 0.35          # of their points; more makes a dull question
MAX_PER_FUNCTION = 2
CONTEXT_LINES = 12       # of code before the change, and after it
FORK = multiprocessing.get_context("fork")


@dataclass
class Question:
    """A change, and how the changed code fails."""

    file: str
    function: str
    line: int
    new: str
    code: List[Any]  # [number, code, line with comments]; number 0 is a gap
    test: str
    answer: Dict[str, List[str]]  # heading -> lines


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
        self.written = {name: mutants.text_of(source) for name, source
                        in sources.items() if name.endswith(".c")}
        self.files = {name: mutants.without_comments(text)
                      for name, text in self.written.items()}
        self.specs = {one.name: one.spec for one in self.grading.trials}
        self.topics = {name: _stems(name, spec.title, spec.doc, spec.rule)
                       for name, spec in self.specs.items()}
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
        near = [one.line for one in found.questions if
                (one.file, one.function) == (mutant.file, mutant.function)]
        if len(near) >= MAX_PER_FUNCTION or \
                any(abs(line - mutant.line) < 2 for line in near):
            return
        path, tests = self.folder / mutant.file, found.tests
        original = path.read_bytes()
        path.write_bytes(mutant.apply(self.files[mutant.file]).encode())
        failures = _in_child(lambda: self._failures(tests), CHANGE_LIMIT_S)
        path.write_bytes(original)
        found.tried += 1
        scores = {one.name: self._relevance(mutant, one) for one in failures}
        used = {one.test for one in found.questions}
        failures.sort(key=lambda one: (one.name in used, -scores[one.name]))
        if failures and failures[0].name not in used and \
                scores[failures[0].name] >= 0.7 * max(scores.values()):
            found.questions.append(self._question(mutant, failures))

    def _short_tests(self) -> List[str]:
        results = (_run(trial, trace=True) for trial in self.grading.trials)
        return [one.name for one in results
                if one.passed and len(one.trace) <= MAX_TRACE_LINES]

    def _failures(self, tests: Sequence[str]) -> List[TestResult]:
        """The tests that the changed code fails; none if it is of no use."""
        grading, salvage = self.grading, self.grading.builder.salvage
        trials = [one for one in grading.trials if one.name in tests]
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
        failures = []
        for trial in trials:
            result = _run(trial)
            if not result.passed:
                failures.append(result)
                spare -= 0 if result.held else trial.spec.points
                if spare < 0 or result.status != FAILED:
                    return []
        return failures

    def _relevance(self, mutant: Mutant, result: TestResult) -> float:
        """How well a failure explains a change: mostly by the words that the
        line and its comments share with this test and with few others."""
        lines = self.written[mutant.file].split("\n")
        line = _stems(lines[mutant.line - 1])
        near = _stems(" ".join(lines[max(0, mutant.line - 4):mutant.line + 1]),
                      mutant.function)
        spec, topic = self.specs[result.name], self.topics[result.name]
        title = _stems(spec.name, spec.title)
        shared = sum((1 + 2 * (stem in line)) * (1 + (stem in title))
                     / sum(stem in one for one in self.topics.values()) ** 0.5
                     for stem in sorted(near & topic))
        return (shared + 0.1) / len(topic) ** 0.5 * (
            1.3 if result.kind == PEER else 1) * (0.5 if result.held else 1)

    def _excerpt(self, mutant: Mutant) -> List[Any]:
        """The function's head, and its lines around the change."""
        lines = zip(self.files[mutant.file].split("\n"),
                    self.written[mutant.file].split("\n"))
        code = [[number, *both] for number, both in enumerate(lines, 1)
                if mutant.first <= number <= mutant.last and both[1].strip()]
        at = [one[0] for one in code].index(mutant.line)
        body = next(at for at, one in enumerate(code)
                    if "{" in str(one[1])) + 1
        if len(code) > at + CONTEXT_LINES + 2:
            code[at + CONTEXT_LINES + 1:] = [[0, "...", "..."]]
        if at - CONTEXT_LINES > body + 1:
            code[body:at - CONTEXT_LINES] = [[0, "...", "..."]]
        return code

    def _question(self, mutant: Mutant, failures: Sequence[TestResult]
                  ) -> Question:
        first = failures[0]
        return Question(
            mutant.file, mutant.function, mutant.line, mutant.new,
            self._excerpt(mutant), first.name, {
                "no longer true": [first.title],
                "scenario": [self.specs[first.name].doc],
                "expected": [first.expected], "actual": [first.observed],
                "rule": [first.rule], "hint": [first.hint],
                "last steps": first.story[-8:],
                "last frames": first.frames[-6:],
                "last state": first.state, "last disk calls": first.disk[-6:],
                "also fails": [one.title for one in failures[1:4]]})


def _stems(*texts: str) -> Set[str]:
    return {word[:5]
            for word in re.findall("[a-z]{4,}", " ".join(texts).lower())}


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
        while not ours.poll(0.25):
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
