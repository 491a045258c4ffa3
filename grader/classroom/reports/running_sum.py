"""grade.txt, whose table leads from the tests' points to the gradebook."""

from __future__ import annotations

from dataclasses import replace
from typing import Mapping, NamedTuple

from adapters import shown

from ..common import cells
from ..marks.marks import Mark
from ..marks.scaling import Request
from ..results.store import Graded
from ..roster.identity import label


class Gradebooks(NamedTuple):
    """How a lab's grades were last posted."""

    maxima: Mapping[str, float] = {}  # of each platform whose grades we scale
    cells: Mapping[str, str] = {}     # by student
    request: Request = Request()


def lines(mark: Mark, gradebooks: Gradebooks) -> list[str]:
    rows = [("Points", "Total", "")]
    total = 0.0
    for text, points in mark.items:
        total = round(total + points, 2) + 0.0  # The addition avoids "-0".
        rows.append((f"{points:+g}" if points else "0", f"{total:g}", text))
    if abs(mark.final - total) > 0.001:
        rows.append((f"{round(mark.final - total, 2):+g}", f"{mark.final:g}",
                     "Rounding"))
    posted, request = [mark.final], replace(gradebooks.request, scale=True)
    for platform, most in gradebooks.maxima.items():
        if mark.max_score not in (0, most) and not mark.is_missing:
            posted.append(request.value(mark, most))
            rows.append(("", f"{posted[-1]:g}",
                         f"Scaled for {platform.title()}: {mark.final:g} / "
                         f"{mark.max_score:g} x {most:g}"))
    cell = gradebooks.cells.get(mark.student)
    if cell and cells.number(cell) not in posted:
        rows.append(("", cell, "In the gradebook, as the staff posted it"))
    return [f"{points:>8}{total:>8}  {text}".rstrip()
            for points, total, text in rows]


def grade_text(one: Graded, mark: Mark, gradebooks: Gradebooks = Gradebooks()
               ) -> str:
    """grade.txt: what a student is sent."""
    if mark.pending or mark.excused:
        return f"{label(one)}: {mark.total}\n" + \
            f"\nThis lab does not count: {mark.excused}\n" * bool(mark.excused)
    view = shown.names_only({"labs": one.labs})
    parts = [f"{label(one)}: {mark.total}", ""]
    parts += map(view.without_secrets, lines(mark, gradebooks))
    summed = {text for text, _ in mark.items}
    remarks = [f"  {view.without_secrets(step)}" for step in mark.steps
               if step not in summed]
    if remarks:
        parts += ["", "Included above:", *remarks]
    if one.standing.has_upload:
        reason = one.standing.team_reason
        parts += ["", "Your team's grade is for the upload of "
                  + one.standing.with_name
                  + (f", because {reason}." if reason else ".")]
    elif one.standing.shared_by:
        parts += ["", f"Submitted together with {one.standing.with_name}."]
    if mark.why:
        heading = "Why it is 0" if mark.final <= 0 else "Look at this first"
        parts += ["", f"{heading}: {view.without_secrets(mark.why)}"]
    for texts, heading in (
            (one.grading.notes, "Notes on your files:"),
            (one.grading.findings, "Unexpected files or actions:")):
        found = [sentence for sentence in view.public(texts)
                 if sentence != mark.why and f"  {sentence}" not in parts]
        if found:
            parts += ["", heading, *(f"  {sentence}" for sentence in found)]
    if mark.undecided:
        parts += ["", "Provisional: the grader itself failed in some tests. "
                  "They give no points until", "your instructor has reviewed "
                  "them."]
    if not one.grading.sha256:
        return "\n".join(parts) + "\n"
    used = one.grading
    parts += ["", f"Content {used.sha256[:16]}, kit {used.kit}, grader "
                  f"{used.grader}, sandbox {used.sandbox}, {used.options}"]
    return "\n".join(parts) + "\n"
