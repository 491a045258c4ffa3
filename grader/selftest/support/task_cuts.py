"""The reference solution as it would be before and after each task.

Tasks are undone from last to first. To undo one:

1. Its rules in solution/N-name/tasks are applied in order. A rule is the
   task's label and an edit (c_edits.py); an indented line continues it.

       7 serve.c cut_text: return text;
       9 execute.c proposed == PROPOSED_LOST => false

2. Each function that no earlier task lists becomes the skeleton's again.
3. The helpers, types and fields that nothing uses any more are removed.
"""

from __future__ import annotations

import difflib
import functools
import pathlib
import re
import shutil
import subprocess
from typing import Iterator, List, Sequence, Set, Tuple

import c_edits
from c_edits import BadEdit, Files, Item, functions_in, items
from conclave.common import c_source
from conclave.course import contracts, tasks
from paths import ROOT
from skeleton import make_skeleton

MAX_LINES = 40
_MARKER = re.compile(r"^ *// (?:BEGIN SOLUTION|END SOLUTION|\|).*\n", re.M)


def rules_in(path: pathlib.Path, labels: Sequence[str]
             ) -> List[Tuple[str, str]]:
    """The label and the rest of each rule. Raises BadEdit."""
    text = path.read_text(encoding="utf-8") if path.exists() else ""
    rules = [one.strip().partition(" ")[::2] for one in re.split(
        r"\n(?=\S)", re.sub(r"(?m)^#.*", "", text)) if one.strip()]
    for label, _ in rules:
        if label not in labels:
            raise BadEdit(f"{path}: there is no task {label}")
    return rules


def _code(source: str) -> List[Tuple[str, ...]]:
    return [one.code for one in items(source)
            if one.code[:2] != ("@", "include")]


@functools.lru_cache(maxsize=None)
def _lines(source: str) -> List[str]:
    """The lines of code, in the project's layout if clang-format is there."""
    text = re.sub(r"\s*\n", "\n", c_source.without_comments(source))
    if shutil.which("clang-format"):
        text = subprocess.check_output(
            ["clang-format", "--assume-filename=step.c"], input=text,
            text=True, cwd=ROOT)
    return [line for line in text.splitlines() if line]


class Tasks:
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
        self._rules = rules_in(directory / "tasks", self.labels)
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
            if files[file] != after[file]:
                text = c_edits.without_unused(_MARKER.sub("", files[file]),
                                              given)
                files[file] = given if _code(text) == _code(given) else text
        return files

    def before(self, label: str) -> Files:
        """The text of each file when only the earlier tasks are done."""
        return dict(self._states[self.labels.index(label)])

    def after(self, label: str) -> Files:
        """The text of each file when this task is done too."""
        return dict(self._states[self.labels.index(label) + 1])

    def _changes(self, label: str) -> List[Tuple[str, str, str]]:
        return [(file, old, new) for file, old in self.before(label).items()
                if (new := self.after(label)[file]) != old]

    def diff(self, label: str) -> List[str]:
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
            for code in set(_code(self._states[0][file])) - set(_code(given)):
                yield f"no task writes this in {file}: {' '.join(code)[:150]}"
        for task in self.tasks:
            edited: Set[Tuple[str, str]] = set()
            for file, old, new in self._changes(task.label):
                same = set(_code(old)) & set(_code(new))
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

    def _with_helpers(self, file: str, text: str, name: str) -> Set[Item]:
        given = functions_in(self._skeletons[file])
        return set(c_edits.reachable(
            [one for one in items(text) if name in one.names],
            [one for one in items(text) if not one.names & given.keys()]))

    def undescribed(self) -> Iterator[str]:
        """Where a task needs a function that no screen has described yet."""
        known: Set[str] = set()
        for task in self.tasks:
            own = {*task.uses, *(name for _, name in task.code)}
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
                    yield (f"{contracts.PAGE} lacks `{name}` below "
                           f"### {found.header}")
            if not task.optional:
                known |= {*own, *missing}

    def _new_calls(self, label: str) -> List[str]:
        def calls(text: str) -> List[str]:
            static = {name for name, one in functions_in(text).items()
                      if one.is_static}
            return [name for name in re.findall(
                r"(?<![\w.>])(\w+)\s*\(", c_source.code_of(text))
                if name not in static]

        return list(dict.fromkeys(
            name for _, old, new in self._changes(label)
            for before, after in [(calls(old), calls(new))] for name in after
            if after.count(name) > before.count(name)))
