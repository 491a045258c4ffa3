"""Decides whether a save opens the report, or leaves the task on the screen.

No program can tell whether the student or the editor has saved a file, so this
guesses from the size of the edit. The student can overrule it for each step.
"""

from __future__ import annotations

import re

from .session import Session

_TYPED_LINES = 2  # An automatic save rarely has more new lines.


class Autosave:
    def __init__(self, session: Session):
        self._session = session
        self._keeps_task: dict[str, bool] = {}  # by step, once it is decided

    @property
    def keeps_task(self) -> bool:
        return self._keeps_task.get(self._session.step.id, False)

    def choose(self, keeps_task: bool) -> None:
        self._keeps_task[self._session.step.id] = keeps_task

    def saved(self, is_on_task: bool) -> None:
        """Tells the session of a save. A student who reads the task is still
        typing if the edit is small, or has not reached the step's stubs."""
        session, before = self._session, self._lines()
        session.saved()
        added = len(self._lines() - before)
        if is_on_task and (added <= _TYPED_LINES
                           or session.progress.is_unwritten(session.step)):
            self._keeps_task.setdefault(session.step.id, True)

    def _lines(self) -> set[bytes]:
        """Without indentation, and without lines that have only a brace."""
        code = self._session.progress.code(self._session.step.folder)
        return set(re.findall(rb"\w.*", b"\n".join(code.files.values())))
