"""What each task adds to the reference solution.

grader/authoring/partial.py explains how the tasks are undone, and the format
of solution/N-name/tasks.
"""

from __future__ import annotations

import difflib
import functools
import re
import shutil
import subprocess
from typing import Iterator

from authoring import c_edits
from authoring.c_edits import Item, functions_in, items
from authoring.partial import Partial, code_in
from conclave.common import c_source
from conclave.course import contracts, tasks
from paths import ROOT

MAX_LINES = 40


@functools.lru_cache(maxsize=None)
def _lines(source: str) -> list[str]:
    """The lines of code, in the project's layout if clang-format is there."""
    text = re.sub(r"\s*\n", "\n", c_source.without_comments(source))
    if shutil.which("clang-format-22"):
        text = subprocess.check_output(
            ["clang-format-22", "--assume-filename=step.c"], input=text,
            text=True, cwd=ROOT)
    return [line for line in text.splitlines() if line]


class Tasks(Partial):
    """Also measures and checks the code of each task. Raises BadEdit."""

    def _changes(self, label: str) -> list[tuple[str, str, str]]:
        return [(file, old, new) for file, old in self.before(label).items()
                if (new := self.after(label)[file]) != old]

    def diff(self, label: str) -> list[str]:
        return [line for file, old, new in self._changes(label)
                for line in difflib.unified_diff(
                    _lines(old), _lines(new), file, file, lineterm="")]

    def size(self, label: str) -> int:
        """The number of lines that a task adds or changes."""
        return sum(line[0] == "+" and line[:4] != "+++ "
                   for line in self.diff(label))

    def faults(self) -> Iterator[str]:
        """Where the tasks' code is not what their screens announce."""
        for file, given in self._skeletons.items():
            for code in set(code_in(self._states[0][file])).difference(
                    code_in(given)):
                yield f"no task writes this in {file}: {' '.join(code)[:150]}"
        for task in self.tasks:
            edited: set[tuple[str, str]] = set()
            for file, old, new in self._changes(task.label):
                same = set(code_in(old)) & set(code_in(new))
                others = set()
                for text in old, new:
                    changed = {one for one in items(text)
                               if one.code not in same and one.code[-1] == "}"}
                    own = {name: self._with_helpers(file, text, name) & changed
                           for one, name in task.code if one == file}
                    edited |= {(file, name) for name in own if own[name]}
                    others |= {name for one in changed.difference(
                        *own.values()) for name in one.names}
                for name in sorted(others):
                    yield (f"task {task.label} changes {name} in {file}, "
                           "which is neither listed nor a listed function's "
                           "helper")
            for _, name in sorted(set(task.code) - edited):
                yield f"task {task.label} lists {name}, but does not change it"

    def _with_helpers(self, file: str, text: str, name: str) -> set[Item]:
        given = functions_in(self._skeletons[file])
        return set(c_edits.reachable(
            [one for one in items(text) if name in one.names],
            [one for one in items(text) if not one.names & given.keys()]))

    def undescribed(self) -> Iterator[str]:
        """Where a task needs a function that no screen has described yet."""
        known: set[str] = set()
        for task in self.tasks:
            # A name that answers the task's question is left to the hints.
            hinted = re.findall(r"`(\w+)",
                                " ".join(tasks.hints(self.lab, task)))
            own = {*task.uses, *hinted, *(name for _, name in task.code)}
            missing = [name for name in self._new_calls(task.label)
                       if name not in known | own and not task.optional
                       and contracts.find(ROOT, self.lab.name, name)]
            if missing:
                yield f"[{task.label}] lacks: uses = {' '.join(missing)}"
            for name in (*task.uses, *missing):
                found = contracts.find(ROOT, self.lab.name, name)
                if not found:
                    yield f"[{task.label}] uses {name}, which is in no header"
                elif not found.text and " " not in name:
                    yield (f"{contracts.PAGE} or the lab's "
                           f"{contracts.LAB_PAGE} lacks `{name}` below "
                           f"### {found.header}")
            if not task.optional:
                known |= {*own, *missing}

    def _new_calls(self, label: str) -> list[str]:
        def calls(text: str) -> list[str]:
            static = {name for name, one in functions_in(text).items()
                      if one.is_static}
            return [name for name in re.findall(
                r"(?<![\w.>])(\w+)\s*\(", c_source.code_of(text))
                if name not in static]

        added = []
        for _, old, new in self._changes(label):
            before, after = (calls(old), calls(new))
            for name in after:
                if after.count(name) > before.count(name):
                    added.append(name)
        return list(dict.fromkeys(added))


@functools.lru_cache(maxsize=None)
def reference_tasks(folder: str) -> Tasks:
    """The tasks of one of the kit's labs. Cutting a lab is slow, so all tests
    of a process share the result."""
    return Tasks(ROOT / "solution" / folder)
