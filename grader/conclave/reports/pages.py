"""The directory that gets a grade's pages; see Pages in engine/events.py.

A test that passes draws nothing, so each method loads what it needs.
"""

from __future__ import annotations

import pathlib
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ..course.results import TestResult

if TYPE_CHECKING:
    from ..language.scene import Scene
    from ..observed.measurement import Measurement


@dataclass(frozen=True)
class PageDirectory:
    directory: pathlib.Path

    def write_timeline(self, scene: Scene, result: TestResult) -> str:
        from . import timeline
        return timeline.write_page(self.directory, scene, result)

    def update_report(self, result: TestResult) -> None:
        from . import timeline
        timeline.update_report(self.directory, result)

    def write_plot(self, result: TestResult,
                   measurement: Measurement) -> pathlib.Path:
        from . import plot
        return plot.write(self.directory, result, measurement)
