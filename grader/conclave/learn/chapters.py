"""The chapters of the second round, from chapters.md.

A chapter starts with `## Title`, one sentence on what is wrong with the store,
and a longer explanation. A `make demo` command with a list of things to type
shows that fault. Each line such as

    Up to: replication/11 kv/5b persistence

then takes the remaining steps of these labs in turn, up to the named step or
to the lab's end. A milestone follows the line, as in an assignment.
"""

from __future__ import annotations

import functools
import pathlib
import re
from typing import List, NamedTuple, Tuple


class Stop(NamedTuple):
    """The point at which a chapter leaves a lab, or has a milestone."""

    lab: str
    label: str  # "" for the lab's last step
    milestone: str  # in Markdown, or ""


class Chapter(NamedTuple):
    number: int
    title: str
    fault: str
    explanation: str
    demo: str  # shows the fault, in the form of a milestone
    stops: Tuple[Stop, ...]


@functools.lru_cache(maxsize=None)
def load() -> Tuple[Chapter, ...]:
    text = pathlib.Path(__file__).with_suffix(".md").read_text(encoding="utf-8")
    chapters = []
    for number, body in enumerate(re.split(r"(?m)^## ", text)[1:], 1):
        opening, *stretches = body.split("\nUp to: ")
        title, fault, explanation, demo = opening.split("\n\n", 3)
        stops = [stop for stretch in stretches for stop in _stops(stretch)]
        chapters.append(
            Chapter(number, title, fault, explanation,
                    f"**What is still wrong.**\n\n{demo}", tuple(stops)))
    return tuple(chapters)


def _stops(stretch: str) -> List[Stop]:
    names, heading, things_to_try = stretch.split("\n\n", 2)
    stops = []
    for name in names.split():
        lab, _, label = name.partition("/")
        stops.append(Stop(lab, label, ""))
    milestone = f"**{heading.removeprefix('### ')}.**\n\n{things_to_try}"
    stops[-1] = stops[-1]._replace(milestone=milestone)
    return stops
