"""Turns a change into a question with a key. The proof that the change does
harm is a witness from solution/quiz/, or a test that it fails. A key states
only what that witness or test is about, and what its run showed."""

from __future__ import annotations

import pathlib
import random
import re
from dataclasses import dataclass
from typing import Any, Mapping, Sequence

from conclave.course.citations import with_names
from conclave.common.failure import FAILED
from conclave.course.results import TestResult
from conclave.puzzles import catalog, mutants
from conclave.puzzles.catalog import Puzzle
from conclave.puzzles.mutants import Mutant

from ..grading.grading import ROOT
from .sheets import ANSWER, EVENTS

CONTEXT_LINES = 12  # of code before the change, and after it
MAX_PER_FUNCTION = 2
KEYS_FILE = pathlib.Path(__file__).with_name("keys.txt")
_TOPIC = re.compile(
    r"term|commit|vote|sync|durable|match|leader|version|expir|session|"
    r"sequence|time_ms|applied|crc|checksum|truncat|compact", re.I)
# The operators that keys.txt describes, and how often each is drawn.
_WEIGHTS = {"bound": 20, "sync": 12, "call": 12, "guard": 6, "operand": 2,
            "update": 1}
_TOPIC_WEIGHT = 10


@dataclass(frozen=True)
class Key:
    """One paragraph of keys.txt."""

    rule: str
    tests: tuple[str, ...]
    cue: str   # the operator and the removed code must match it
    near: str  # the function must match it


def read_keys() -> list[Key]:
    keys = []
    for paragraph in KEYS_FILE.read_text().split("\n\n")[1:]:
        head, cue = paragraph.splitlines()
        rule, _, tests = head.partition(":")
        cue, _, near = cue.partition(" @ ")
        keys.append(Key(rule, tuple(tests.split()), cue, near))
    return keys


def witnesses() -> list[Puzzle]:
    return catalog.load(ROOT / "solution" / "quiz")


def candidates(files: Mapping[str, str], given: str, rng: random.Random
               ) -> list[Mutant]:
    """The changes to lines that are not in `given`, the squeezed starter code,
    in a random order that favors lines about the protocol."""
    keys = {one: rng.expovariate(_WEIGHTS[one.operator] * (
                _TOPIC_WEIGHT if _TOPIC.search(one.old) else 1))
            for name, text in sorted(files.items())
            for one in mutants.of_file(name, text)
            if one.operator in _WEIGHTS
            and mutants.squeezed(one.old) not in given}
    return sorted(keys, key=keys.__getitem__)


def explains(result: TestResult) -> bool:
    """Whether a failure is more than a crash, a hang or a failed start."""
    return result.status == FAILED and not result.verdict.at_start and \
        not result.verdict.waited


@dataclass
class Question:
    """A change, and how the changed code fails."""

    file: str
    function: str
    line: int
    new: str
    code: list[Any]  # [number, code, line with comments]; number 0 is a gap
    test: str
    answer: dict[str, list[str]]  # heading -> lines
    rule: str = ""
    end: int = 0    # the last changed line, if the change spans several
    task: str = ""  # of a witness: where to start, and which harm to cause

    def replaces(self, number: int) -> bool:
        """Whether the change covers this line of the file."""
        return self.line <= number <= max(self.line, self.end)


class Author:
    """Writes the questions about one lab of one student."""

    def __init__(self, written: Mapping[str, str]):
        self.written, self._keys = written, read_keys()
        self._code = {name: mutants.without_comments(text).split("\n")
                      for name, text in written.items()}

    def repeats(self, mutant: Mutant, asked: Sequence[Question]) -> bool:
        """Whether there is a question about this line, or one like it."""
        near = [one.line for one in asked
                if (one.file, one.function) == (mutant.file, mutant.function)]
        return len(near) >= MAX_PER_FUNCTION or any(
            self._are_adjacent(mutant.file, line, mutant.line)
            for line in near) or any(
            self._line(one.file, one.line) == self._line(mutant.file,
                                                         mutant.line)
            for one in asked)

    def keys_for(self, mutant: Mutant) -> list[tuple[Key, str]]:
        """The keys that can be about this change, each with a test."""
        lines = self._code[mutant.file][mutant.first - 1:mutant.last]
        change = f"{mutant.operator} {mutant.removed}"
        return [(key, test) for key in self._keys
                if re.search(key.cue, change[:400])
                and re.search(key.near, " ".join(lines)) for test in key.tests]

    def question(self, mutant: Mutant, key: Key, failure: TestResult
                 ) -> Question:
        """The unchanged code passes the test that gave `failure`."""
        return Question(
            mutant.file, mutant.function, mutant.line, mutant.new,
            self._excerpt(mutant), failure.name, {
                "purpose (1 point)": [failure.title],
                "rule": [with_names(failure.rule)],
                "expected": [failure.expected],
                ANSWER: [f"With the change: {failure.observed}"],
                "test": [f"{failure.name}, which the unchanged code passes"]},
            key.rule, mutant.end)

    def witnessed(self, mutant: Mutant, witness: Puzzle, events: list[str]
                  ) -> Question:
        """`events` is what the witness did on the changed code."""
        return Question(
            mutant.file, mutant.function, mutant.line, mutant.new,
            self._excerpt(mutant), "", {
                "purpose (1 point)": [witness.harm],
                EVENTS: witness.hints,
                "example": [f"{number}. {one}"
                            for number, one in enumerate(events, 1)]},
            witness.failures[0], mutant.end,
            f"{witness.opening} List the events that lead from there to this: "
            f"{witness.goal[0].lower()}{witness.goal[1:]}")

    def _line(self, file: str, number: int) -> str:
        return mutants.squeezed(self._code[file][number - 1])

    def _are_adjacent(self, file: str, *numbers: int) -> bool:
        """Whether only comments and blank lines are between two lines."""
        return not any(self._code[file][min(numbers):max(numbers) - 1])

    def _excerpt(self, mutant: Mutant) -> list[Any]:
        """The function's head, and its lines around the change."""
        text = self.written[mutant.file]
        lines = zip(mutants.without_comments(text).split("\n"),
                    text.split("\n"))
        code: list[Any] = [
            [number, *both] for number, both in enumerate(lines, 1)
            if mutant.first <= number <= mutant.last and both[1].strip()]
        at = [one[0] for one in code].index(mutant.line)
        body = next(at for at, one in enumerate(code) if "{" in one[1]) + 1
        if len(code) > at + CONTEXT_LINES + 2:
            code[at + CONTEXT_LINES + 1:] = [[0, "...", "..."]]
        if at - CONTEXT_LINES > body + 1:
            code[body:at - CONTEXT_LINES] = [[0, "...", "..."]]
        return code
