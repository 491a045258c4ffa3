"""What a check returns if it measures time instead of only passing or failing.

engine/measured.py turns it into a verdict, and reports/plot.py draws it.
"""

from __future__ import annotations

import json
import pathlib
from dataclasses import dataclass, field
from typing import Mapping, Sequence

RECORDED = "reference_times.json"  # in a lab's tests/
PERCENTS = (*range(0, 100, 2), 99)

Series = Mapping[str, Sequence[float]]


@dataclass(frozen=True)
class Curve:
    """Times in ms at each of PERCENTS, in one setting."""

    setting: str
    own: Sequence[float]
    reference: Sequence[float]
    published: Sequence[tuple[float, float]] = ()  # (ms, percent)


@dataclass(frozen=True)
class Measurement:
    """The figures of one run."""

    result: str            # one sentence, without its period
    lines: Sequence[str]   # ready to print
    x_label: str
    y_label: str
    curves: Sequence[Curve]
    series: Series         # what RECORDED keeps of the reference's run
    marks: Mapping[str, float] = field(default_factory=dict)  # on the x axis
    missed_target: str = ""  # what was expected, if the result falls short
    own_label: str = "Your code"
    reference_label: str = "Reference solution"
    published_label: str = "Published"


def percentiles(times_ms: Sequence[float]) -> list[float]:
    """Returns the time at each of PERCENTS, or nothing without times."""
    ordered = sorted(times_ms)
    if not ordered:
        return []
    return [round(ordered[len(ordered) * percent // 100], 2)
            for percent in PERCENTS]


def recorded(module_file: str, check: str) -> Series:
    """Returns the reference solution's series for a check in that module."""
    path = pathlib.Path(module_file).with_name(RECORDED)
    checks: dict[str, Series] = json.loads(path.read_text(encoding="utf-8"))
    return checks[check]
