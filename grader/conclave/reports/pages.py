"""The directory that gets a grade's pages; see Pages in engine/events.py.

A test that passes draws nothing, so each method loads what it needs.
"""

from __future__ import annotations

import pathlib
from dataclasses import dataclass
from typing import TYPE_CHECKING

from basics.atomic import replace_file

from ..course.results import LabResult, TestResult

if TYPE_CHECKING:
    from ..language.scene import Scene
    from ..observed.measurement import Measurement


@dataclass(frozen=True)
class PageDirectory:
    directory: pathlib.Path

    def with_timeline(self, scene: Scene, result: TestResult) -> TestResult:
        from . import timeline
        return timeline.write_page(self.directory, scene, result)

    def update_report(self, result: TestResult, lab: LabResult,
                      submission: pathlib.Path | None) -> None:
        from . import timeline
        data = timeline.with_report(result, lab, submission)
        replace_file(self.directory / result.evidence.page,
                     timeline.render(data))

    def write_plot(self, result: TestResult,
                   measurement: Measurement) -> pathlib.Path:
        from . import plot
        return plot.write(self.directory, result, measurement)
