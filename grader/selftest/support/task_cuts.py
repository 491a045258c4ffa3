"""The reference solution as it would be after each task of an assignment.

`solution/N-name/tasks` says which task writes which functions:

    # task  file  functions
    1 frame.c frame_next frame_put_header
    2 link.c *
    7 serve.c cut_text: return text;

`*` means the file's remaining functions. Before its task, a function is the
stub of the skeleton. The last form gives a body to use instead, for a function
that an earlier task asks for in a simpler form; it also works for a helper
that the skeleton does not have. Every function with a stub must have a task.
An indented line continues the line before it.
"""

from __future__ import annotations

import pathlib
import re
from typing import Dict, List, NamedTuple, Optional

from skeleton import BEGIN, make_skeleton

_LINE = re.compile(r"(\d+) +(\S+\.c) +([\w* ]+?)(?:: *(.*))?")
_FUNCTION = re.compile(
    r"^(?P<head>\w[^\n(;]*?(?P<name>\w+)\([^;{}]*\)\n)(?P<body>\{\n.*?^\}\n)",
    re.MULTILINE | re.DOTALL)
_TASK = re.compile(r"^\*\*Task (\d+)\b(.*?)(?=^\*\*Task \d|^## |\Z)",
                   re.MULTILINE | re.DOTALL)
_CHECK = re.compile(r"^Check: `(grader/grade [^`]+)`", re.MULTILINE)


class BadTasks(Exception):
    """A `tasks` file or an assignment is malformed."""


class Part(NamedTuple):
    """One function of the reference solution."""

    task: int
    earlier_body: Optional[str]  # None: the skeleton's stub


def checks(assignment: str) -> Dict[int, List[str]]:
    """The check command of each task, as a list of arguments."""
    found = {}
    for number, text in _TASK.findall(assignment):
        check = _CHECK.search(text)
        if not check:
            raise BadTasks(f"task {number} has no paragraph that starts with "
                           "\"Check: `grader/grade ...`\"")
        found[int(number)] = check[1].split()
    return found


def _has_stub(body: str) -> bool:
    return any(BEGIN.match(line) for line in body.splitlines())


class Tasks:
    """One lab's reference solution, divided into tasks."""

    def __init__(self, directory: pathlib.Path):
        self._path = directory / "tasks"
        self._sources = {path.name: path.read_text(encoding="utf-8")
                         for path in directory.glob("*.c")}
        self._parts: Dict[str, Dict[str, Part]] = {
            name: {} for name in self._sources}
        text = self._path.read_text(encoding="utf-8")
        for line in re.sub(r"\n +", " ", text).splitlines():
            if line.strip() and not line.startswith("#"):
                self._read(line.strip(), f"{self._path}: '{line[:40]}'")
        for file in self._sources:
            self._assign_remaining(file)

    def _bodies(self, file: str) -> Dict[str, str]:
        return {match["name"]: match["body"]
                for match in _FUNCTION.finditer(self._sources[file])}

    def _read(self, line: str, where: str) -> None:
        match = _LINE.fullmatch(line)
        if not match:
            raise BadTasks(f"{where}: expected TASK FILE FUNCTION... [: BODY]")
        task, file, names, body = match.groups()
        if file not in self._sources:
            raise BadTasks(f"{where}: there is no file {file}")
        bodies = self._bodies(file)
        for name in names.split():
            if name in self._parts[file]:
                raise BadTasks(f"{where}: {name} already has a task")
            if name != "*" and name not in bodies:
                raise BadTasks(f"{where}: {file} has no function {name}")
            if name != "*" and body is None and not _has_stub(bodies[name]):
                raise BadTasks(f"{where}: {name} has no stub; give its "
                               "earlier body after a colon")
            self._parts[file][name] = Part(int(task), body)

    def _assign_remaining(self, file: str) -> None:
        parts = self._parts[file]
        default = parts.pop("*", None)
        for name, body in self._bodies(file).items():
            if name not in parts and _has_stub(body):
                if default is None:
                    raise BadTasks(
                        f"{self._path}: {name} in {file} has no task")
                parts[name] = default

    def numbers(self) -> List[int]:
        """The tasks that write at least one function."""
        return sorted({part.task for parts in self._parts.values()
                       for part in parts.values()})

    def after(self, task: int) -> Dict[str, str]:
        """The text of each file when the tasks up to this one are done."""
        return {file: self._cut(file, task) for file in self._sources}

    def _cut(self, file: str, task: int) -> str:
        def cut(match: re.Match[str]) -> str:
            part = self._parts[file].get(match["name"])
            if part is None or part.task <= task:
                return match[0]
            if part.earlier_body is None:
                return match["head"] + make_skeleton(match["body"], file)
            return f"{match['head']}{{\n    {part.earlier_body}\n}}\n"

        return _FUNCTION.sub(cut, self._sources[file])
