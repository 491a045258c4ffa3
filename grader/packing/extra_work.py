"""Tells students about points that an assignment's required steps do not earn.

A course may assign optional steps.
"""

from __future__ import annotations

import re

from conclave.course import markdown, tasks
from conclave.course.discover import Course
from conclave.course.itinerary import Itinerary
from conclave.common.plural import plural


_SECTION = re.compile(r"^(?=## )", re.M)
_NO_POINTS = re.compile(r"(?:You can skip th(?:is step|ese steps)\.\s+)?"
                        r"(They\s+give|It\s+gives)\s+no\s+points")


def announce(text: str, itinerary: Itinerary, original: Course) -> str:
    """Edits a lab's assignment. `original` has today's tests."""
    graded = itinerary.graded[original.lab.name]
    by_id = itinerary.optional_points(graded.lab.name)
    points = {task.word: by_id[task.id] for task in tasks.of_lab(
        itinerary.directory(graded.lab.name)) if task.id in by_id}
    sections = [_with_points(section, points)
                for section in _SECTION.split(markdown.masked(text))]
    items = [f"the optional step {graded.lab.name}/{label} "
             f"({plural(number, 'point')})"
             for label, number in points.items()]
    if items:
        sections[0] += ("**In addition to the required steps, this course "
                        "grades:**\n\n")
        sections[0] += "".join(f"- {item}\n" for item in items) + "\n"
    return markdown.unmasked("".join(sections))


def _with_points(section: str, points: dict[str, int]) -> str:
    def heading(found: re.Match[str]) -> str:
        if found["label"] not in points:
            return found[0]
        text = (f"{found[0]}\n\n**In this course, this step gives "
                f"{plural(points[found['label']], 'point')}.**")
        if "### Optional step:" in section[:found.start()]:
            text += "\nIt may build on the optional steps before it."
        return text

    labels = {found["label"] for found in tasks.HEADING.finditer(section)}
    if labels.isdisjoint(points):
        return section
    note = "" if labels <= points.keys() else " only where they say so"
    return _NO_POINTS.sub(rf"\1 points in this course{note}",
                          tasks.HEADING.sub(heading, section))
