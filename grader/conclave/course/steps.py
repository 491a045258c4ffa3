"""A step of the itinerary, and its place in the rounds and chapters."""

from __future__ import annotations

import functools
from dataclasses import dataclass, replace
from typing import Mapping, Sequence

from basics.lab_names import name_of

from . import chapters, tasks
from .places import Function

FIRST_ROUND, SECOND_ROUND, NO_ROUND = 1, 2, 3  # in the order of the route
_STORE = "kv"  # the lab that ends the first round


@dataclass(frozen=True, eq=False)
class Step:
    """A task, with what the rest of the course says about it."""

    task: tasks.Task
    folder: str              # of its lab: "2-election"
    stack: tuple[str, ...]   # that lab's directory and those below it
    new_code: tuple[Function, ...]  # the functions that no earlier task has
    round: int = NO_ROUND
    milestone: str = ""      # in Markdown
    chapter: chapters.Chapter | None = None
    deadline: str = ""       # the title of the section that assigns it
    section: str = ""        # the same, if the course divides its lab
    is_assigned: bool = True  # False: the course ends before it, or drops it
    is_supplied: bool = False  # students have its solution instead
    position: int = 0        # in its lab, from 1; 0 if optional or dropped

    @functools.cached_property
    def id(self) -> str:
        return self.task.id

    @property
    def name(self) -> str:
        return self.task.name

    @functools.cached_property
    def lab(self) -> str:
        return name_of(self.folder)

    @property
    def is_on_route(self) -> bool:
        """Whether `make learn` leads to the step."""
        return self.position > 0 and not self.is_supplied

    @property
    def is_extra(self) -> bool:
        """Whether a route with rounds completes the store without the step."""
        return self.chapter.is_optional if self.chapter else \
            self.round == NO_ROUND

    @property
    def subject(self) -> str:
        return self.task.subject


def in_rounds(route: Sequence[Step], ranks: Mapping[str, int]) -> list[Step]:
    """The first round ends with the last step that the first store needs. A
    chapter's opening and its milestones describe that store, so they are
    shown only where they are true. `ranks` is chapters.ranks() by id."""
    end = max((at + 1 for at, step in enumerate(route)
               if ranks.get(step.id, 0) < 0), default=0)
    first = [replace(step, round=FIRST_ROUND) for step in route[:end]]
    second = {step.id: replace(step, round=SECOND_ROUND)
              for step in route[end:]}
    stops = chapters.stops() if any(step.lab == _STORE for step in first) \
        else ()
    on_route = {step.id for step in route}
    for rank, stop in enumerate(stops):
        in_chapter = {
            name for name, at in ranks.items()
            if 0 <= at < len(stops) and stops[at].chapter is stop.chapter}
        so_far = {name for name in in_chapter if ranks[name] <= rank}
        taken = [name for name in second if name in so_far]
        if in_chapter <= second.keys():
            for name in taken:
                second[name] = replace(second[name], chapter=stop.chapter)
        if taken and stop.milestone and so_far <= on_route:
            second[taken[-1]] = replace(second[taken[-1]],
                                        milestone=stop.milestone)
    return [*first, *second.values()]
