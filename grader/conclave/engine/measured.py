"""The verdict and the plot of a run that returned a Measurement."""

from __future__ import annotations

from typing import Optional

from ..common.failure import FAILED
from ..course.kit_account import shown as short_path
from ..course.results import TestResult
from ..observed.measurement import Measurement
from .events import Pages


def conclude(result: TestResult, measurement: Measurement,
             pages: Optional[Pages]) -> None:
    """Takes a run without a failure: unsafe code gets no figures."""
    figures = list(measurement.lines)
    if pages is not None:
        try:
            page = pages.write_plot(result, measurement)
        except OSError as error:
            figures.append(f"Cannot write the plot: {error.strerror}.")
        else:
            result.evidence.plot = str(page)
            figures.append(f"Plot: {short_path(page)} (and .svg)")
    result.evidence.figures = figures
    if measurement.missed_target:
        result.amend(status=FAILED, expected=measurement.missed_target,
                     observed=measurement.result)
    else:
        result.amend(observed="\n".join([measurement.result, *figures]))
