"""The reference solution as it would be before and after each task.

Tasks are undone from last to first. To undo one:

1. Its rules in solution/N-name/tasks are applied in order. A rule is the
   task's label and an edit (c_edits.py); an indented line continues it.

       7 serve.c cut_text: return text;
       9 execute.c proposed == PROPOSED_LOST => false

2. Each function that no earlier task lists becomes the skeleton's again.
3. If the lab has that file of rules, the helpers, types and fields that
   nothing uses any more are removed.
"""

from __future__ import annotations

import pathlib
import re
from typing import Sequence

from conclave.course import tasks
from skeleton import make_skeleton

from . import c_edits
from .c_edits import BadEdit, Files, functions_in, items

RULES = "tasks"
_MARKER = re.compile(r"^[ \t]*// (?:BEGIN SOLUTION|END SOLUTION|\|).*\n", re.M)


def rules_in(path: pathlib.Path, labels: Sequence[str]
             ) -> list[tuple[str, str]]:
    """The label and the rest of each rule. Raises BadEdit."""
    text = path.read_text(encoding="utf-8") if path.exists() else ""
    rules = [one.strip().partition(" ")[::2] for one in re.split(
        r"\n(?=\S)", re.sub(r"(?m)^#.*", "", text)) if one.strip()]
    for label, _ in rules:
        if label not in labels:
            raise BadEdit(f"{path}: there is no task {label}")
    return rules


def without_markers(source: str) -> str:
    return _MARKER.sub("", source)


def code_in(source: str) -> list[tuple[str, ...]]:
    return [one.code for one in items(source)
            if one.code[:2] != ("@", "include")]


class Partial:
    """One lab's reference solution, divided into tasks. Raises BadEdit."""

    def __init__(self, directory: pathlib.Path):
        self.directory = directory
        self.lab = directory.parents[1] / "labs" / directory.name
        self.tasks = tasks.of_lab(self.lab)
        self.labels = [one.label for one in self.tasks]
        self.sources = {path.name: path.read_text(encoding="utf-8")
                        for path in sorted(directory.glob("*.c"))}
        self._skeletons = {file: make_skeleton(text, file)
                           for file, text in self.sources.items()}
        self._rules = rules_in(directory / RULES, self.labels)
        self._has_rules = (directory / RULES).exists()
        self._states = [self.sources]
        for at in reversed(range(len(self.tasks))):
            try:
                self._states.insert(0, self._undo(at, self._states[0]))
            except BadEdit as error:
                raise BadEdit(f"{directory}/tasks: task {self.labels[at]}: "
                              f"{error}") from None

    def _undo(self, at: int, after: Files) -> Files:
        task, files = self.tasks[at], dict(after)
        for label, rule in self._rules:
            if label == task.label:
                files = c_edits.apply(files, rule)
        earlier = {one for other in self.tasks[:at] for one in other.code}
        for file, name in set(task.code) - earlier:
            text, given = files.get(file, ""), self._skeletons.get(file, "")
            old, new = (functions_in(one).get(name) for one in (text, given))
            if not (old and new):
                raise BadEdit(f"the skeleton of {file} has no {name}")
            files[file] = text[:old.start] + given[new.start:new.end] + \
                text[old.end:]
        for file, given in self._skeletons.items():
            if files[file] != after[file] and self._has_rules:
                text = c_edits.without_unused(without_markers(files[file]),
                                              given)
                is_same = code_in(text) == code_in(given)
                files[file] = given if is_same else text
        return files

    def before(self, label: str) -> Files:
        """The text of each file when only the earlier tasks are done."""
        return dict(self._states[self.labels.index(label)])

    def after(self, label: str) -> Files:
        """The text of each file when this task is done too."""
        return dict(self._states[self.labels.index(label) + 1])

    def inseparable(self) -> list[tuple[str, str]]:
        """Returns (label, function) for each task that extends a function of
        an earlier task, and has no rule that undoes it."""
        ruled = {label for label, _ in self._rules}
        return [(task.label, code[1]) for at, task in enumerate(self.tasks)
                for code in task.code if task.label not in ruled
                and any(code in one.code for one in self.tasks[:at])]
