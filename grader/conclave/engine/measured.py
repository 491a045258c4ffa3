"""The verdict and the plot of a run that returned a Measurement."""

from __future__ import annotations


from ..common.failure import FAILED
from ..common.optional import optional
from ..course.kit_account import shown as short_path
from ..course.results import TestResult
from ..observed.measurement import Measurement
from .events import Pages


def concluded(result: TestResult, measurement: Measurement,
              pages: Pages | None) -> TestResult:
    """Takes a run without a failure: unsafe code gets no figures."""
    figures = list(measurement.lines)
    if pages is not None:
        with optional("the plot"):
            try:
                page = pages.write_plot(result, measurement)
            except OSError as error:
                figures.append(f"Cannot write the plot: {error.strerror}.")
            else:
                result = result.with_evidence(plot=str(page))
                figures.append(f"Plot: {short_path(page)} (and .svg)")
    result = result.with_evidence(figures=figures)
    if measurement.missed_target:
        return result.with_verdict(
            status=FAILED, expected=measurement.missed_target,
            observed=measurement.result)
    return result.with_verdict(
        observed="\n".join([measurement.result, *figures]))
