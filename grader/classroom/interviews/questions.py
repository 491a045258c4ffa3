"""Turns a change, and the tests that it fails, into a question with a key."""

from __future__ import annotations

import functools
import re
from dataclasses import dataclass
from typing import Any, Dict, List, Mapping, Optional, Sequence, Set

from conclave.course.results import TestResult
from conclave.course.spec import PEER, Test

from ..grading.grading import ROOT
from . import mutants
from .mutants import Mutant

CONTEXT_LINES = 12  # of code before the change, and after it
MAX_PER_FUNCTION = 2
# Failures that show only that something is stuck.
_STUCK = re.compile(r"no progress|did not (reply|connect)|sent nothing")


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


class Author:
    """Writes the questions about one lab of one student."""

    def __init__(self, written: Mapping[str, str], specs: Mapping[str, Test]):
        self.written, self.specs = written, specs
        self.topics = {name: _stems(spec.name, spec.title, spec.doc, spec.rule)
                       for name, spec in specs.items()}
        self._purposes = functools.lru_cache(maxsize=1)(self._find_purposes)
        self.sources = [*written.values(), *(
            path.read_text() for pattern in ("labs/*/*.h", "handout/r*/*.h")
            for path in sorted(ROOT.glob(pattern)))]

    def repeats(self, mutant: Mutant, asked: Sequence[Question]) -> bool:
        """Whether there is a question about this line, or one like it."""
        near = [one.line for one in asked
                if (one.file, one.function) == (mutant.file, mutant.function)]
        return len(near) >= MAX_PER_FUNCTION or any(
            abs(line - mutant.line) < 2 for line in near) or any(
            self._line(one.file, one.line) == self._line(mutant.file,
                                                         mutant.line)
            for one in asked)

    def relevance(self, mutant: Mutant, test: str, *more: str) -> float:
        """How much a test is about a line: by the words that the line and its
        comments share with this test, and with few others."""
        lines = self.written[mutant.file].split("\n")
        line = _stems(lines[mutant.line - 1])
        near = _stems(*lines[max(0, mutant.line - 4):mutant.line + 1],
                      mutant.function, *self._purposes(mutant))
        spec, topic = self.specs[test], self.topics[test] | _stems(*more)
        title = _stems(spec.name, spec.title, *more)
        shared = sum(
            (1 + 3 * (stem in line)) * (1 + (stem in title))
            / (1 + sum(stem in one for one in self.topics.values())) ** 0.5
            for stem in sorted(near & topic))
        return (shared + 0.1) / (1 + len(topic)) ** 0.5 * (
            1.3 if spec.kind == PEER else 1)

    def question(self, mutant: Mutant, failures: Sequence[TestResult],
                 asked: Sequence[Question]) -> Optional[Question]:
        """None if no failure explains the change, except for those that
        answer other questions."""
        scores = {one.name: self.relevance(mutant, one.name, one.expected)
                  * (0.4 if _STUCK.search(one.observed) else 1)
                  for one in failures}
        failures = sorted(failures, key=lambda one: -scores[one.name])
        least = 0.7 * max(scores.values(), default=0)
        first = next((one for one in failures if scores[one.name] >= least
                      and one.name not in [each.test for each in asked]), None)
        if first is None:
            return None
        others = {one.expected: one for one in reversed(failures)
                  if one.expected != first.expected}
        return Question(
            mutant.file, mutant.function, mutant.line, mutant.new,
            self._excerpt(mutant), first.name, {
                "expected": [first.expected], "actual": [first.observed],
                "rule": [first.rule], "hint": [first.hint],
                "comments": self._purposes(mutant),
                "test": [f"{first.title} ({first.name})",
                         self.specs[first.name].doc],
                "last steps": first.story[-8:],
                "last frames": first.frames[-6:],
                "also fails": [
                    f"{one.title}. Expected: {one.expected}. Actual: "
                    f"{one.observed}" for one in failures
                    if one in others.values()][:2]})

    def _line(self, file: str, number: int) -> str:
        return mutants.squeezed(self.written[file].split("\n")[number - 1])

    def _find_purposes(self, mutant: Mutant) -> List[str]:
        """The comments on the function, and on those that the line calls."""
        line = self.written[mutant.file].split("\n")[mutant.line - 1]
        found = []
        for name in dict.fromkeys([mutant.function, *re.findall(
                r"\b(\w+)\(", line[:200])[:3]]):
            head = re.compile(rf"\*/\n\w[^\n(]*\b{re.escape(name)}\(")
            for text in (self.written[mutant.file], *self.sources):
                end = head.search(text)
                if end:
                    words = text[:end.start()].rpartition("/*")[2].split()
                    found.append(f"{name}: " + " ".join(
                        word for word in words if word != "*"))
                    break
        return found

    def _excerpt(self, mutant: Mutant) -> List[Any]:
        """The function's head, and its lines around the change."""
        text = self.written[mutant.file]
        lines = zip(mutants.without_comments(text).split("\n"),
                    text.split("\n"))
        code: List[Any] = [
            [number, *both] for number, both in enumerate(lines, 1)
            if mutant.first <= number <= mutant.last and both[1].strip()]
        at = [one[0] for one in code].index(mutant.line)
        body = next(at for at, one in enumerate(code) if "{" in one[1]) + 1
        if len(code) > at + CONTEXT_LINES + 2:
            code[at + CONTEXT_LINES + 1:] = [[0, "...", "..."]]
        if at - CONTEXT_LINES > body + 1:
            code[body:at - CONTEXT_LINES] = [[0, "...", "..."]]
        return code


def _stems(*texts: str) -> Set[str]:
    words = re.findall("[a-z]{4,}", " ".join(texts).lower())
    return {word[:5] for word in words}
