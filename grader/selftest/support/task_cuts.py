"""The reference solution as it would be before and after each task.

A function is the skeleton's stub until the first task that lists it in
labs/N-name/tasks.ini. If a later task extends the code, solution/N-name/tasks
says what the code is before that task:

    7 serve.c cut_text: return text;
    9 execute.c proposed == PROPOSED_LOST => false

The first form gives a function's body; of several, the next task's applies.
The second replaces text that occurs once in the file, whatever its line
breaks. An indented line continues the line before it.
"""

from __future__ import annotations

import pathlib
import re
from typing import Dict, List, Sequence, Tuple

from conclave.course import tasks
from skeleton import make_skeleton

_LINE = re.compile(rf"({tasks.LABEL}) (\S+\.c) (?:(\w+): (.*)|(.+) =>(.*))")
_FUNCTION = re.compile(
    r"^(?P<head>\w[^\n(;]*?(?P<name>\w+)\([^;{}]*\)\n)(?P<body>\{\n.*?^\}\n)",
    re.MULTILINE | re.DOTALL)


class BadTasks(Exception):
    """A `tasks` file does not fit the reference solution."""


class Tasks:
    """One lab's reference solution, divided into tasks."""

    def __init__(self, directory: pathlib.Path):
        self._tasks = tasks.of_lab(
            directory.parents[1] / "labs" / directory.name)
        self._labels = [one.label for one in self._tasks]
        self._sources = {path.name: path.read_text(encoding="utf-8")
                         for path in directory.glob("*.c")}
        self._bodies: Dict[Tuple[str, str, str], str] = {}
        self._replacements: List[Tuple[str, str, str, str]] = []
        path = directory / "tasks"
        text = path.read_text(encoding="utf-8")
        for line in re.sub(r"\n +", " ", text).splitlines():
            if line and not line.startswith("#"):
                self._read(line, f"{path}: '{line[:50]}'")

    def _read(self, line: str, where: str) -> None:
        match = _LINE.fullmatch(line)
        if not match:
            raise BadTasks(f"{where}: expected TASK FILE, and then "
                           "FUNCTION: BODY or OLD => NEW")
        label, file, function, body, old, new = match.groups()
        if label not in self._labels or file not in self._sources:
            raise BadTasks(f"{where}: there is no such task or file")
        source = self._sources[file]
        if function:
            count = sum(one["name"] == function
                        for one in _FUNCTION.finditer(source))
            self._bodies[label, file, function] = body
        else:
            pattern = r"\s+".join(map(re.escape, old.split()))
            count = len(re.findall(pattern, source))
            self._replacements.append((label, file, pattern, new))
        if count != 1:
            raise BadTasks(f"{where}: {file} has this code {count} times")

    def before(self, label: str) -> Dict[str, str]:
        """The text of each file when only the earlier tasks are done."""
        return self._files(self._labels.index(label))

    def after(self, label: str) -> Dict[str, str]:
        """The text of each file when this task is done too."""
        return self._files(self._labels.index(label) + 1)

    def _files(self, done: int) -> Dict[str, str]:
        return {file: self._cut(file, self._tasks[:done], self._labels[done:])
                for file in self._sources}

    def _cut(self, file: str, done: Sequence[tasks.Task], later: Sequence[str]
             ) -> str:
        written = {name for task in done for one, name in task.code
                   if one == file}
        source = self._sources[file]
        if not written:
            return make_skeleton(source, file)
        for label, one, pattern, new in self._replacements:
            if one == file and label in later:
                source = re.sub(pattern, new, source)

        def cut(match: re.Match[str]) -> str:
            if match["name"] not in written and \
                    "BEGIN SOLUTION" in match["body"]:
                return match["head"] + make_skeleton(match["body"], file)
            for label in later:
                body = self._bodies.get((label, file, match["name"]))
                if body:
                    return f"{match['head']}{{\n    {body}\n}}\n"
            return match[0]

        return _FUNCTION.sub(cut, source)
