"""Shows a model answer, and asks before it replaces the learner's code."""

from __future__ import annotations

from typing import Sequence

from . import hint_page, markdown, model
from .route import Step
from .screen import BOLD, CYAN, DIM, GREEN, YELLOW, Line, readme
from .session import Session


def is_offered(session: Session) -> bool:
    """After "Done", or after the last hint."""
    return session.progress.has_models and (
        session.passes or hint_page.is_exhausted(session))


def lines(step: Step, answer: model.Answer, is_whole: bool = False,
          width: int = 80) -> list[Line]:
    """The step's idea, and then its code or the whole files."""
    found = [Line(f"Model answer: {step.subject} ({step.name})", BOLD), Line()]
    for hint in answer.hints:
        found += map(Line, markdown.render(hint, readme(step), width))
        found.append(Line())
    changed = [file for file, rows in answer.excerpts.items() if rows.own]
    found.append(Line(
        "One way to do it. + marks what this step adds or changes." if changed
        else "This step adds no code; it tests that of the earlier steps.",
        DIM))
    if is_whole:
        for file in changed or answer.excerpts:
            count = len(answer.after[file].splitlines())
            found += _code(step, answer, file, [range(count)])
        return found
    same = [name for rows in answer.excerpts.values()
            for name in rows.unchanged]
    if same:
        found.append(Line(f"The model leaves {', '.join(same)} unchanged, and "
                          "does the work in the marked code.", DIM))
    earlier = []
    for file, rows in answer.excerpts.items():
        found += _code(step, answer, file, rows.own)
        earlier += _code(step, answer, file, rows.earlier)
    if earlier:
        found += [Line(), Line("Used above, and provided or written earlier "
                               "(your code may differ):", BOLD), *earlier]
    return found


def _code(step: Step, answer: model.Answer, file: str,
          definitions: Sequence[Sequence[int]]) -> list[Line]:
    rows, new = answer.after[file].splitlines(), answer.excerpts[file].new
    found = [Line(), Line(f"{step.folder}/{file}", CYAN)]
    last = -2
    for definition in definitions:
        if definition[0] != last + 1:
            found.append(Line())
        found += [Line(f"+ {rows[at]}", GREEN) if at in new
                  else Line(f"  {rows[at]}".rstrip()) for at in definition]
        last = definition[-1]
    return found if definitions else []


def question(steps: list[Step]) -> str:
    return (f"Replace {model.describe(steps)}? Yours is first saved as a "
            "checkpoint.")


class ModelPage:
    """The page of the key m. Raises UsageError."""

    def __init__(self, session: Session):
        self._step = session.step
        self._answer = model.fetch(session.progress, session.step)
        self._below = model.steps_below(session.progress, session.step)
        self._is_whole = False
        self.proposed: list[Step] = []  # whose labs the key y would replace

    def press(self, key: str) -> bool:
        """Returns whether the key belongs to this page."""
        if self.proposed:
            self.proposed = []
        elif key == "w":
            self._is_whole = not self._is_whole
        elif key == "u":
            self.proposed = [self._step]
        elif key == "b" and self._below:
            self.proposed = [*self._below, self._step]
        else:
            return False
        return True

    def lines(self, width: int) -> list[Line]:
        return lines(self._step, self._answer, self._is_whole, width)

    def footer(self) -> list[Line]:
        if self.proposed:
            return [Line(question(self.proposed), YELLOW),
                    Line("y:replace  n:cancel  q:quit")]
        view = "only this step" if self._is_whole else "whole files"
        below = "b:and in earlier labs too  " if self._below else ""
        return [Line(f"w:{view}  u:continue from the model in this lab  "
                     f"{below}m:back  q:quit")]
