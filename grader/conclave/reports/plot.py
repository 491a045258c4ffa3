"""Draws a measurement as cumulative distributions: a page, and an SVG."""

from __future__ import annotations

import json
import math
import pathlib
from html import escape
from typing import Iterator, Sequence

from ..course.results import OWN, TestResult, replace_file
from ..observed.measurement import PERCENTS, Measurement
from . import index_page

_WIDTH = 760
_LEFT, _RIGHT, _TOP, _BOTTOM = 70, 730, 70, 370  # of the area with the curves
_LEGEND_TOP, _LEGEND_ROW, _LEGEND_COLUMN = 440, 22, 340
_MAX_TICKS = 8
_INK, _GRID = "#1c2126", "#dde1e6"
_OWN_STYLE = 'stroke="#2563c9" stroke-width="2.5"'
# It is wider, so that it stays visible below an equal curve.
_REFERENCE_STYLE = 'stroke="#e5a50a" stroke-width="6" stroke-opacity="0.6"'
# For the first and the second setting of a plot.
_DASHES = "none", "9 4"
_FILLS = _INK, "white"

Point = tuple[float, float]


def write(directory: pathlib.Path, result: TestResult,
          measurement: Measurement) -> pathlib.Path:
    """Writes NAME.html, NAME.svg, and the data as NAME.json. Returns the
    page's path. Raises OSError."""
    stack = "" if result.stack == OWN else f"-{result.stack}"
    page = directory / f"{result.name.replace('/', '-')}{stack}-plot.html"
    picture = svg(result.title, measurement)
    svg_path = page.with_suffix(".svg")
    figures = escape("\n".join(measurement.lines))
    replace_file(svg_path, picture)
    replace_file(page.with_suffix(".json"), json.dumps(measurement.series))
    replace_file(page, index_page.document(
        result.name, f"Result: {measurement.result}.",
        f"{picture}<pre>{figures}</pre><p>For a report, use "
        f'<a href="{escape(svg_path.name)}">this plot as SVG</a>.</p>\n'))
    return page


def svg(title: str, measurement: Measurement) -> str:
    ticks = _ticks(measurement)

    def at(ms: float, percent: float) -> Point:
        return (_LEFT + (_RIGHT - _LEFT) * ms / ticks[-1],
                _BOTTOM - (_BOTTOM - _TOP) * percent / 100)

    parts = [_text((_WIDTH / 2, 24), title, more='font-weight="bold"'),
             *_axes(measurement, ticks)]
    for number, (label, ms) in enumerate(measurement.marks.items()):
        x, top = at(ms, 0)[0], _TOP - 32 + 16 * number
        parts += [_line([(x, _BOTTOM), (x, top)],
                        f'stroke="{_INK}" stroke-dasharray="2 3"'),
                  _text((x + 4, top + 10), label, "start")]
    height = 0
    for column, curve in enumerate(measurement.curves):
        x, y = _LEFT + _LEGEND_COLUMN * column, _LEGEND_TOP
        setting = f", {curve.setting}" if curve.setting else ""
        for label, times, style in (
                (measurement.reference_label, curve.reference,
                 _REFERENCE_STYLE),
                (measurement.own_label, curve.own, _OWN_STYLE)):
            if not times:
                continue
            style += f' stroke-dasharray="{_DASHES[column]}"'
            parts += [_line(list(map(at, times, PERCENTS)), style),
                      _line([(x, y), (x + 22, y)], style),
                      _text((x + 28, y + 4), label + setting, "start")]
            y += _LEGEND_ROW
        if curve.published:
            parts += [_dot(at(*point), _FILLS[column])
                      for point in curve.published]
            parts += [_dot((x + 11, y), _FILLS[column]), _text(
                (x + 28, y + 4), measurement.published_label + setting,
                "start")]
            y += _LEGEND_ROW
        height = max(height, y)
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{_WIDTH}" '
        f'viewBox="0 0 {_WIDTH} {height}" role="img" font-family="sans-serif" '
        f'font-size="13" fill="{_INK}" style="max-width: 100%">',
        f"<title>{escape(title)}</title>",
        f'<rect width="{_WIDTH}" height="{height}" fill="white"/>',
        *parts, "</svg>\n"])


def _ticks(measurement: Measurement) -> list[float]:
    """Round numbers from 0 to beyond the largest time."""
    # A mark needs room for its label.
    times = [1.3 * ms for ms in measurement.marks.values()]
    for curve in measurement.curves:
        times += [*curve.own, *curve.reference,
                  *(ms for ms, _ in curve.published)]
    least_step = max(times) / _MAX_TICKS
    power = 10.0 ** math.floor(math.log10(least_step))
    step = next(factor * power for factor in (1, 2, 5, 10)
                if factor * power >= least_step)
    return [step * count for count in range(math.ceil(max(times) / step) + 1)]


def _axes(measurement: Measurement, ticks: Sequence[float]) -> Iterator[str]:
    for tick in ticks:
        x = _LEFT + (_RIGHT - _LEFT) * tick / ticks[-1]
        yield _line([(x, _TOP), (x, _BOTTOM)], f'stroke="{_GRID}"')
        yield _text((x, _BOTTOM + 18), f"{tick:,g}")
    for percent in range(0, 101, 25):
        y = _BOTTOM - (_BOTTOM - _TOP) * percent / 100
        yield _line([(_LEFT, y), (_RIGHT, y)], f'stroke="{_GRID}"')
        yield _text((_LEFT - 8, y + 4), str(percent), "end")
    yield _text(((_LEFT + _RIGHT) / 2, _BOTTOM + 40), measurement.x_label)
    yield _text((-(_TOP + _BOTTOM) / 2, 24), measurement.y_label,
                more='transform="rotate(-90)"')


def _text(point: Point, text: str, anchor: str = "middle",
          more: str = "") -> str:
    return (f'<text x="{point[0]:.0f}" y="{point[1]:.0f}" '
            f'text-anchor="{anchor}" {more}>{escape(text)}</text>')


def _line(points: Sequence[Point], style: str) -> str:
    listed = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
    return f'<polyline points="{listed}" fill="none" {style}/>'


def _dot(point: Point, fill: str) -> str:
    return (f'<circle cx="{point[0]:.1f}" cy="{point[1]:.1f}" r="4" '
            f'fill="{fill}" stroke="{_INK}" stroke-width="1.5"/>')
