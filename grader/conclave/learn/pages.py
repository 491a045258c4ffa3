"""The pages of `make learn`. The screen shows exactly one at a time."""

from __future__ import annotations

from typing import NamedTuple

from . import changes_page, choices, screen
from .model_page import ModelPage
from .route import Step
from .screen import REVERSE, Line
from .session import Session


class TaskPage:
    """The step and its report, which the window arranges to fit."""


class ListPage(NamedTuple):
    """All steps, or else what the student can choose to learn next."""

    session: Session
    selected: int
    offered: list[choices.Choice]

    @property
    def steps(self) -> list[Step]:
        return [choice.first for choice in self.offered] or \
            self.session.progress.steps

    def moved(self, rows: int) -> ListPage:
        selected = max(0, min(self.selected + rows, len(self.steps) - 1))
        return self._replace(selected=selected)

    def lines(self, width: int) -> list[Line]:
        progress, chosen = self.session.progress, self.steps[self.selected]
        if self.offered:
            return choices.lines(progress, self.offered, width, self.selected)
        return [Line(text[:width], REVERSE if step is chosen else style)
                for step, (text, style) in screen.task_list(progress, chosen)]

    def footer(self) -> list[Line]:
        return [Line("arrows:choose  Enter:open  l:back  q:quit")]


class ChangesPage(NamedTuple):
    session: Session
    checkpoint: int  # negative for the lab's starting files

    def lines(self, width: int) -> list[Line]:
        return changes_page.lines(self.session, self.checkpoint, width)

    def footer(self) -> list[Line]:
        if self.checkpoint < 0:
            return [Line("v:back  q:quit")]
        more = ("p:another checkpoint  "
                if changes_page.count(self.session) > 1 else "")
        return [Line(f"r:restore this checkpoint  {more}v:back  q:quit")]


class ScorePage(NamedTuple):
    session: Session

    def lines(self, width: int) -> list[Line]:
        return screen.score(self.session)

    def footer(self) -> list[Line]:
        return [Line("g:back  q:quit")]


Page = TaskPage | ListPage | ChangesPage | ScorePage | ModelPage
