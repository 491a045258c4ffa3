"""Remembers which tests failed, and with which seed, for --failed.

Each submission directory has one JSON file under the build directory. A seed
stays in it until its test passes with that seed, in the same mode. --failed
runs each test's oldest seed. A directory next to that file has what
engine/recheck.py needs to tell a fix from a lucky pass.
"""

from __future__ import annotations

import hashlib
import json
import pathlib
from dataclasses import replace
from typing import NamedTuple, Sequence

from ..course.discover import Course, test_id
from ..course.official import PlainSeeds
from ..course.results import BOTH, Grade, TestResult, replace_file
from ..course.spec import EXPLORATION, REAL
from ..engine.explore import CRASHES, CRASHES_STRIDE
from ..explain.telling import did_fail


class Failed(NamedTuple):
    """How a test failed."""

    seed: int
    world: str


class FailedSeeds(PlainSeeds):
    """Starts each test at the seed with which it failed. A step's check
    that the explanation adds has not failed before."""

    def __init__(self, seeds: dict[str, int]):
        super().__init__(1)
        self._seeds = seeds

    def first(self, name: str) -> int:
        return self._seeds.get(name, self.seed)

    @property
    def words(self) -> str:
        return "the seeds that failed"


class LastFailures:
    """The recorded failures of one submission."""

    def __init__(self, build: pathlib.Path, submission: pathlib.Path):
        name = hashlib.sha256(bytes(submission.resolve())).hexdigest()[:12]
        self._path = build / "last-failures" / f"{name}.json"
        self.memory = self._path.with_suffix("")
        self.tests = self._load()

    def _load(self) -> dict[str, list[Failed]]:
        """The file maps each test to [seed, world, seed, world, ...]."""
        try:
            return {name: [Failed(int(seed), str(world)) for seed, world
                           in zip(flat[::2], flat[1::2])]
                    for name, flat
                    in json.loads(self._path.read_text()).items()
                    if len(flat) > 1}
        except (OSError, ValueError, TypeError, AttributeError, KeyError,
                OverflowError):
            return {}

    def record(self, grade: Grade, courses: Sequence[Course]) -> None:
        """Adds the failures of a grade and removes the seeds that passed."""
        before, self.tests = self._load(), self._load()
        plans = {test_id(one.lab, test): test.plan
                 for one in courses for test in one.tests}
        for lab in grade.labs:
            for test in lab.counted.tests:
                known = self.tests.pop(test.name, [])
                failed = Failed(test.seed, test.world)
                if test.passed:
                    known = [one for one in known if not _has_passed(
                        one, test, plans.get(test.name) in CRASHES)]
                elif did_fail(test) and failed not in known:
                    is_seeds_fault = test.was_run and \
                        not lab.counted.compile_errors
                    if is_seeds_fault or lab.is_begun and not known:
                        known.append(failed)
                if known:
                    self.tests[test.name] = known
        if self.tests != before:
            try:
                self._path.parent.mkdir(parents=True, exist_ok=True)
                replace_file(self._path, json.dumps({
                    name: [part for one in known for part in one]
                    for name, known in self.tests.items()}))
            except OSError:
                pass  # A full disk must not change the result of the grade.

    def select(self, courses: Sequence[Course]) -> list[Course]:
        """Keeps only the tests that failed."""
        kept = [Course(one.lab, tuple(test for test in one.tests
                                      if test_id(one.lab, test) in self.tests))
                for one in courses]
        return [one for one in kept if one.tests]

    def in_their_worlds(self, courses: Sequence[Course]) -> list[Course]:
        """A test that failed with real processes must run with them again."""
        return [Course(one.lab, tuple(
            replace(test, skips=())
            if self.tests[test_id(one.lab, test)][0].world == REAL else test
            for test in one.tests)) for one in courses]

    def seeds(self, courses: Sequence[Course]) -> FailedSeeds:
        seeds = {}
        for course in courses:
            for test in course.tests:
                name = test_id(course.lab, test)
                seeds[name] = self.tests[name][0].seed
                if test.plan in CRASHES and seeds[name] >= CRASHES_STRIDE:
                    seeds[name] //= CRASHES_STRIDE  # crash point -> scenario
        return FailedSeeds(seeds)


def _has_passed(failed: Failed, test: TestResult, tries_crash_points: bool
                ) -> bool:
    """Whether the runs of a test that passed include one that had failed."""
    if test.world not in (failed.world, BOTH):
        return False
    seed, first, count = failed.seed, test.seed, test.seeds * test.runs
    if tries_crash_points and test.seed < CRASHES_STRIDE:
        count = test.runs  # scenarios, each with all its crash points
        seed = seed // CRASHES_STRIDE or seed
    elif test.kind != EXPLORATION:
        first -= test.seeds - 1  # the result names the last of its seeds
    return first <= seed < first + count
