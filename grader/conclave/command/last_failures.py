"""Remembers which tests failed, and with which seed, for --failed.

Each submission directory has one JSON file under the build directory. A test
stays in it until it passes, so running one test does not forget the others.
"""

from __future__ import annotations

import hashlib
import json
import pathlib
from dataclasses import replace
from typing import Dict, List, NamedTuple, Sequence

from ..course.discover import Course, test_id
from ..course.official import PlainSeeds
from ..course.results import Grade, replace_file
from ..course.spec import REAL
from ..engine.explore import CRASHES, CRASHES_STRIDE
from ..reports.telling import did_fail


class Failed(NamedTuple):
    """How a test failed."""

    seed: int
    world: str


class FailedSeeds(PlainSeeds):
    """Starts each test at the seed with which it failed."""

    def __init__(self, seeds: Dict[str, int]):
        super().__init__(1)
        self._seeds = seeds

    def first(self, name: str) -> int:
        return self._seeds[name]

    @property
    def words(self) -> str:
        return "the seeds that failed"


class LastFailures:
    """The recorded failures of one submission."""

    def __init__(self, build: pathlib.Path, submission: pathlib.Path):
        name = hashlib.sha256(bytes(submission.resolve())).hexdigest()[:12]
        self._path = build / "last-failures" / f"{name}.json"
        self.tests = self._load()

    def _load(self) -> Dict[str, Failed]:
        try:
            return {name: Failed(int(seed), str(world)) for name, (seed, world)
                    in json.loads(self._path.read_text()).items()}
        except (OSError, ValueError, TypeError, AttributeError, OverflowError):
            return {}

    def record(self, grade: Grade) -> None:
        """Adds the failures of a grade and removes the tests that passed."""
        before, self.tests = self._load(), self._load()
        for lab in grade.labs:
            for test in lab.counted.tests:
                if test.passed:
                    self.tests.pop(test.name, None)
                elif did_fail(test) and test.was_run:
                    self.tests[test.name] = Failed(test.seed, test.world)
                elif did_fail(test) and lab.is_begun:
                    self.tests.setdefault(test.name,
                                          Failed(test.seed, test.world))
        if self.tests != before:
            try:
                self._path.parent.mkdir(parents=True, exist_ok=True)
                replace_file(self._path, json.dumps(self.tests))
            except OSError:
                pass  # A full disk must not change the result of the grade.

    def select(self, courses: Sequence[Course]) -> List[Course]:
        """Keeps only the tests that failed."""
        kept = [Course(one.lab, tuple(test for test in one.tests
                                      if test_id(one.lab, test) in self.tests))
                for one in courses]
        return [one for one in kept if one.tests]

    def in_their_worlds(self, courses: Sequence[Course]) -> List[Course]:
        """A test that failed with real processes must run with them again."""
        return [Course(one.lab, tuple(
            replace(test, skips=())
            if self.tests[test_id(one.lab, test)].world == REAL else test
            for test in one.tests)) for one in courses]

    def seeds(self, courses: Sequence[Course]) -> FailedSeeds:
        seeds = {}
        for course in courses:
            for test in course.tests:
                name = test_id(course.lab, test)
                seeds[name] = self.tests[name].seed
                if test.plan in CRASHES and seeds[name] >= CRASHES_STRIDE:
                    seeds[name] //= CRASHES_STRIDE  # crash point -> scenario
        return FailedSeeds(seeds)
