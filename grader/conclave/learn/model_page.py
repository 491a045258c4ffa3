"""Shows a model answer, and asks before it replaces the learner's code."""

from __future__ import annotations

import difflib
import re
from typing import List, Set

from ..common import c_source
from . import hint_page, model
from .route import Step
from .screen import BOLD, CYAN, DIM, GREEN, YELLOW, Line
from .session import Session


def is_offered(session: Session) -> bool:
    """After "Done", or after the last hint."""
    return session.progress.has_models and (
        session.passes or hint_page.is_exhausted(session))


def lines(step: Step, answer: model.Answer, is_whole: bool = False
          ) -> List[Line]:
    """The definitions that the step changes, or their whole files."""
    files = [file for file, text in answer.after.items()
             if _new_rows(answer.before[file], text)]
    note = "One way to do it. + marks what this step adds or changes."
    if not files:
        files = [file for file in answer.after if file.endswith(".c")]
        note, is_whole = "This step adds no code. Here is the whole lab.", True
    found = [Line(f"Model answer: {step.subject} ({step.id})", BOLD),
             Line(note, DIM)]
    for file in files:
        text = answer.after[file]
        rows, new = text.splitlines(), _new_rows(answer.before[file], text)
        found += [Line(), Line(f"{step.folder}/{file}", CYAN)]
        for block in _blocks(text):
            if is_whole or new.intersection(block):
                found.append(Line())
                found += [Line(f"+ {rows[at]}", GREEN) if at in new
                          else Line(f"  {rows[at]}".rstrip()) for at in block]
    return found


def _blocks(text: str) -> List[range]:
    """The runs of rows between the blank lines outside all braces."""
    blocks, start, depth = [], 0, 0
    rows = zip(text.split("\n"), c_source.code_of(text).split("\n"))
    for at, (row, code) in enumerate(rows):
        depth += code.count("{") - code.count("}")
        if not (row or depth):
            blocks.append(range(start, at))
            start = at + 1
    return blocks


def _new_rows(before: str, after: str) -> Set[int]:
    """The rows of `after` with new code. A function is compared only with its
    own earlier form."""
    old, new = (re.sub(r" +", "", c_source.without_comments(text)).split("\n")
                for text in (before, after))
    earlier = c_source.functions_in(before)
    pairs = []
    for name, function in c_source.functions_in(after).items():
        former = earlier.get(name)
        pairs.append((
            [*range(former.first - 1, former.last)] if former else [],
            [*range(function.first - 1, function.last)]))
    old_inside, new_inside = zip(*pairs, ([], []))
    pairs.append((sorted(set(range(len(old))).difference(*old_inside)),
                  sorted(set(range(len(new))).difference(*new_inside))))
    found: Set[int] = set()
    for old_rows, new_rows in pairs:
        rows = [at for at in new_rows if new[at]]
        # From the end, so that closing braces match their own.
        rows.reverse()
        matcher = difflib.SequenceMatcher(
            None, [old[at] for at in reversed(old_rows) if old[at]],
            [new[at] for at in rows], autojunk=False)
        for kind, _, _, start, end in matcher.get_opcodes():
            if kind != "equal":
                found.update(rows[start:end])
    return found


def question(steps: List[Step]) -> str:
    return (f"Replace {model.describe(steps)}? Yours is first saved as a "
            "checkpoint.")


class ModelPage:
    """The page of the key m. Raises UsageError."""

    def __init__(self, session: Session):
        self._step = session.step
        self._answer = model.fetch(session.progress, session.step)
        self._below = model.steps_below(session.progress, session.step)
        self._is_whole = False
        self.proposed: List[Step] = []  # whose labs the key y would replace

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

    def lines(self) -> List[Line]:
        return lines(self._step, self._answer, self._is_whole)

    def footer(self) -> List[Line]:
        if self.proposed:
            return [Line(question(self.proposed), YELLOW),
                    Line("y:replace  n:cancel  q:quit")]
        view = "only this step" if self._is_whole else "whole files"
        below = "b:and in earlier labs too  " if self._below else ""
        return [Line(f"w:{view}  u:continue from the model in this lab  "
                     f"{below}m:back  q:quit")]
