"""What the engine tells others while it runs. It asks them nothing."""

from __future__ import annotations

import pathlib
from typing import TYPE_CHECKING, NamedTuple, Protocol, Sequence

from ..common import first_build
from ..course.official import FirstSeeds
from ..course.results import LabResult, TestResult

if TYPE_CHECKING:  # A passing test loads neither.
    from ..language.scene import Scene
    from ..observed.measurement import Measurement


class Start(NamedTuple):
    """The tests that are about to run."""

    submission: pathlib.Path  # relative to the kit, if it is inside
    test_count: int
    seeds: FirstSeeds
    jobs: int
    labs: Sequence[LabResult]  # with a blank result for each test


class Events:
    """The progress of a grade. This class only announces a first build."""

    def live(self, text: str) -> None:
        """What is being done now, such as "building node-rpc"."""

    def first_build_began(self) -> None:
        first_build.announce()

    def tests_began(self, start: Start) -> None:
        pass

    def test_ended(self, result: TestResult) -> None:
        pass

    def progress(self, ended: int, total: int, running: Sequence[str]) -> None:
        pass


class Pages(Protocol):
    """Draws a run. The test's worker calls it, because only that process has
    the run's record."""

    @property
    def directory(self) -> pathlib.Path:
        ...

    def with_timeline(self, scene: Scene, result: TestResult) -> TestResult:
        """Writes a page. The evidence gets its name and its chart."""

    def update_report(self, result: TestResult, lab: LabResult,
                      submission: pathlib.Path | None) -> None:
        """Writes a page again, with the diagnosis. A page of a `submission`
        also has the fields that refer to the student's own files."""

    def write_plot(self, result: TestResult,
                   measurement: Measurement) -> pathlib.Path:
        ...
