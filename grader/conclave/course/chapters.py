"""The chapters of the second round, from chapters.md.

A chapter starts with `## Title`, one sentence on what is wrong with the store,
and a longer explanation. A `make demo` command with a list of things to type
shows that fault. Each line such as

    Up to: replication persistence kv/5b

then takes the remaining steps of these labs in turn, up to the named step or
to the lab's end. A milestone follows the line, as in an assignment.
If a title ends with "(optional)", the store does not need that chapter.
"""

from __future__ import annotations

import functools
import pathlib
import re
from typing import NamedTuple, Sequence

from .tasks import Task

_OPTIONAL = " (optional)"


class Chapter(NamedTuple):
    number: int
    title: str
    fault: str
    explanation: str
    demo: str  # shows the fault, in the form of a milestone
    is_optional: bool


class Stop(NamedTuple):
    """The point at which a chapter leaves a lab, or has a milestone."""

    chapter: Chapter
    lab: str
    label: str  # "" for the lab's last step
    milestone: str = ""  # in Markdown


@functools.lru_cache(maxsize=None)
def stops() -> tuple[Stop, ...]:
    """In the order of the second round."""
    text = pathlib.Path(__file__).with_suffix(".md").read_text("utf-8")
    found: list[Stop] = []
    for number, body in enumerate(re.split(r"(?m)^## ", text)[1:], 1):
        opening, *stretches = body.split("\nUp to: ")
        title, fault, explanation, demo = opening.split("\n\n", 3)
        chapter = Chapter(number, title.removesuffix(_OPTIONAL), fault,
                          explanation, f"**What is still wrong.**\n\n{demo}",
                          title.endswith(_OPTIONAL))
        for stretch in stretches:
            names, heading, things_to_try = stretch.split("\n\n", 2)
            for name in names.split():
                lab, _, label = name.partition("/")
                found.append(Stop(chapter, lab, label))
            found[-1] = found[-1]._replace(milestone=(
                f"**{heading.removeprefix('### ')}.**\n\n{things_to_try}"))
    return tuple(found)


def ranks(of_lab: Sequence[Task]) -> dict[str, int]:
    """For each label of a lab, the index of the stop that takes the task. That
    is -1 in the first round, and len(stops()) if no chapter has the task."""
    found = {task.label: len(stops()) if task.is_deferred else -1
             for task in of_lab}
    left = [task for task in of_lab if task.is_deferred]
    for rank, stop in enumerate(stops()):
        while left and left[0].lab == stop.lab:
            label = left.pop(0).label
            found[label] = rank
            if label == stop.label:
                break
    return found
