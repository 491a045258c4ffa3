"""The table in grade.txt, from the tests' points to the gradebook."""

from __future__ import annotations

from typing import List, Mapping, NamedTuple

from ..common import cells
from ..marks.marks import Mark


class Gradebooks(NamedTuple):
    """How a lab's grades were last posted."""

    maxima: Mapping[str, float] = {}  # of each platform whose grades we scale
    cells: Mapping[str, str] = {}     # by student


def lines(mark: Mark, gradebooks: Gradebooks) -> List[str]:
    rows = [("Points", "Total", "")]
    total = 0.0
    for text, points in mark.items:
        total = round(total + points, 2) + 0.0  # The addition avoids "-0".
        rows.append((f"{points:+g}" if points else "0", f"{total:g}", text))
    if abs(mark.final - total) > 0.001:
        rows.append((f"{round(mark.final - total, 2):+g}", f"{mark.final:g}",
                     "Rounding"))
    posted = [mark.final]
    for platform, most in gradebooks.maxima.items():
        if mark.max_score not in (0, most) and not mark.is_missing:
            posted.append(round(mark.final * mark.factor_to(most), 2))
            rows.append(("", f"{posted[-1]:g}",
                         f"Scaled for {platform.title()}: {mark.final:g} / "
                         f"{mark.max_score:g} x {most:g}"))
    cell = gradebooks.cells.get(mark.student)
    if cell and cells.number(cell) not in posted:
        rows.append(("", cell, "In the gradebook, as the staff posted it"))
    return [f"{points:>8}{total:>8}  {text}".rstrip()
            for points, total, text in rows]
